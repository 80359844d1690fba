// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package situations_test

import "fmt"

// This file has the malformed input for reconcilers that connect to other clusters. In it, $server
// stands for the test's API server, and $marker for a secret value that must not appear in any log,
// event or status.

const validCluster = `server: "$server", insecure-skip-tls-verify: true`

// invalidKubeconfigs are those from which client-go cannot build a client, by name. For most of
// them, its error quotes the secret value, so a reconciler must not pass that error on.
var invalidKubeconfigs = map[string]string{
	"user-twice": "users: [{name: me, user: {token: $marker}}, {name: me, user: {token: $marker}}]",

	// An unknown YAML alias. The space ends its name.
	"yaml-alias":   kubeconfig(validCluster, "token: *$marker "),
	"only-a-token": "$marker",

	// client-key takes a file name, not the key.
	"key-as-path": kubeconfig(validCluster, "client-certificate-data: AAAA, client-key: $marker"),

	// The scheme is misspelled.
	"proxy-password": kubeconfig(validCluster+`, proxy-url: "htp://me:$marker@127.0.0.1"`, "token: $marker"),
	"no-certificate": kubeconfig(validCluster, "client-certificate-data: $marker, client-key-data: $marker"),
}

// kubeconfig returns a kubeconfig with one cluster and one user, which have the given YAML fields.
func kubeconfig(cluster, user string) string {
	return fmt.Sprintf(`current-context: spoke
contexts: [{name: spoke, context: {cluster: spoke, user: me}}]
clusters: [{name: spoke, cluster: {%s}}]
users: [{name: me, user: {%s}}]`, cluster, user)
}

// malformedRemoteApps returns manifests of RemoteApps that cannot reach their cluster, each after
// the Secret with its kubeconfig.
func malformedRemoteApps() (manifests []string) {
	const (
		secret = `{kind: Secret, metadata: {name: %s}, stringData: {%s: %q}}`
		app    = `{kind: RemoteApp, metadata: {name: bad-%s},
			spec: {kubeconfigSecret: %s, image: example.com/web}}`
	)
	add := func(name, secretKey, content string) {
		manifests = append(manifests, fmt.Sprintf(secret, name, secretKey, content))
		manifests = append(manifests, fmt.Sprintf(app, name, name))
	}

	for name, value := range invalidKubeconfigs {
		add(name, "kubeconfig", value)
	}

	// These are well-formed, but the token is unknown, is no valid header, or is under the wrong
	// key.
	add("wrong-token", "kubeconfig", kubeconfig(validCluster, "token: $marker"))
	add("two-lines", "kubeconfig", kubeconfig(validCluster, `token: "$marker\n$marker"`))
	add("wrong-key", "config", kubeconfig(validCluster, "token: $marker"))
	return manifests
}
