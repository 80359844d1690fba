// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package behaviour

import (
	"bytes"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log/zap"
)

// safetyCases cover calls that lose or leak data in controller-runtime, and not in Wherry.
func safetyCases() []testCase {
	return []testCase{
		live("delete a collection by two selectors", "the selectors of all options add up", deleteByTwoSelectors),
		live("delete a collection in another namespace",
			"a namespaced client refuses to delete in another namespace", deleteInAnotherNamespace),
		live("remove the last label", "the client sends a patch that names the removed keys", removeTheLastLabel),
		live("impersonate with an HTTP client",
			"the config's Impersonate also applies to an HTTPClient", impersonateWithAnHTTPClient),
		{area: "log", name: "a Secret inside a value", run: logASecretInsideAValue,
			why: "the zap logger prints only the name of a Secret"},
	}
}

func deleteByTwoSelectors(t *testing.T, o *outcome, c client.WithWatch, ns string) {
	configMap(t, ns, "mine", labels.Set{"owner": "me", "old": "yes"})
	configMap(t, ns, "theirs", labels.Set{"owner": "them", "old": "yes"})
	old := client.MatchingLabelsSelector{Selector: labels.Set{"old": "yes"}.AsSelector()}

	must(t, c.DeleteAllOf(t.Context(), &corev1.ConfigMap{}, client.InNamespace(ns), client.MatchingLabels{"owner": "me"}, old))

	o.expect(t, "left", storedNames(t, ns), perLibrary{upstream: "[]", wherry: "[theirs]"})
}

func deleteInAnotherNamespace(t *testing.T, o *outcome, c client.WithWatch, ns string) {
	configMap(t, ns, "a", nil)

	err := client.NewNamespacedClient(c, ns).DeleteAllOf(t.Context(), &corev1.ConfigMap{}, client.InNamespace("other"))

	o.expect(t, "error", err, perLibrary{upstream: "ok", wherry: "error"})
	o.expect(t, "left", storedNames(t, ns), perLibrary{upstream: "[]", wherry: "[a]"})
}

func removeTheLastLabel(t *testing.T, o *outcome, c client.WithWatch, ns string) {
	read := configMap(t, ns, "a", labels.Set{"mine": "1"})
	must(t, c.Patch(t.Context(), read.DeepCopy(), mergePatch(`{"metadata":{"labels":{"theirs":"1"}}}`)))
	changed, patch := read.DeepCopy(), client.MergeFrom(read)
	delete(changed.Labels, "mine")

	data, err := patch.Data(changed)
	must(t, err)
	must(t, c.Patch(t.Context(), changed, patch))

	o.expect(t, "text", string(data), `{"metadata":{"labels":null}}`)
	o.expect(t, "labels", stored(t, ns, "a").Labels, perLibrary{upstream: "map[]", wherry: "map[theirs:1]"})
}

func impersonateWithAnHTTPClient(t *testing.T, o *outcome, _ client.WithWatch, ns string) {
	ofOperator, err := rest.HTTPClientFor(server)
	must(t, err)
	asTenant := rest.CopyConfig(server)
	asTenant.Impersonate.UserName = "tenant"
	c, err := client.New(asTenant, client.Options{HTTPClient: ofOperator})
	must(t, err)

	err = c.Create(t.Context(), newConfigMap(ns, "a", nil))

	o.expect(t, "create", err, perLibrary{upstream: "ok", wherry: "Forbidden"})
}

func logASecretInsideAValue(t *testing.T, o *outcome) {
	secrets := map[string]*corev1.Secret{"login": {StringData: map[string]string{"password": "hunter2"}}}
	var out bytes.Buffer

	zap.New(zap.WriteTo(&out)).Info("hello", "secrets", secrets)

	o.expect(t, "has the password", strings.Contains(out.String(), "hunter2"), perLibrary{upstream: true, wherry: false})
}
