// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package applied

import (
	"bytes"
	"os"
	"strings"

	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/internal/embedded"
	"github.com/wherry-dev/wherry/internal/extension"
)

// LikelyApart reports, without a request, whether two clients seem to lead to different clusters. It
// returns false if a is nil.
func LikelyApart(a, b client.Client) bool {
	if a == nil || shareMapper(&Call{Cluster: a.RESTMapper()}, &Call{Cluster: b.RESTMapper()}) {
		return false
	}

	ours, _ := embedded.Find[extension.Client](a)
	theirs, _ := embedded.Find[extension.Client](b)
	return serversDiffer(ours, theirs)
}

// serversDiffer reports whether the configs of a and b suggest different clusters. This is only a
// hint, because a proxy has its own address and CA. It returns false if either client is nil.
func serversDiffer(a, b extension.Client) bool {
	if a == nil || b == nil {
		return false
	}

	ours, theirs := a.APIServer().Config, b.APIServer().Config
	if ours == nil || theirs == nil {
		return true // a fake client is a cluster of its own
	}
	if ours.Insecure || theirs.Insecure {
		return false // without TLS verification, any address could lead to the other's server
	}

	// A pod and a kubeconfig use different addresses for one cluster, but usually trust the same CA.
	return addressOf(ours) != addressOf(theirs) && !shareCA(caOf(ours), caOf(theirs))
}

// addressOf returns the normalized address of the API server. It includes the URL path, because a
// gateway can serve several clusters under one host.
func addressOf(config *rest.Config) string {
	server, _, err := rest.DefaultServerUrlFor(config)
	if err != nil {
		return config.Host
	}
	return strings.TrimSuffix(strings.ToLower(server.Host), ":443") + strings.TrimSuffix(server.Path, "/")
}

// caOf returns the PEM bundle of the CAs that config trusts, with all white space removed.
func caOf(config *rest.Config) []byte {
	bundle := config.CAData
	if len(bundle) == 0 && config.CAFile != "" {
		bundle, _ = os.ReadFile(config.CAFile) // after an error, only addresses are compared
	}
	return bytes.Join(bytes.Fields(bundle), nil)
}

// shareCA reports whether one bundle is part of the other.
func shareCA(a, b []byte) bool {
	if len(a) == 0 || len(b) == 0 {
		return false
	}
	return bytes.Contains(a, b) || bytes.Contains(b, a)
}
