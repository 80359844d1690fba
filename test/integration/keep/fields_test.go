// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/internal/reads"
)

func TestTransformChangesNoPassword(t *testing.T) {
	for name, data := range map[string]map[string][]byte{"stripped": nil, "redacted": {"password": []byte("***")}} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			hide := func(obj any) (any, error) {
				obj.(*corev1.Secret).Data = data
				return obj, nil
			}
			c := f.clientOf(ctrl.Options{Cache: cache.Options{ByObject: map[client.Object]cache.ByObject{&corev1.Secret{}: {Transform: hide}}}})
			ctx := reads.WithWatcher(context.Background(), allKinds{})
			for name, rule := range map[string]keep.Rule{"initial": keep.Initial("data.password"), "once": keep.Once} {
				for _, password := range []string{"first", "second", "third"} {
					secret := &corev1.Secret{ObjectMeta: f.named(name), StringData: map[string]string{"password": password}}
					f.must(setOf(&corev1.SecretList{}).Apply(ctx, c, f.site, keep.With(secret, rule)))
					f.equal(string(secret.Data["password"]), "first")
				}
			}
		})
	}
}

func TestInitialKeyOfAnAtomicMap(t *testing.T) {
	f := newFixture(t)
	apply := func() string {
		service := f.object(serviceYAML, "app: web", "app: web, slot: blue")
		f.must(f.apply(keep.With(service, keep.Initial("spec.selector.slot"))))
		return f.field(service, "spec.selector")
	}
	apply()
	f.patch(f.object(serviceYAML), `{"spec":{"selector":{"slot":"green"}}}`)
	for range 2 {
		f.equal(apply(), `{"app":"web","slot":"green"}`)
	}
}

func TestSettingsOfOthersAreNotRepairedAway(t *testing.T) {
	const resources = `resources: {limits: {cpu: "1"}}`
	for name, test := range map[string]struct{ before, added, after, want string }{
		"limits": {`resources: {requests: {cpu: "1"}}`, `resources/limits, value: {cpu: "1", memory: 1Gi}`,
			`resources: {requests: {cpu: "2"}}`, "less than or equal to cpu limit"},
		"security": {`securityContext: {runAsUser: 1}`, `securityContext/allowPrivilegeEscalation, value: false`,
			`securityContext: {runAsUser: 1, privileged: true}`, "allowPrivilegeEscalation"},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			web := f.object(webYAML, resources, test.before)
			f.must(f.apply(keep.With(web, keep.Replace)))
			f.edit(web, `[{op: add, path: `+container+`/`+test.added+`}]`)
			for _, rule := range []keep.Rule{"", keep.Replace} {
				f.wantStalled(f.apply(keep.With(f.object(webYAML, resources, test.after), rule)), "Refused", test.want)
				f.wantUnchanged(web)
			}
		})
	}
}

func TestPolicyTypesFollowTheRules(t *testing.T) {
	const policy = `{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: web}, spec: {podSelector: {}}}`
	f := newFixture(t)
	apply := func(spec string) string {
		child := f.object(policy, "podSelector", spec+"podSelector")
		f.must(f.apply(child))
		return f.field(child, "spec.policyTypes")
	}
	f.equal(apply(""), `["Ingress"]`)
	f.equal(apply("egress: [{}], "), `["Ingress","Egress"]`)
	f.equal(apply(""), `["Ingress"]`)

	f.patch(f.object(policy), `{"spec":{"policyTypes":["Ingress","Egress"]}}`) // an administrator denies all egress
	f.equal(apply(""), `["Ingress","Egress"]`)
}

func TestEmptiedObjectInACustomChild(t *testing.T) {
	const site = `{apiVersion: example.com/v1, kind: Site, metadata: {name: b}, spec: {image: x, pages: {home: hello}}}`
	t.Parallel()
	for _, rule := range []keep.Rule{"", keep.Replace} {
		f := newNamespace(t)
		old, emptied := f.object(site), f.object(site, "{home: hello}", "{}")
		f.must(f.apply(keep.With(old, rule)))
		f.must(f.apply(keep.With(emptied, rule)))
		f.equal(f.field(emptied, "spec"), `{"image":"x","pages":{}}`)
		f.equal(emptied.GetUID(), old.GetUID())
	}
}

func TestEmptiedObjectInFreeFormJSON(t *testing.T) {
	const site = `{apiVersion: example.com/v1, kind: Site, metadata: {name: b}, spec: {image: x, config: CONFIG}}`
	t.Parallel()
	for _, config := range []string{`{"a":{}}`, `{"a":{"b":{}}}`, `{"a":{},"b":1}`, `{"a":[{"b":{}}]}`} {
		f := newNamespace(t)
		f.must(f.apply(f.object(site, "CONFIG", strings.Replace(config, "{}", `{"c":1}`, 1))))
		emptied := f.object(site, "CONFIG", config)
		f.must(f.apply(emptied))
		f.equal(f.field(emptied, "spec.config"), config)
	}
}

func TestEmptyAnnotationsOfACustomChild(t *testing.T) {
	f := newFixture(t)
	f.wantAtRest(func() client.Object {
		return f.object(`{apiVersion: example.com/v1, kind: Site, metadata: {name: b, annotations: {}}, spec: {image: x}}`)
	})
}

func TestHeadlessServiceBecomesAnOrdinaryOne(t *testing.T) {
	f := newFixture(t)
	headless := f.object(serviceYAML, "selector", "clusterIP: None, selector")
	f.must(f.apply(headless))
	f.wantStalled(f.apply(f.object(serviceYAML)), "Refused", "headless")
	f.wantUnchanged(headless)
	f.must(f.apply(keep.With(f.object(serviceYAML), keep.Initial("spec.clusterIP"))))

	ordinary := f.object(serviceYAML)
	f.must(f.apply(keep.With(ordinary, keep.Replace)))
	f.wantText(f.field(ordinary, "spec.clusterIP"), ".")
}
