// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fake

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	authenticationv1 "k8s.io/api/authentication/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/internal/expect"
)

// These tests cover rules that hold for many methods of the client. callMethod calls them by name.
var (
	readMethods = []string{"Get", "List", "Watch", "status.Get", "scale.Get"}

	// fieldManagerMethods are the writes that take a field manager.
	fieldManagerMethods = []string{
		"Create", "CreateWithGenerateName", "Update", "Patch", "Apply",
		"status.Update", "status.Patch", "status.Apply",
		"scale.Update", "scale.Patch", "scale.Apply",
		"binding.Create", "eviction.Create", "token.Create",
	}

	writeMethods = slices.Concat([]string{"Delete", "DeleteAllOf"}, fieldManagerMethods)
	allMethods   = slices.Concat(readMethods, writeMethods)
)

// Reads, dry runs, and calls that are canceled or have invalid options leave all objects unchanged.
func TestCallsThatMustChangeNothing(t *testing.T) {
	canceled, cancel := context.WithCancel(t.Context())
	cancel()
	tests := map[string]struct {
		methods     []string
		ctx         context.Context
		options     callOptions
		wantErr     error
		wantInvalid string // if set, the error must be Invalid and contain this text
	}{
		"canceled context": {
			methods: allMethods, ctx: canceled, options: callOptions{owner: "me"},
			wantErr: context.Canceled,
		},
		"nil context": {methods: readMethods, ctx: nil},
		"dry run": {
			methods: writeMethods, ctx: t.Context(), options: callOptions{dryRun: []string{"All"}, owner: "me"},
		},
		"invalid dry run": {
			methods: writeMethods, ctx: t.Context(), options: callOptions{dryRun: []string{"Some"}, owner: "me"},
			wantInvalid: "dryRun",
		},
		"line break in the field manager": {
			methods: fieldManagerMethods, ctx: t.Context(), options: callOptions{owner: "a\nb"},
			wantInvalid: "fieldManager: Invalid",
		},
		"no field manager": {
			methods: []string{"Apply", "status.Apply", "scale.Apply"}, ctx: t.Context(),
			wantInvalid: "fieldManager: Required",
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			c := builderWithWorkloads().Build()
			before := storedWorkloads(t, c)

			for _, method := range test.methods {
				err := callMethod(test.ctx, c, method, test.options)

				if test.wantInvalid != "" {
					failsWith(t, method, err, metav1.StatusReasonInvalid)
					expect.Contains(t, method, fmt.Sprint(err), test.wantInvalid)
				} else {
					expect.ErrorIs(t, method, err, test.wantErr)
				}
				expectSameJSON(t, "objects after "+method, storedWorkloads(t, c), before)
			}
		})
	}
}

// Each write adds an entry to managedFields, shown here as "manager:operation:subresource".
func TestEachChangeRecordsItsOwner(t *testing.T) {
	const entryOfSetup = "unknown:Update"
	entryByMethod := map[string]string{
		"Create":        "me:Update",
		"Update":        "me:Update",
		"Patch":         "me:Update",
		"Apply":         "me:Apply",
		"status.Update": "me:Update:status",
		"status.Patch":  "me:Update:status",
		"status.Apply":  "me:Apply:status",
		"scale.Update":  "me:Update:scale",
		"scale.Patch":   "me:Update:scale",
		"scale.Apply":   "me:Apply:scale",
	}
	for method, wantEntry := range entryByMethod {
		c := schemalessBuilder().WithReturnManagedFields().Build()
		must(t, c.Create(t.Context(), manifest(deploymentKind, "spec: {paused: true}")))

		must(t, callMethod(t.Context(), c, method, callOptions{owner: "me"}))

		var entries []string
		for _, obj := range storedWorkloads(t, c) {
			entries = append(entries, strings.Fields(owners(&obj))...)
		}
		slices.Sort(entries)
		expect.Equal(t, "entries after "+method, entries, []string{wantEntry, entryOfSetup})
	}
}

func TestSubresourcesOfAnAbsentObjectAreNotFound(t *testing.T) {
	c := schemalessBuilder().Build()
	for _, subresource := range []string{"status", "scale"} {
		for _, verb := range []string{"Get", "Update", "Patch", "Apply"} {
			method := subresource + "." + verb
			err := callMethod(t.Context(), c, method, callOptions{owner: "me"})
			failsWith(t, method, err, metav1.StatusReasonNotFound)
		}
	}

	// An Update of an absent Service creates it, but an Update of its status must not.
	err := c.Status().Update(t.Context(), emptyManifest("v1 Service"))
	failsWith(t, "status.Update of a Service", err, metav1.StatusReasonNotFound)
}

func TestEachCallRejectsNil(t *testing.T) {
	ctx, c := t.Context(), NewFakeClient()
	var nilPod *corev1.Pod
	var nilList *corev1.PodList

	_, watchErr := c.Watch(ctx, nilList)
	errByMethod := map[string]error{
		"Get":             c.Get(ctx, client.ObjectKey{Name: "x"}, nilPod),
		"List":            c.List(ctx, nilList),
		"Watch":           watchErr,
		"Update":          c.Update(ctx, nilPod),
		"Patch":           c.Patch(ctx, nilPod, client.Merge),
		"Apply":           c.Apply(ctx, nil, ownerMe),
		"Delete":          c.Delete(ctx, nilPod),
		"DeleteAllOf":     c.DeleteAllOf(ctx, nilPod),
		"AddIndex":        AddIndex(c, nilPod, "field", nil),
		"status.Apply":    c.Status().Apply(ctx, nil, ownerMe),
		"eviction.Create": c.SubResource("eviction").Create(ctx, emptyManifest(podKind), nil),
	}

	for method, err := range errByMethod {
		expect.ErrorIs(t, method, err, apiutil.ErrNilObject)
	}
}

// unencodable is a value that cannot be encoded as JSON.
type unencodable struct{}

func (unencodable) MarshalJSON() ([]byte, error) { return nil, errInjected }

func TestEncodingErrorsReachTheCaller(t *testing.T) {
	ctx, c := t.Context(), builderWithWorkloads().Build()
	badObject := emptyManifest(deploymentKind)
	badObject.Object["spec"] = unencodable{}
	badConfig := client.ApplyConfigurationFromUnstructured(badObject)
	badBody := &client.SubResourceApplyOptions{SubResourceBody: badConfig}
	goodConfig := applyConfig(deploymentKind, "")

	errByMethod := map[string]error{
		"Create":       c.Create(ctx, badObject),
		"Update":       c.Update(ctx, badObject),
		"Patch":        c.Patch(ctx, badObject, client.Merge),
		"Apply":        c.Apply(ctx, badConfig, ownerMe),
		"status.Apply": c.Status().Apply(ctx, goodConfig, badBody, ownerMe),
		"scale.Patch":  c.SubResource("scale").Patch(ctx, badObject, client.Merge),
		"scale.Apply":  c.SubResource("scale").Apply(ctx, goodConfig, badBody, ownerMe),
	}

	for method, err := range errByMethod {
		expect.ErrorIs(t, method, err, errInjected)
	}
}

// builderWithWorkloads returns a builder with the objects that callMethod works on: a Deployment, a
// Pod and a ServiceAccount, each named a/x, and their Namespace.
func builderWithWorkloads() *ClientBuilder {
	return schemalessBuilder().WithObjects(
		emptyManifest(deploymentKind), emptyManifest(podKind), emptyManifest("v1 ServiceAccount"),
		newNamespace("a"))
}

// storedWorkloads returns copies of all Deployments and Pods.
func storedWorkloads(t *testing.T, c client.Client) []unstructured.Unstructured {
	t.Helper()
	deployments := mustList(t, c, deploymentKind).DeepCopy()
	pods := mustList(t, c, podKind).DeepCopy()
	return slices.Concat(deployments.Items, pods.Items)
}

// callOptions are passed to each method that accepts them.
type callOptions struct {
	dryRun []string
	owner  string // the field manager
}

// callMethod calls one of allMethods with valid objects. Each write differs from the stored state.
func callMethod(ctx context.Context, c client.WithWatch, method string, o callOptions) error {
	deployment := manifest(deploymentKind, "spec: {replicas: 3, paused: true}, status: {replicas: 2}")
	newPod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "a", GenerateName: "new-"}}
	switch method {
	case "Get":
		return c.Get(ctx, client.ObjectKeyFromObject(deployment), deployment)
	case "List":
		return c.List(ctx, &corev1.PodList{})
	case "Watch":
		w, err := c.Watch(ctx, &corev1.PodList{})
		if err == nil {
			w.Stop()
		}
		return err
	case "Create":
		newPod.Name = "new"
		return c.Create(ctx, newPod, &client.CreateOptions{DryRun: o.dryRun, FieldManager: o.owner})
	case "CreateWithGenerateName":
		return c.Create(ctx, newPod, &client.CreateOptions{DryRun: o.dryRun, FieldManager: o.owner})
	case "Update":
		return c.Update(ctx, deployment, &client.UpdateOptions{DryRun: o.dryRun, FieldManager: o.owner})
	case "Patch":
		return c.Patch(ctx, deployment, client.Merge, &client.PatchOptions{DryRun: o.dryRun, FieldManager: o.owner})
	case "Apply":
		config := client.ApplyConfigurationFromUnstructured(deployment)
		return c.Apply(ctx, config, &client.ApplyOptions{DryRun: o.dryRun, FieldManager: o.owner})
	case "Delete":
		return c.Delete(ctx, deployment, &client.DeleteOptions{DryRun: o.dryRun})
	case "DeleteAllOf":
		options := &client.DeleteAllOfOptions{DeleteOptions: client.DeleteOptions{DryRun: o.dryRun}}
		return c.DeleteAllOf(ctx, deployment, options, client.InNamespace("a"))
	}
	return callSubresource(ctx, c, method, deployment, o)
}

// callSubresource is the part of callMethod for names such as "status.Get".
func callSubresource(
	ctx context.Context, c client.Client, method string, deployment *unstructured.Unstructured, o callOptions,
) error {
	var (
		create client.SubResourceCreateOptions
		update client.SubResourceUpdateOptions
		patch  client.SubResourcePatchOptions
		apply  client.SubResourceApplyOptions
	)
	create.DryRun, create.FieldManager = o.dryRun, o.owner
	update.DryRun, update.FieldManager = o.dryRun, o.owner
	patch.DryRun, patch.FieldManager = o.dryRun, o.owner
	apply.DryRun, apply.FieldManager = o.dryRun, o.owner

	name, _, _ := strings.Cut(method, ".")
	sub := c.SubResource(name)
	scale := manifest("autoscaling/v1 Scale", "spec: {replicas: 3}")
	switch method {
	case "status.Get":
		return sub.Get(ctx, deployment, deployment)
	case "status.Update":
		return sub.Update(ctx, deployment, &update)
	case "status.Patch":
		return sub.Patch(ctx, deployment, client.Merge, &patch)
	case "status.Apply", "scale.Apply":
		return sub.Apply(ctx, client.ApplyConfigurationFromUnstructured(deployment), &apply)
	case "scale.Get":
		return sub.Get(ctx, deployment, scale)
	case "scale.Update":
		return sub.Update(ctx, deployment, &update, client.WithSubResourceBody(scale))
	case "scale.Patch":
		return sub.Patch(ctx, deployment, client.Merge, &patch, client.WithSubResourceBody(scale))
	case "eviction.Create":
		return sub.Create(ctx, emptyManifest(podKind), &policyv1.Eviction{}, &create)
	case "binding.Create":
		return sub.Create(ctx, emptyManifest(podKind), manifest("v1 Binding", "target: {name: node}"), &create)
	case "token.Create":
		return sub.Create(ctx, emptyManifest("v1 ServiceAccount"), &authenticationv1.TokenRequest{}, &create)
	}
	panic("unknown method " + method)
}
