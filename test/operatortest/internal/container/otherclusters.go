// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package container

import (
	"os"
	"slices"
	"strings"
)

// WithoutOtherClusters filters a list of NAME=value entries, removing the variables that would
// point the operator at a cluster other than the one in KUBECONFIG.
func WithoutOtherClusters(environment []string) []string {
	return slices.DeleteFunc(slices.Clone(environment), func(entry string) bool {
		name, _, _ := strings.Cut(entry, "=")
		return describesCluster(name)
	})
}

// inheritedValue returns a variable of this process, or "" if the operator must not inherit it.
func inheritedValue(name string) string {
	if describesCluster(name) {
		return ""
	}
	return os.Getenv(name)
}

// describesCluster reports whether client-go or Helm reads a cluster's address or credentials from
// the named variable. It compares whole names, because a prefix would also match users' own
// variables, such as HELM_KUBE_VERSION.
func describesCluster(name string) bool {
	switch name {
	case "KUBERNETES_SERVICE_HOST", "KUBERNETES_SERVICE_PORT",
		"HELM_KUBEAPISERVER", "HELM_KUBEASGROUPS", "HELM_KUBEASUSER", "HELM_KUBECAFILE",
		"HELM_KUBECONTEXT", "HELM_KUBEINSECURE_SKIP_TLS_VERIFY", "HELM_KUBETLS_SERVER_NAME", "HELM_KUBETOKEN":
		return true
	default:
		return false
	}
}
