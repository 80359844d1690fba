// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package webhook_test

import (
	"context"
	"crypto/tls"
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
	metricsserver "github.com/wherry-dev/wherry/manager/metrics/server"
	"github.com/wherry-dev/wherry/test/internal/harness"
	"github.com/wherry-dev/wherry/webhook"
	"github.com/wherry-dev/wherry/webhook/admission"
)

// TestCorrectAStoredObject follows the steps of docs/debugging.md.
func TestCorrectAStoredObject(t *testing.T) {
	for _, state := range []string{"live", "deleted"} {
		t.Run(state, func(t *testing.T) {
			r := newRetyping(t)
			if state == "deleted" {
				harness.Must(t, r.Delete(t.Context(), r.widget("shop")))
			}
			const correction, blame = `{"spec":{"size":3}}`, "the stored object cannot be decoded into the operator's Go type"
			r.awaitDenial("other", correction, `"vwidget-v1.kb.io" denied the request: `+blame)
			r.awaitDenial("shop", `{"metadata":{"finalizers":null}}`, `"mwidget-v1.kb.io" denied the request: `+blame)

			for _, command := range repairCommands(t) {
				eventually(t, command, func() error { return r.kubectlPatch(command) })
				r.awaitDenial("other", correction, blame)
			}

			if state == "live" {
				r.awaitDenial("shop", `{"spec":{"size":-1}}`, "negative")
				harness.Must(t, r.Delete(t.Context(), r.widget("shop")))
			}
			eventually(t, "the reconciler has removed the finalizer", func() error {
				shop := r.widget("shop")
				if err := r.Get(t.Context(), client.ObjectKeyFromObject(shop), shop); !apierrors.IsNotFound(err) {
					return fmt.Errorf("got %v and %v, want NotFound", shop, err)
				}
				return nil
			})
		})
	}
}

func repairCommands(t *testing.T) []string {
	page, err := os.ReadFile("../../../docs/debugging.md")
	harness.Must(t, err)
	return regexp.MustCompile(`(?m)^kubectl patch .*`).FindAllString(string(page), -1)
}

// A retyping is a kind whose field size has changed from a string to a number, with its operator.
// The Widget shop has the old type in its spec and its status, and the Widget other in its spec.
type retyping struct {
	client.Client
	t    *testing.T
	kind schema.GroupVersionKind
}

const retypedCRD = `
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: widgets.%[1]s}
spec:
  group: %[1]s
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
          spec: {type: object, required: [size], properties: {size: {type: %[2]s}}}
          status: {type: object, properties: {size: {type: %[2]s}}}`

const retypedWebhook = `
apiVersion: admissionregistration.k8s.io/v1
kind: %sWebhookConfiguration
metadata: {name: widgets-%s}
webhooks:
- name: %s
  admissionReviewVersions: [v1]
  sideEffects: None
  rules: [{apiGroups: [%s], apiVersions: [v1], resources: [widgets], operations: [CREATE, UPDATE]}]
  clientConfig: {url: %q, caBundle: %s}`

func newRetyping(t *testing.T) *retyping {
	c, err := client.New(config, client.Options{})
	harness.Must(t, err)
	r := &retyping{c, t, schema.GroupVersionKind{Group: rand.String(8) + ".example.com", Version: "v1", Kind: "Widget"}}

	r.apply(fmt.Sprintf(retypedCRD, r.kind.Group, "string"))
	for _, name := range []string{"shop", "other"} {
		eventually(t, "the Widget is created", func() error { return c.Create(t.Context(), r.widget(name)) })
	}
	harness.Must(t, r.kubectlPatch(`kubectl patch widget shop --subresource=status --type=merge -p '{"status":{"size":"3"}}'`))

	r.apply(fmt.Sprintf(retypedCRD, r.kind.Group, "integer"))
	r.runOperator()
	ca := base64.StdEncoding.EncodeToString(certificate.CABundle)
	for _, configuration := range []client.Object{
		r.apply(fmt.Sprintf(retypedWebhook, "Mutating", "defaulting", "mwidget-v1.kb.io", r.kind.Group, at("/default"), ca)),
		r.apply(fmt.Sprintf(retypedWebhook, "Validating", "validation", "vwidget-v1.kb.io", r.kind.Group, at("/validate"), ca)),
	} {
		t.Cleanup(func() { harness.Must(t, c.Delete(context.WithoutCancel(t.Context()), configuration)) })
	}
	return r
}

func (r *retyping) apply(manifest string) client.Object {
	obj := &unstructured.Unstructured{}
	harness.Must(r.t, yaml.Unmarshal([]byte(manifest), obj))
	harness.Must(r.t, r.Apply(r.t.Context(), client.ApplyConfigurationFromUnstructured(obj), client.FieldOwner("test")))
	return obj
}

// widget returns one with the old type.
func (r *retyping) widget(name string) *unstructured.Unstructured {
	obj := widget("v1", name, map[string]any{"size": "3"})
	obj.SetGroupVersionKind(r.kind)
	obj.SetFinalizers([]string{"example.com/cleanup"})
	return obj
}

// kubectlPatch sends the request that kubectl sends for a command.
func (r *retyping) kubectlPatch(command string) error {
	flags, body, _ := strings.Cut(command, " -p ")
	patchType := types.StrategicMergePatchType
	if strings.Contains(flags, "--type=merge") {
		patchType = types.MergePatchType
	}
	patch := client.RawPatch(patchType, []byte(strings.Trim(body, "'")))

	words := strings.Fields(flags)
	switch resource, name := words[2], words[3]; {
	case resource == "validatingwebhookconfiguration":
		return r.Patch(r.t.Context(), &admissionregistrationv1.ValidatingWebhookConfiguration{ObjectMeta: metav1.ObjectMeta{Name: name}}, patch)
	case strings.Contains(flags, "--subresource=status"):
		return r.Status().Patch(r.t.Context(), r.widget(name), patch)
	default:
		return r.Patch(r.t.Context(), r.widget(name), patch)
	}
}

func (r *retyping) awaitDenial(name, patch, want string) {
	r.t.Helper()
	eventually(r.t, patch+" is denied for "+name, func() error {
		err := r.Patch(r.t.Context(), r.widget(name), client.RawPatch(types.MergePatchType, []byte(patch)), client.DryRunAll)
		if !strings.Contains(fmt.Sprint(err), want) {
			return fmt.Errorf("got %v, want %s", err, want)
		}
		return nil
	})
}

func (r *retyping) runOperator() {
	scheme := runtime.NewScheme()
	scheme.AddKnownTypeWithName(r.kind, &retyped{})
	scheme.AddKnownTypeWithName(r.kind.GroupVersion().WithKind("WidgetList"), &retypedList{})
	metav1.AddToGroupVersion(scheme, r.kind.GroupVersion())
	m, err := manager.New(config, manager.Options{
		Scheme:        scheme,
		Metrics:       metricsserver.Options{BindAddress: "0"},
		WebhookServer: webhook.NewServer(webhook.Options{Host: "127.0.0.1", Port: port, TLSOpts: []func(*tls.Config){certificate.TLS}}),
	})
	harness.Must(r.t, err)

	operator := retypedOperator{m.GetClient()}
	m.GetWebhookServer().Register("/default", admission.WithDefaulter[*retyped](scheme, operator))
	m.GetWebhookServer().Register("/validate", admission.WithValidator[*retyped](scheme, operator))
	options := controller.Options{SkipNameValidation: new(true)}
	harness.Must(r.t, builder.ControllerManagedBy(m).For(&retyped{}).WithOptions(options).Complete(operator))

	ended := make(chan error, 1)
	go func() { ended <- m.Start(r.t.Context()) }()
	r.t.Cleanup(func() { harness.Must(r.t, <-ended) })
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
