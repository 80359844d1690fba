// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/wherry-dev/wherry/controller/keep"
)

func TestPodThatAdmissionChangesAtItsCreation(t *testing.T) {
	const pod = `{apiVersion: v1, kind: Pod, metadata: {name: web},
		spec: {containers: [{name: web, image: "web:1", readinessProbe: {httpGet: {path: /ready, port: 80}}}]}}`
	for name, test := range map[string]struct {
		path, value string
		refused     bool
	}{
		"path of the probe": {"/spec/containers/0/readinessProbe", `{"httpGet":{"path":"/mesh/ready","port":15020}}`, true},
		"type of the probe": {"/spec/containers/0/readinessProbe", `{"exec":{"command":["check"]}}`, true},
		"image":             {"/spec/containers/0/image", `"mirror/web:1"`, false},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.inject("pods", pod, test.path, test.value)
			set, created := setOf(&corev1.PodList{}), f.object(pod)
			f.must(set.Apply(t.Context(), live, f.site, keep.With(created, keep.Once)))
			f.must(set.Apply(t.Context(), live, f.site, keep.With(f.object(pod), keep.Once)))
			f.wantUnchanged(created)

			again := f.object(pod)
			err := set.Apply(t.Context(), live, f.site, again)

			if test.refused {
				f.wantStalled(err, "Refused", "the rule keep.Once")
				f.wantUnchanged(created)
			} else { // no error can tell this from the repair of an edit, so the guide warns of it
				f.must(err)
				f.wantText(f.field(again, "spec.containers"), `"image":"web:1"`)
			}
		})
	}
}

func TestRejectedJobNamesOnce(t *testing.T) {
	f := newFixture(t)
	f.must(f.apply(f.object(jobYAML, "migrate:1", "mirror/migrate:1"))) // as admission would store it

	f.wantStalled(f.apply(f.object(jobYAML)), "Refused", "the rule keep.Once")
}

func TestAdoptionOfWhatADeletedOwnerHasRetained(t *testing.T) {
	f := newFixture(t)
	pvc := f.object(claimYAML)
	f.must(f.apply(keep.With(pvc, keep.Retain)))
	f.must(live.Delete(t.Context(), f.site))
	f.site = &Site{ObjectMeta: f.named("b")}
	f.must(live.Create(t.Context(), f.site))

	err := f.apply(keep.With(f.object(claimYAML), keep.Adopt))

	f.wantStalled(err, "NameTaken", "remove the label")
	f.wantNoText(err.Error(), "use another name")
	f.wantUnchanged(pvc)

	f.patch(pvc, `{"metadata":{"labels":{"wherry.dev/owner":null}}}`)
	adopted := f.object(claimYAML)
	f.must(f.apply(keep.With(adopted, keep.Adopt)))
	f.wantChild(adopted)
	f.equal(adopted.GetUID(), pvc.GetUID())
}
