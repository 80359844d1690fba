// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package admission

import (
	"net/http"

	"github.com/go-logr/logr"

	"github.com/wherry-dev/wherry/webhook/internal/review"
)

// StandaloneOptions are the options of StandaloneWebhook.
type StandaloneOptions struct {
	// Logger is the webhook's logger. Default: client/log.Log.
	Logger logr.Logger

	// MetricsPath is the label of the webhook's metrics, usually the path where
	// it is served. If it is empty, there are no metrics.
	MetricsPath string
}

// StandaloneWebhook returns hook as a handler for your own HTTP server. API
// servers call webhooks only over TLS, so that server needs a certificate. The
// error is always nil.
func StandaloneWebhook(hook *Webhook, opts StandaloneOptions) (http.Handler, error) {
	if opts.Logger.GetSink() != nil {
		hook.log = opts.Logger
	}
	if opts.MetricsPath == "" {
		return hook, nil
	}
	return review.Metered(opts.MetricsPath, hook), nil
}
