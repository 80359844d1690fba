// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/interceptor"
	"github.com/wherry-dev/wherry/controller/keep"
)

const (
	podSpec   = "/spec/template/spec"
	container = podSpec + "/containers/0"

	// What others add to webYAML and serviceYAML. No repair may remove it.
	addedToPods = `[{op: add, path: ` + podSpec + `/containers/-, value: {name: sidecar, image: "mesh:1"}},
		{op: add, path: ` + container + `/env/-, value: {name: THEIRS, value: x}},
		{op: add, path: ` + podSpec + `/containers/1/livenessProbe/timeoutSeconds, value: 7},
		{op: add, path: /metadata/labels/theirs, value: x}]`
	addedPort = `[{op: add, path: /spec/ports/-, value: {name: metrics, port: 9090}}]`

	probeEdit = `[{op: replace, path: ` + container + `/livenessProbe, value: {tcpSocket: {port: 80}}}]`
	portEdit  = `[{op: replace, path: /spec/ports/0/port, value: 81}]`

	volumeEdit = `[{op: replace, path: ` + podSpec + `/volumes/0, value: {name: tmp, hostPath: {path: /x}}}]`
	surgeEdit  = `[{op: replace, path: /spec/strategy/rollingUpdate, value: {maxSurge: 0, maxUnavailable: 1}}]`
)

// commonYAML is webYAML with what most Deployments in a cluster have.
var commonYAML = strings.NewReplacer(
	"replicas: 1,", "replicas: 1, strategy: {rollingUpdate: {maxUnavailable: 0}},",
	`image: "web:1",`, `image: "web:1", volumeMounts: [{name: tmp, mountPath: /tmp}], securityContext: {allowPrivilegeEscalation: false},`,
	`image: "proxy:1",`, `image: "proxy:1", volumeMounts: [{name: tmp, mountPath: /tmp}],`,
).Replace(webYAML)

func TestEditsAreRepaired(t *testing.T) {
	const budget = `{apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: web}, spec: {minAvailable: 1, selector: {}}}`
	nodePort := strings.Replace(serviceYAML, "selector", "type: NodePort, selector", 1)
	for name, test := range map[string]struct{ child, added, edit string }{
		"port":            {serviceYAML, addedPort, portEdit},
		"unnamed port":    {strings.Replace(serviceYAML, "name: http, ", "", 1), "[]", portEdit},
		"node port":       {nodePort, addedPort, portEdit},
		"fixed node port": {strings.Replace(nodePort, "port: 80", "port: 80, nodePort: 30007", 1), addedPort, portEdit},
		"probe":           {webYAML, addedToPods, probeEdit},
		"variable":        {webYAML, addedToPods, `[{op: replace, path: ` + container + `/env/0, value: {name: POD, value: x}}]`},
		"container port":  {webYAML, addedToPods, `[{op: replace, path: ` + container + `/ports/0/containerPort, value: 81}]`},
		"volume":          {webYAML, addedToPods, `[{op: replace, path: ` + podSpec + `/volumes/0, value: {name: tmp, hostPath: {path: /x}}}]`},
		"resources":       {webYAML, addedToPods, `[{op: replace, path: ` + container + `/resources, value: {requests: {cpu: "2"}}}]`},
		"mounted volume":  {commonYAML, addedToPods, volumeEdit},
		"privileged":      {commonYAML, addedToPods, `[{op: replace, path: ` + container + `/securityContext, value: {privileged: true}}]`},
		"surge":           {commonYAML, addedToPods, surgeEdit},
		"budget":          {budget, "[]", `[{op: move, from: /spec/minAvailable, path: /spec/maxUnavailable}]`},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			child := f.object(test.child)
			f.must(f.apply(child))
			f.edit(child, test.added)
			want := child.DeepCopy()
			f.edit(child, test.edit)

			child = f.object(test.child)
			f.must(f.apply(child))
			f.equal(f.field(child, "spec"), f.field(want, "spec"))
			f.equal(child.GetLabels(), want.GetLabels())
			f.equal(child.GetUID(), want.GetUID())
			f.must(f.apply(f.object(test.child)))
			f.wantUnchanged(child)
		})
	}
}

func TestAdoptedDeploymentGetsAnotherVolumeSource(t *testing.T) {
	f := newFixture(t)
	f.must(live.Create(t.Context(), f.object(commonYAML), client.FieldOwner("helm")))
	web := f.object(commonYAML, "emptyDir: {}", "secret: {secretName: web}", "web:1", "web:2")
	f.must(f.apply(keep.With(web, keep.Adopt)))
	f.equal(f.field(web, "spec.template.spec.volumes"), `[{"name":"tmp","secret":{"defaultMode":420,"secretName":"web"}}]`)
	f.wantText(f.field(web, "spec"), "web:2")
}

func TestRepairKeepsTheLimitsOfOthers(t *testing.T) {
	for name, edit := range map[string]string{
		"request":    `resources, value: {requests: {cpu: "2"}, limits: {cpu: "2", memory: 1Gi}}`,
		"privileged": `securityContext, value: {privileged: true}`,
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			web := f.object(commonYAML)
			f.must(f.apply(web))
			f.edit(web, `[{op: add, path: `+container+`/resources/limits/memory, value: 1Gi}]`)
			want := f.field(web, "spec")
			f.edit(web, `[{op: replace, path: `+container+`/`+edit+`}]`)
			for range 2 { // the second apply would remove a limit that the repair has taken over
				f.must(f.apply(f.object(commonYAML)))
				f.equal(f.field(f.stored(commonYAML), "spec"), want)
			}
		})
	}
}

var errCrash = errors.New("the process has ended")

// crashing returns a client that sends a number of writes, and loses the answer to the last. Then it sends no more.
func (f *fixture) crashing(writes int) client.Client {
	c, err := client.NewWithWatch(cfg, client.Options{Scheme: scheme})
	f.must(err)
	count := func(send func() error) error {
		writes--
		if writes < 0 {
			return errCrash
		}
		err := send()
		if writes == 0 {
			return errCrash
		}
		return err
	}
	return interceptor.NewClient(c, interceptor.Funcs{
		Patch: func(ctx context.Context, c client.WithWatch, obj client.Object, patch client.Patch, opts ...client.PatchOption) error {
			return count(func() error { return c.Patch(ctx, obj, patch, opts...) })
		},
		Delete: func(ctx context.Context, c client.WithWatch, obj client.Object, opts ...client.DeleteOption) error {
			return count(func() error { return c.Delete(ctx, obj, opts...) })
		},
	})
}

// afterEachCrash calls try with a new namespace and a client that crashes, later each time, until try returns nil.
func afterEachCrash(t *testing.T, try func(f *fixture, crashing client.Client) error) {
	t.Parallel()
	for writes := 1; ; writes++ {
		f := newNamespace(t)
		err := try(f, f.crashing(writes))
		if err == nil {
			return
		}
		f.wantError(err, errCrash.Error())
	}
}

// A field that the repair has written must go when the operator no longer sets it.
func TestRepairSurvivesACrash(t *testing.T) {
	afterEachCrash(t, func(f *fixture, crashing client.Client) error {
		f.must(f.apply(f.object(webYAML)))
		f.edit(f.object(webYAML), probeEdit)
		err := everything.Apply(f.Context(), crashing, f.site, f.object(webYAML))
		f.must(f.apply(f.object(webYAML)))
		without := f.object(webYAML, "livenessProbe: {httpGet: {port: 80}},", "")
		f.must(f.apply(without))
		f.equal(strings.Count(f.field(without, "spec"), "livenessProbe"), 1)
		return err
	})
}

func TestInvalidChildIsNotRepaired(t *testing.T) {
	f := newFixture(t)
	child := f.object(webYAML)
	f.must(f.apply(child))
	f.edit(child, addedToPods)
	invalid := f.object(webYAML, "port: 81}}}", "port: 82}}}, {name: new, image: x, livenessProbe: {httpGet: {port: -1}}}")
	f.wantStalled(f.apply(invalid), "Refused", "must be between 1 and 65535")
	f.wantUnchanged(child)
}

// Without its request, a pod would request as much as the limit that the repair has kept.
func TestRepairKeepsTheRequestOfALimit(t *testing.T) {
	f := newFixture(t)
	web := f.object(commonYAML)
	f.must(f.apply(web))
	const resources = `[{op: replace, path: ` + container + `/resources, value: `
	f.edit(web, resources+`{requests: {memory: 64Mi}, limits: {cpu: "1", memory: 8Gi}}}]`)
	want := f.field(web, "spec")
	f.edit(web, resources+`{requests: {cpu: "2", memory: 64Mi}, limits: {cpu: "2", memory: 8Gi}}}]`)
	for range 2 {
		f.must(f.apply(f.object(commonYAML)))
		f.equal(f.field(f.stored(commonYAML), "spec"), want)
	}
}
