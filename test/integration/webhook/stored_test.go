// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package webhook_test

import (
	"context"
	"encoding/base64"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/rand"
	"sigs.k8s.io/yaml"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller"
	"github.com/wherry-dev/wherry/controller/builder"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/manager"
	"github.com/wherry-dev/wherry/webhook/admission"
)

// After a field has changed its type, the webhooks cannot decode stored objects, and deny even the
// update that would correct them. The commands of docs/debugging.md must repair the Widget "shop",
// even if it is being deleted, without turning off validation for others.
func TestCorrectAStoredObject(t *testing.T) {
	for _, state := range []string{"live", "deleted"} {
		t.Run(state, func(t *testing.T) {
			f := newRetypeFixture(t)
			if state == "deleted" {
				must(t, f.Delete(t.Context(), f.widget("shop")))
			}

			const (
				correction  = `{"spec":{"size":3}}`
				undecodable = "the stored object cannot be decoded into the operator's Go type"
			)
			f.awaitDenial("other", correction, `"vwidget-v1.kb.io" denied the request: `+undecodable)
			f.awaitDenial("shop", `{"metadata":{"finalizers":null}}`,
				`"mwidget-v1.kb.io" denied the request: `+undecodable)

			for _, command := range repairCommands(t) {
				eventually(t, command, func() error { return f.kubectlPatch(command) })
				f.awaitDenial("other", correction, undecodable)
			}

			// The repaired Widget is validated and reconciled again.
			if state == "live" {
				f.awaitDenial("shop", `{"spec":{"size":-1}}`, "negative")
				must(t, f.Delete(t.Context(), f.widget("shop")))
			}
			eventually(t, "the reconciler has removed the finalizer", func() error {
				shop := f.widget("shop")
				if err := f.Get(t.Context(), client.ObjectKeyFromObject(shop), shop); !apierrors.IsNotFound(err) {
					return fmt.Errorf("got %v and %v, want NotFound", shop, err)
				}
				return nil
			})
		})
	}
}

// repairCommands returns the kubectl patch commands of docs/debugging.md.
func repairCommands(t *testing.T) []string {
	page, err := os.ReadFile("../../../docs/debugging.md")
	must(t, err)
	return regexp.MustCompile(`(?m)^kubectl patch .*`).FindAllString(string(page), -1)
}

// A retypeFixture is a kind whose field size has changed from a string to a number, with its
// operator. The Widget shop has the old type in its spec and its status, and the Widget other in
// its spec.
type retypeFixture struct {
	client.Client
	t    *testing.T
	kind schema.GroupVersionKind
}

const retypedCRD = `
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: widgets.$group}
spec:
  group: $group
  scope: Namespaced
  names: {kind: Widget, plural: widgets}
  versions:
  - name: v1
    served: true
    storage: true
    subresources: {status: {}}
    schema:
      openAPIV3Schema:
        type: object
        properties:
          spec: {type: object, required: [size], properties: {size: {type: $sizeType}}}
          status: {type: object, properties: {size: {type: $sizeType}}}`

const retypedWebhook = `
apiVersion: admissionregistration.k8s.io/v1
kind: ${type}WebhookConfiguration
metadata: {name: $configuration}
webhooks:
- name: $webhook
  admissionReviewVersions: [v1]
  sideEffects: None
  rules: [{apiGroups: [$group], apiVersions: [v1], resources: [widgets], operations: [CREATE, UPDATE]}]
  clientConfig: {url: "$url", caBundle: $ca}`

func newRetypeFixture(t *testing.T) *retypeFixture {
	group := rand.String(8) + ".example.com"
	f := &retypeFixture{
		Client: newClient(t),
		t:      t,
		kind:   schema.GroupVersionKind{Group: group, Version: "v1", Kind: "Widget"},
	}

	// The old release stores strings.
	f.apply(retypedCRD, map[string]string{"group": group, "sizeType": "string"})
	for _, name := range []string{"shop", "other"} {
		eventually(t, "the Widget is created", func() error { return f.Create(t.Context(), f.widget(name)) })
	}
	setSize := client.RawPatch(types.MergePatchType, []byte(`{"status":{"size":"3"}}`))
	must(t, f.Status().Patch(t.Context(), f.widget("shop"), setSize))

	// The new release expects numbers. The names of its webhooks are those in the guide.
	f.apply(retypedCRD, map[string]string{"group": group, "sizeType": "integer"})
	f.runOperator()
	for _, variables := range []map[string]string{
		{
			"type":          "Mutating",
			"configuration": "widgets-defaulting",
			"webhook":       "mwidget-v1.kb.io",
			"url":           at("/default"),
		},
		{
			"type":          "Validating",
			"configuration": "widgets-validation",
			"webhook":       "vwidget-v1.kb.io",
			"url":           at("/validate"),
		},
	} {
		variables["group"] = group
		variables["ca"] = base64.StdEncoding.EncodeToString(certificate.CABundle)
		configuration := f.apply(retypedWebhook, variables)
		t.Cleanup(func() { must(t, f.Delete(context.WithoutCancel(t.Context()), configuration)) })
	}
	return f
}

// apply fills in the variables of a manifest, and applies it.
func (f *retypeFixture) apply(manifest string, variables map[string]string) client.Object {
	manifest = os.Expand(manifest, func(name string) string { return variables[name] })
	obj := &unstructured.Unstructured{}
	must(f.t, yaml.Unmarshal([]byte(manifest), obj))
	must(f.t, f.Apply(f.t.Context(), client.ApplyConfigurationFromUnstructured(obj), client.FieldOwner("test")))
	return obj
}

// widget returns a Widget with a finalizer, whose size is still a string.
func (f *retypeFixture) widget(name string) *unstructured.Unstructured {
	obj := widget("v1", name, map[string]any{"size": "3"})
	obj.SetGroupVersionKind(f.kind)
	obj.SetFinalizers([]string{"example.com/cleanup"})
	return obj
}

// kubectlPatch sends the request that kubectl sends for a command.
func (f *retypeFixture) kubectlPatch(command string) error {
	flags, body, _ := strings.Cut(command, " -p ")
	patchType := types.StrategicMergePatchType
	if strings.Contains(flags, "--type=merge") {
		patchType = types.MergePatchType
	}
	patch := client.RawPatch(patchType, []byte(strings.Trim(body, "'")))

	words := strings.Fields(flags) // kubectl patch RESOURCE NAME ...
	switch resource, name := words[2], words[3]; {
	case resource == "validatingwebhookconfiguration":
		return f.Patch(f.t.Context(), &admissionregistrationv1.ValidatingWebhookConfiguration{
			ObjectMeta: metav1.ObjectMeta{Name: name},
		},
			patch)
	case strings.Contains(flags, "--subresource=status"):
		return f.Status().Patch(f.t.Context(), f.widget(name), patch)
	default:
		return f.Patch(f.t.Context(), f.widget(name), patch)
	}
}

// awaitDenial waits until a dry run of a merge patch fails with an error that contains want.
func (f *retypeFixture) awaitDenial(name, patch, want string) {
	f.t.Helper()
	eventually(f.t, patch+" is denied for "+name, func() error {
		err := f.Patch(f.t.Context(), f.widget(name),
			client.RawPatch(types.MergePatchType, []byte(patch)), client.DryRunAll)
		if !strings.Contains(fmt.Sprint(err), want) {
			return fmt.Errorf("got %v, want %s", err, want)
		}
		return nil
	})
}

// runOperator runs the new release until the test ends.
func (f *retypeFixture) runOperator() {
	scheme := runtime.NewScheme()
	scheme.AddKnownTypeWithName(f.kind, &retyped{})
	scheme.AddKnownTypeWithName(f.kind.GroupVersion().WithKind("WidgetList"), &retypedList{})
	metav1.AddToGroupVersion(scheme, f.kind.GroupVersion())
	mgrOptions := managerOptions(port)
	mgrOptions.Scheme = scheme
	m, err := manager.New(config, mgrOptions)
	must(f.t, err)

	operator := retypedOperator{m.GetClient()}
	m.GetWebhookServer().Register("/default", admission.WithDefaulter[*retyped](scheme, operator))
	m.GetWebhookServer().Register("/validate", admission.WithValidator[*retyped](scheme, operator))
	options := controller.Options{SkipNameValidation: new(true)}
	must(f.t, builder.ControllerManagedBy(m).For(&retyped{}).WithOptions(options).Complete(operator))

	runInBackground(f.t, m)
}

// retypedOperator has a defaulter, a validator, and a reconciler that removes the finalizer.
type retypedOperator struct{ client.Client }

func (o retypedOperator) Reconcile(ctx context.Context, req reconcile.Request) (reconcile.Result, error) {
	obj := &retyped{}
	if err := o.Get(ctx, req.NamespacedName, obj); err != nil || obj.DeletionTimestamp == nil {
		return reconcile.Result{}, client.IgnoreNotFound(err)
	}
	obj.Finalizers = nil
	return reconcile.Result{}, o.Update(ctx, obj)
}

func (retypedOperator) Default(_ context.Context, obj *retyped) error {
	metav1.SetMetaDataLabel(&obj.ObjectMeta, "defaulted", "true")
	return nil
}

func (retypedOperator) ValidateUpdate(_ context.Context, _, obj *retyped) (admission.Warnings, error) {
	if obj.Spec.Size < 0 {
		return nil, fmt.Errorf("the size %d is negative", obj.Spec.Size)
	}
	return nil, nil
}

func (retypedOperator) ValidateCreate(context.Context, *retyped) (admission.Warnings, error) {
	return nil, nil
}

func (retypedOperator) ValidateDelete(context.Context, *retyped) (admission.Warnings, error) {
	return nil, nil
}

type numericSize struct {
	Size int `json:"size"`
}

// retyped is the Go type of a Widget in the new release.
type retyped struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata"`
	Spec              numericSize `json:"spec"`
	Status            numericSize `json:"status,omitzero"`
}

func (w *retyped) DeepCopyObject() runtime.Object {
	return &retyped{w.TypeMeta, *w.DeepCopy(), w.Spec, w.Status}
}

type retypedList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata"`
	Items           []retyped `json:"items"`
}

func (l *retypedList) DeepCopyObject() runtime.Object {
	c := &retypedList{TypeMeta: l.TypeMeta, ListMeta: *l.DeepCopy()}
	for _, item := range l.Items {
		c.Items = append(c.Items, *item.DeepCopyObject().(*retyped))
	}
	return c
}
