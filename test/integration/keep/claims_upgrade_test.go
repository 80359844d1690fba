// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/controllerutil"
	"github.com/wherry-dev/wherry/internal/expect"
)

// An operator with a StatefulSet upgrades without a write to its owner, and without a rollout.
func TestUpgradeLeavesTheOwnerOfAStatefulSetAlone(t *testing.T) {
	for name, before := range map[string]func(*fixture){
		"healthy":                  func(*fixture) {},
		"a claim is being deleted": func(f *fixture) { f.startDeleting(f.claim(1)) },
		"a claim is missing":       func(f *fixture) { f.lose(f.claim(1)) },
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			for ordinal := range 3 {
				f.create(f.claim(ordinal))
			}
			f.succeedSite() // so that the claims are older than their owner
			password, broker := f.storeBrokerAsIn024()
			before(f)
			var ownerWrites atomic.Int32

			f.startBrokerOperator(ctrl.Options{}, func(r *http.Request) {
				if r.Method != http.MethodGet && strings.Contains(r.URL.Path, "/sites/") {
					ownerWrites.Add(1)
				}
			})
			f.waitForReconciles(3)

			expect.Equal(t, "writes to the owner", ownerWrites.Load(), 0)
			f.wantUnchanged(password)
			stored := f.getStatefulSet()
			expect.Equal(t, "pod template", stored.Spec.Template, broker.Spec.Template)
			expect.Equal(t, "generation of the StatefulSet", stored.Generation, broker.Generation)
		})
	}
}

// storeBrokerAsIn024 writes the labels, annotations and conditions that 0.24.0 leaves. It spells out
// their formats, so that it doesn't change with package keep.
func (f *fixture) storeBrokerAsIn024() (*corev1.Secret, *appsv1.StatefulSet) {
	hash := func(text string) string {
		sum := sha256.Sum256([]byte(text))
		return hex.EncodeToString(sum[:16])
	}
	apply := func(obj client.Object, m manifest) {
		body := f.object(m)
		body.SetLabels(obj.GetLabels())
		body.SetAnnotations(obj.GetAnnotations())
		body.SetOwnerReferences(obj.GetOwnerReferences())
		f.must(liveClient.Apply(f.Context(), client.ApplyConfigurationFromUnstructured(body), client.FieldOwner(operatorFieldOwner)))
		f.reload(obj)
	}
	uid := string(f.site.UID)

	password, passwordLabel := &corev1.Secret{ObjectMeta: f.named("login")}, hash("Site.example.com//a/Secret//login")
	password.Labels = map[string]string{"wherry.dev/children": "retained", "wherry.dev/owner": passwordLabel}
	password.Annotations = map[string]string{
		"argocd.argoproj.io/sync-options":    "Prune=false,Delete=false",
		"argocd.argoproj.io/compare-options": "IgnoreExtraneous",
	}
	apply(password, secretYAML)

	broker := &appsv1.StatefulSet{ObjectMeta: f.named("db")}
	broker.Labels = map[string]string{
		"wherry.dev/children": hash(uid + "/" + operatorFieldOwner),
		"wherry.dev/owner":    hash("Site.example.com//a/StatefulSet.apps//db"),
	}
	f.must(controllerutil.SetControllerReference(f.site, broker, scheme))
	apply(broker, statefulSetYAML.with("spec.replicas", "3"))

	record := fmt.Sprintf("%.6s.%.6s.%.6s=%.10s.%.6s",
		hash("Site.example.com/a"), hash(operatorFieldOwner), hash(uid), passwordLabel, hash(string(password.UID)))
	for _, obj := range []client.Object{f.site, password} {
		f.patch(obj, fmt.Sprintf(`{"metadata":{"annotations":{%q:%q}}}`, dataAnnotation, record))
	}
	f.patchStatus(f.site, fmt.Sprintf(`{"available":0,"observedGeneration":1,"conditions":[
		{"type":"Ready","status":"True","reason":"Reconciled","message":"","observedGeneration":1,"lastTransitionTime":%[1]q},
		{"type":"HasData","status":"True","reason":"Recorded","message":%[2]q,"lastTransitionTime":%[1]q}]}`, "2020-01-01T00:00:00Z", record))
	return password, broker
}
