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

// longestPause limits the retries of a download. The delay between attempts starts at one second
// and doubles, and the attempt after a delay of longestPause is the last.
const longestPause = 8 * time.Second

// statusError is an HTTP status other than OK.
type statusError int

func (s statusError) Error() string { return fmt.Sprint(int(s), " ", http.StatusText(int(s))) }

// read downloads the named file. It retries transient failures with exponential backoff, because
// the alternative, building the binary, takes much longer.
func (p *prebuilt) read(ctx context.Context, name string, progress io.Writer) ([]byte, error) {
	pause := time.Second
	for {
		content, err := p.readOnce(ctx, name, progress)
		if err == nil || ctx.Err() != nil || pause > longestPause || !isTransient(err) {
			return content, err
		}

		_, _ = fmt.Fprintf(progress, "%v; trying again in %v\n", err, pause)
		select {
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		case <-time.After(pause):
		}
		pause *= 2
	}
}

// isTransient reports whether err is worth retrying, meaning that the server was reached but failed
// temporarily or dropped the connection. A failure to connect doesn't count, so that an offline
// machine starts building right away.
func isTransient(err error) bool {
	if status, ok := errors.AsType[statusError](err); ok {
		return status >= http.StatusInternalServerError || status == http.StatusTooManyRequests || status == http.StatusRequestTimeout
	}
	if op, ok := errors.AsType[*net.OpError](err); ok {
		return op.Op == "read" || op.Op == "write"
	}

	// Errors from a broken HTTP/2 stream have no exported type, so list the permanent errors and treat
	// all others as transient.
	_, untrusted := errors.AsType[*tls.CertificateVerificationError](err)
	return !untrusted && !errors.Is(err, errStalled) && !errors.Is(err, errNoConnection)
}
