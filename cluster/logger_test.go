// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cluster_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/go-logr/logr"
	"github.com/go-logr/logr/funcr"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/cluster"
	"github.com/wherry-dev/wherry/internal/expect"
)

// warningTransport adds a warning to each response of a server.
type warningTransport struct{ server *servertest.Server }

func (w warningTransport) RoundTrip(req *http.Request) (*http.Response, error) {
	resp, err := w.server.RoundTrip(req)
	if err == nil {
		resp.Header.Add("Warning", `299 - "this version is deprecated"`)
	}
	return resp, err
}

// loggerWritingTo returns a logger that writes a line for each message, starting with its name.
func loggerWritingTo(log *strings.Builder) logr.Logger {
	return funcr.New(func(name, line string) { log.WriteString(name + " " + line + "\n") }, funcr.Options{})
}

// The cache and the client log to Options.Logger, unless they have loggers of their own.
func TestLoggerOfTheOptions(t *testing.T) {
	t.Run("only the cluster has a logger", func(t *testing.T) {
		var clusterLog strings.Builder

		provokeWarnings(t, func(o *cluster.Options) { o.Logger = loggerWritingTo(&clusterLog) })

		wantAllWarnings(t, clusterLog.String())
	})

	t.Run("the cache and the client have their own", func(t *testing.T) {
		var clusterLog, ownLog strings.Builder

		provokeWarnings(t, func(o *cluster.Options) {
			o.Logger = loggerWritingTo(&clusterLog)
			o.Cache.Logger = loggerWritingTo(&ownLog)
			o.Client.Log = loggerWritingTo(&ownLog)
		})

		wantAllWarnings(t, ownLog.String())
		expect.Equal(t, "log of the cluster", clusterLog.String(), "")
	})
}

// provokeWarnings creates a cluster whose cache warns twice about its options, and whose client
// receives a warning from the server.
func provokeWarnings(t *testing.T, setLoggers cluster.Option) {
	server := servertest.New()
	c, err := cluster.New(server.Config(), withServer(server), setLoggers, func(o *cluster.Options) {
		o.HTTPClient = &http.Client{Transport: warningTransport{server}}
		o.Cache.DefaultNamespaces = map[string]cache.Config{"a": {LabelSelector: labels.Everything()}}
		o.Cache.ByObject = map[client.Object]cache.ByObject{
			&corev1.Pod{}:   {Label: labels.Everything()}, // overrides the namespace's selector
			new(corev1.Pod): {},                           // repeats the kind
		}
	})
	noError(t, err)

	noError(t, c.GetAPIReader().List(t.Context(), &corev1.PodList{}))
}

func wantAllWarnings(t *testing.T, log string) {
	t.Helper()
	expect.Contains(t, "log", log, `cache "level"=0 "msg"="A kind is in ByObject twice`)
	expect.Contains(t, "log", log, "ByObject overrides")
	expect.Contains(t, "log", log, "this version is deprecated")
}
