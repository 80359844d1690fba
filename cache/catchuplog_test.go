// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"context"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/wherry-dev/wherry/client/log"
	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/internal/expect"
)

// CatchUp cancels its list when the informer has listed again. That is no error.
func TestCatchUpLogsNothingForTheListThatItCancels(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := startStandby(t)
		time.Sleep(2 * time.Second) // a shorter watch would count as a failure
		r.server.Intercept(func(req *servertest.Request, serve serveFunc) (*http.Response, error) {
			if !strings.Contains(req.Header.Get("Accept"), "PartialObjectMetadataList") {
				return serve()
			}
			r.server.Expire("configmaps") // makes the informer list again
			return responseWithStalledBody(req.HTTP.Context()), nil
		})
		readLog := logged()

		r.extended().CatchUp(log.IntoContext(t.Context(), log.Log))

		expect.Equal(t, "lists of the informer", r.gauge("relists_total"), 2)
		expect.Equal(t, "log", readLog(), "")
	})
}

// responseWithStalledBody returns a response whose body blocks until ctx is done, and then fails.
func responseWithStalledBody(ctx context.Context) *http.Response {
	body, writer := io.Pipe()
	context.AfterFunc(ctx, func() { _ = writer.CloseWithError(ctx.Err()) })
	return &http.Response{StatusCode: http.StatusOK, Body: body}
}
