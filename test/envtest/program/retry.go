// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package program

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"time"
)

// longestPause is the last of the pauses between attempts, which double from a second.
const longestPause = 8 * time.Second

// statusError is an HTTP status other than OK.
type statusError int

func (s statusError) Error() string { return fmt.Sprint(int(s), " ", http.StatusText(int(s))) }

// read returns a file of the folder. It tries again after a failure that may pass, because a build takes much longer.
func (p *prebuilt) read(ctx context.Context, name string, progress io.Writer) ([]byte, error) {
	for pause := time.Second; ; pause *= 2 {
		content, err := p.readOnce(ctx, name, progress)
		if err == nil || ctx.Err() != nil || pause > longestPause || !mayPass(err) {
			return content, err
		}
		_, _ = fmt.Fprintf(progress, "%v; trying again in %v\n", err, pause)
		select {
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		case <-time.After(pause):
		}
	}
}

// mayPass reports whether a server was reached, and failed or broke the connection. A machine without a way to it should not wait.
func mayPass(err error) bool {
	if status, ok := errors.AsType[statusError](err); ok {
		return status >= http.StatusInternalServerError || status == http.StatusTooManyRequests || status == http.StatusRequestTimeout
	}
	if op, ok := errors.AsType[*net.OpError](err); ok {
		return op.Op == "read" || op.Op == "write"
	}
	// The errors of a broken HTTP/2 stream have no exported type, so the lasting ones are named.
	_, untrusted := errors.AsType[*tls.CertificateVerificationError](err)
	return !untrusted && !errors.Is(err, errStalled) && !errors.Is(err, errNoConnection)
}
