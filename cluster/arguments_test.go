// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cluster_test

import (
	"fmt"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/cluster"
	"github.com/wherry-dev/wherry/internal/expect"
)

// New fills in defaults, such as the user agent and the client's cache. It must do so on copies,
// because callers reuse their config and options for other clusters.
func TestArgumentsAreNotChanged(t *testing.T) {
	tests := map[string]struct{ userAgent, wantHeader string }{
		"default user agent": {userAgent: "", wantHeader: rest.DefaultKubernetesUserAgent()},
		"custom user agent":  {userAgent: "mine", wantHeader: "mine"},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			server := servertest.New()
			config := server.Config()
			config.UserAgent = tc.userAgent
			cacheOptions := &client.CacheOptions{}

			c, err := cluster.New(config, func(o *cluster.Options) { o.Client.Cache = cacheOptions })
			noError(t, err)
			noError(t, c.GetAPIReader().List(t.Context(), &corev1.PodList{}))

			expect.Equal(t, "User-Agent", server.Requests()[0].Header.Get("User-Agent"), tc.wantHeader)
			expect.Equal(t, "the caller's UserAgent", config.UserAgent, tc.userAgent)
			expect.Equal(t, "the caller's CacheOptions", *cacheOptions, client.CacheOptions{})
			expect.Equal(t, "GetConfig returns a copy", c.GetConfig() != config, true)
		})
	}
}

func TestInvalidCertificateIsReported(t *testing.T) {
	config := &rest.Config{Host: "https://127.0.0.1"}
	config.CAData = []byte("not PEM")

	_, err := cluster.New(config)

	expect.Contains(t, "error of New", fmt.Sprint(err), "root certificates")
}
