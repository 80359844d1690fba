// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/interceptor"
	"github.com/wherry-dev/wherry/controller/keep"
)

func TestInitialLeavesReplicasToOthers(t *testing.T) {
	for name, options := range managers {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			c := f.clientOf(options())
			apply := func(replicas int32, rule keep.Rule) int32 {
				web := deployment(f.site)
				web.Spec.Replicas = &replicas
				f.must(children.Apply(t.Context(), c, f.site, keep.With(web, rule)))
				f.exists(web)
				return *web.Spec.Replicas
			}
			initial := keep.Initial("spec.replicas")
			f.equal(apply(3, initial), int32(3))
			f.untilSuccess(func() error {
				return c.Get(t.Context(), client.ObjectKeyFromObject(f.site), &appsv1.Deployment{})
			})
			f.equal(apply(5, ""), int32(5))
			f.equal(apply(1, initial), int32(5))
			f.equal(apply(1, initial), int32(5))
			f.patch(deployment(f.site), `{"spec":{"replicas":6}}`) // the cache may not show this yet
			f.equal(apply(1, initial), int32(6))
			f.equal(apply(1, initial), int32(6))
			f.equal(apply(2, ""), int32(2))
		})
	}
}

func TestInitialWithAnOutdatedCache(t *testing.T) {
	f := newFixture(t)
	set, rule := setOf(&corev1.ConfigMapList{}), keep.Initial("data.index.html")
	page := f.configMap("page", "first")
	f.must(set.Apply(t.Context(), live, f.site, keep.With(page, rule)))
	c := stale(f, page)
	f.patch(page, `{"data":{"index.html":"edited"}}`)
	f.must(set.Apply(t.Context(), c, f.site, keep.With(f.configMap("page", "second"), rule)))
	f.equal(f.pages(), "page=edited")
}

func TestInitialKeysOfASecret(t *testing.T) {
	t.Parallel()
	for _, field := range []string{"data", "stringData"} {
		f := newNamespace(t)
		for _, text := range []string{"tls.key: first, host: a", "tls.key: second, new: first", "new: second, host: b"} {
			secret := f.object(secretYAML, "password: first", text)
			f.must(f.apply(keep.With(secret, keep.Initial(field+".tls.key"), keep.Initial(field+".new"))))
		}
		secret := &corev1.Secret{ObjectMeta: f.named("login")}
		f.exists(secret)
		f.equal(secret.Data, map[string][]byte{"tls.key": []byte("first"), "new": []byte("first"), "host": []byte("b")})
	}
}

func TestReplace(t *testing.T) {
	afterEachCrash(t, func(f *fixture, crashing client.Client) error {
		changed := func() client.Object {
			return keep.With(f.object(serviceYAML, "selector", "clusterIP: None, selector"), keep.Replace)
		}
		old := f.object(serviceYAML)
		f.must(f.apply(keep.With(old, keep.Replace)))
		f.must(f.apply(keep.With(f.object(serviceYAML, "80", "81"), keep.Replace)))
		f.equal(f.stored(serviceYAML).GetUID(), old.GetUID())

		err := everything.Apply(f.Context(), crashing, f.site, changed())
		f.must(f.apply(changed()))
		f.equal(f.field(f.stored(serviceYAML), "spec.clusterIP"), `"None"`)
		f.must(f.apply())
		return err
	})
}

func TestChildIsNotReplaced(t *testing.T) {
	for name, test := range map[string]struct {
		child   string
		changes []string
		want    string
	}{
		"invalid":        {jobYAML, []string{"Never", "Always"}, "the new one would be refused"},
		"smaller":        {databaseYAML, []string{"1Gi", "1Mi"}, "ask for 1Gi"},
		"other service":  {databaseYAML, []string{"replicas", "serviceName: x, replicas"}, "the serviceName cannot change"},
		"other class":    {databaseYAML, []string{"accessModes", "storageClassName: fast, accessModes"}, "only the size"},
		"other mode":     {databaseYAML, []string{"ReadWriteOnce", "ReadWriteMany"}, "only the size"},
		"other template": {databaseYAML, []string{"name: data", "name: disk"}, "only the size"},
		"other selector": {databaseYAML, []string{"app: db", "app: x", "app: db", "app: x"}, "the selector cannot change"},
		"no replicas":    {databaseYAML, []string{"1Gi", "2Gi", "replicas: 2, ", ""}, "1 replica instead of 2"},
		"unbound claim":  {databaseYAML, []string{"1Gi", "2Gi"}, "enlarge the claim data-db-0"},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			old := f.object(test.child)
			f.must(live.Create(t.Context(), f.object(claimYAML, "name: data", "name: data-db-0")))
			f.must(f.apply(keep.With(old, keep.Replace)))
			f.wantStalled(f.apply(keep.With(f.object(test.child, test.changes...), keep.Replace)), "Refused", test.want)
			f.wantUnchanged(old)
		})
	}
}

func TestNewStatefulSetEnlargesEarlierClaims(t *testing.T) {
	const class = `{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: NS}, provisioner: a.b/c, allowVolumeExpansion: true}`
	f := newFixture(t)
	f.must(live.Create(t.Context(), f.object(class)))
	claim := f.object(claimYAML, "name: data", "name: data-db-7", "accessModes", "storageClassName: NS, accessModes")
	f.must(live.Create(t.Context(), claim))
	f.must(live.Status().Patch(t.Context(), claim, client.RawPatch(types.MergePatchType, []byte(`{"status":{"phase":"Bound"}}`))))
	foreign := f.object(databaseYAML)
	f.must(live.Create(t.Context(), foreign))
	blind := f.clientOf(f.selecting(&appsv1.StatefulSet{}, "shown"))
	apply := func() error {
		var larger appsv1.StatefulSet
		f.must(runtime.DefaultUnstructuredConverter.FromUnstructured(f.object(databaseYAML, "1Gi", "3Gi").Object, &larger))
		return setOf(&appsv1.StatefulSetList{}).Apply(t.Context(), blind, f.site, keep.With(&larger, keep.Replace))
	}
	f.wantStalled(apply(), "NameTaken", "use another name")
	f.wantUnchanged(claim)

	f.must(live.Delete(t.Context(), foreign))
	f.untilSuccess(func() error { return apply() }) // admission may not know the class yet
	f.exists(claim)
	f.equal(f.field(claim, "spec.resources.requests.storage"), `"3Gi"`)
}

func TestChildThatAdmissionRewritesIsNotReplaced(t *testing.T) {
	f := newFixture(t)
	c, err := client.NewWithWatch(cfg, client.Options{Scheme: scheme})
	f.must(err)
	mirror := interceptor.NewClient(c, interceptor.Funcs{
		Patch: func(ctx context.Context, c client.WithWatch, obj client.Object, patch client.Patch, opts ...client.PatchOption) error {
			data, err := patch.Data(obj)
			f.must(err)
			rewritten := strings.Replace(string(data), "migrate:1", "mirror/migrate:1", 1)
			return c.Patch(ctx, obj, client.RawPatch(patch.Type(), []byte(rewritten)), opts...)
		},
	})
	job := f.object(jobYAML)
	f.must(everything.Apply(t.Context(), mirror, f.site, keep.With(job, keep.Replace)))
	f.wantStalled(f.apply(keep.With(f.object(jobYAML), keep.Replace)), "Refused", "use the rule Once")
	f.must(f.apply(keep.With(f.object(jobYAML), keep.Once)))
	f.wantUnchanged(job)
}

func TestStages(t *testing.T) {
	f := newFixture(t)
	apply := func(image, page string) error {
		first, second := f.object(webYAML, "web:1", image), f.configMap(page, image)
		return everything.ApplyStages(t.Context(), live, f.site, []client.Object{first}, nil, []client.Object{second})
	}
	report := func(status string) {
		web := f.stored(webYAML)
		body := `{"status":{"observedGeneration":` + f.field(web, "metadata.generation") + `,` + status + `}}`
		f.must(live.Status().Patch(t.Context(), web, client.RawPatch(types.MergePatchType, []byte(body))))
	}
	const rolledOut = `"replicas":1,"updatedReplicas":1,"readyReplicas":1,"availableReplicas":1,"conditions":null`
	f.wantError(apply("web:1", "one"), "Deployment web is not ready")
	f.equal(f.pages(), "")
	report(rolledOut)
	f.must(apply("web:1", "one"))
	f.equal(f.pages(), "one=web:1")

	f.wantError(apply("web:2", "two"), "has not seen the last change")
	report(`"replicas":2,"conditions":[{"type":"Progressing","status":"False","reason":"ProgressDeadlineExceeded"}]`)
	f.wantStalled(apply("web:2", "two"), "ChildFailed", "exceeded its deadline")
	f.equal(f.pages(), "one=web:1")
	report(rolledOut)
	f.must(apply("web:2", "two"))
	f.equal(f.pages(), "two=web:2")
}

func TestKeepGoing(t *testing.T) {
	f := newFixture(t)
	set := everything
	set.KeepGoing = true
	f.must(live.Create(t.Context(), f.configMap("taken", "theirs")))
	f.must(set.Apply(t.Context(), live, f.site, f.configMap("revoked", "x"), f.configMap("twice", "old"), f.configMap("wrong", "old")))
	desired := func() []client.Object {
		return []client.Object{
			f.configMap("taken", "ours"), f.configMap("twice", "new"), f.configMap("twice", "again"),
			keep.With(f.configMap("wrong", "new"), "no rule"), f.configMap("last", "new"),
		}
	}

	// A failed stage holds back the later ones, and the pruning.
	f.wantError(set.ApplyStages(t.Context(), live, f.site, desired(), []client.Object{f.configMap("later", "x")}), "taken")
	f.equal(f.pages(), "last=new revoked=x taken=theirs twice=new wrong=old")

	err := set.Apply(t.Context(), live, f.site, desired()...)
	f.wantStalled(err, "NameTaken", "desired twice")
	f.wantError(err, "is not a rule")
	f.equal(f.pages(), "last=new taken=theirs twice=new wrong=old")
}

func TestStageWaitsForACondition(t *testing.T) {
	const other = `{apiVersion: example.com/v1, kind: Site, metadata: {name: b}, spec: {image: x}}`
	f := newFixture(t)
	apply := func() error {
		first := []client.Object{keep.With(f.object(other), keep.ReadyWhen("Programmed"))}
		return everything.ApplyStages(t.Context(), live, f.site, first, []client.Object{f.configMap("page", "x")})
	}
	f.wantError(apply(), "Site b is not ready")
	f.equal(f.pages(), "")
	const programmed = `{"status":{"available":0,"observedGeneration":1,"conditions":[
		{"type":"Programmed","status":"True","reason":"Done","message":"","lastTransitionTime":"2026-01-01T00:00:00Z"}]}}`
	f.must(live.Status().Patch(t.Context(), f.object(other), client.RawPatch(types.MergePatchType, []byte(programmed))))
	f.must(apply())
	f.equal(f.pages(), "page=x")
}
