// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package behaviour

import (
	"context"
	"crypto/sha256"
	"flag"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	autoscalingv1 "k8s.io/api/autoscaling/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/apiutil"
	"sigs.k8s.io/controller-runtime/pkg/client/config"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"
)

// clientEdgeCases are the client's guards, defaults and less common forms.
func clientEdgeCases() []testCase {
	return slices.Concat(edgePatchCases(), edgeSubresourceCases(), edgeHelperCases(), edgeOptionCases(), edgeWrapperCases())
}

// edgeCase returns a case that follows the object "a", which create returns for a namespace.
func edgeCase[T client.Object](name, why string, create func(ns, name string) T, run func(w *wholeObject, c client.WithWatch, obj T)) testCase {
	return testCase{"client", name, why, func(t *testing.T, o *outcome) {
		c, err := client.NewWithWatch(server, client.Options{FieldOwner: "me"})
		must(t, err)
		obj := create(namespace(t), "a")
		kind, err := c.GroupVersionKindFor(obj)
		must(t, err)
		must(t, c.Create(t.Context(), obj))
		run(followWhole(t, o, obj.GetNamespace(), kind), c, obj)
	}}
}

func edgeDeployment(ns, name string) *appsv1.Deployment {
	rs := replicaSet(ns, name)
	return &appsv1.Deployment{ObjectMeta: rs.ObjectMeta, Spec: appsv1.DeploymentSpec{Replicas: rs.Spec.Replicas, Selector: rs.Spec.Selector, Template: rs.Spec.Template}}
}

// edgeKey returns an unstructured object with nothing but the key "a".
func edgeKey(ns, apiVersion, kind string) *unstructured.Unstructured {
	return &unstructured.Unstructured{Object: map[string]any{"apiVersion": apiVersion, "kind": kind, "metadata": map[string]any{"namespace": ns, "name": "a"}}}
}

// edgeRandomObject returns an object with nulls, empty values, and integers that are the same as a float64.
func edgeRandomObject(random *rand.Rand, depth int) map[string]any {
	plain := []any{nil, true, "", "<\"9007199254740993", int64(1), 0.5, int64(1 << 53), int64(1<<53 + 1), int64(-1<<63 + 1), []any{}, []any{nil, int64(1<<53 + 1)}}
	object := map[string]any{}
	for range random.IntN(5 - depth) {
		value := plain[random.IntN(len(plain))]
		switch random.IntN(5) {
		case 0, 1:
			value = edgeRandomObject(random, depth+1)
		case 2:
			value = []any{edgeRandomObject(random, depth+1), value}
		}
		object[[]string{"a", "b", "$patch", "é\""}[random.IntN(4)]] = value
	}
	return object
}

func edgePatchCases() []testCase {
	held := func(ns, name string) *corev1.ConfigMap {
		cm := newConfigMap(ns, name, map[string]string{"l": "1", "m": "1"})
		cm.Finalizers = []string{"example.com/f"}
		return cm
	}
	dns := func(ns, name string) *corev1.Service {
		return &corev1.Service{ObjectMeta: metav1.ObjectMeta{Namespace: ns, Name: name}, Spec: corev1.ServiceSpec{
			ClusterIP: "None", Ports: []corev1.ServicePort{{Name: "t", Port: 53, Protocol: "TCP"}, {Name: "u", Port: 53, Protocol: "UDP"}},
		}}
	}
	return []testCase{
		edgeCase("a merge patch with explicit nulls", "", held, func(w *wholeObject, c client.WithWatch, _ *corev1.ConfigMap) {
			before, u := edgeKey(w.ns, "v1", "ConfigMap"), edgeKey(w.ns, "v1", "ConfigMap")
			verbMerge(u.Object, map[string]any{"metadata": map[string]any{"finalizers": nil, "labels": map[string]any{"l": nil}}})
			w.step("null in the changed object", u, c.Patch(w.t.Context(), u, client.MergeFrom(before)))
			before.Object["data"], u = nil, edgeKey(w.ns, "v1", "ConfigMap")
			w.step("null in the original", u, c.Patch(w.t.Context(), u, client.MergeFrom(before)))
		}),
		{"client", "merge patches of random objects", "", func(t *testing.T, o *outcome) {
			random, patches := rand.New(rand.NewPCG(1, 2)), sha256.New()
			for range 2000 {
				before := &unstructured.Unstructured{Object: edgeRandomObject(random, 0)}
				after := before.DeepCopy()
				verbMerge(after.Object, edgeRandomObject(random, 0))
				if random.IntN(2) == 0 { // fields are removed instead of added
					before, after = after, before
				}
				data, err := client.MergeFrom(before).Data(after)
				must(t, err)
				_, _ = patches.Write(data)
			}
			o.note("hash of their bytes", fmt.Sprintf("%x", patches.Sum(nil)))
		}},
		edgeCase("a strategic patch with an explicit null", "", held, func(w *wholeObject, c client.WithWatch, _ *corev1.ConfigMap) {
			u := edgeKey(w.ns, "v1", "ConfigMap")
			u.Object["data"] = nil
			w.step("patch", u, c.Patch(w.t.Context(), u, client.StrategicMergeFrom(edgeKey(w.ns, "v1", "ConfigMap"))))
		}),
		edgeCase("a strategic patch of one port for two protocols", "replaces the whole list if its merge key is not unique", dns,
			func(w *wholeObject, c client.WithWatch, s *corev1.Service) {
				before := s.DeepCopy()
				s.Spec.Ports[1].Name = "renamed"
				w.step("rename the second", s, c.Patch(w.t.Context(), s, client.StrategicMergeFrom(before)))
			}),
		edgeCase("a patch without a namespace", "is refused before it is sent", held, func(w *wholeObject, c client.WithWatch, cm *corev1.ConfigMap) {
			cm.Namespace = ""
			w.o.note("patch", c.Patch(w.t.Context(), cm, verbRaw(`{}`)))
		}),
		live("the error of an apply without an owner", "", func(t *testing.T, o *outcome, c client.WithWatch, ns string) {
			o.note("error", c.Apply(t.Context(), applied(ns, "1")))
		}),
	}
}

func edgeSubresourceCases() []testCase {
	const two, three = `{"spec":{"replicas":2}}`, `{"spec":{"replicas":3}}`
	scale := func(name, why string, run func(w *wholeObject, scale client.SubResourceClient, d *appsv1.Deployment)) testCase {
		return edgeCase("scale: "+name, why, edgeDeployment, func(w *wholeObject, c client.WithWatch, d *appsv1.Deployment) { run(w, c.SubResource("scale"), d) })
	}
	twice := func(w *wholeObject, scale client.SubResourceClient, obj client.Object) {
		w.step("patch", obj, scale.Patch(w.t.Context(), obj, verbRaw(two)))
		w.step("second call", obj, scale.Patch(w.t.Context(), obj, verbRaw(three)))
	}
	const unchanged = "a typed object stays as it is if the response of its subresource has another kind or is a Status"
	return []testCase{
		scale("patch without a body", "", func(w *wholeObject, scale client.SubResourceClient, d *appsv1.Deployment) {
			same := d.DeepCopy()
			w.step("patch", d.DeepCopy(), scale.Patch(w.t.Context(), d, verbRaw(two)))
			w.step("the parent as the body", same.DeepCopy(), scale.Patch(w.t.Context(), same, verbRaw(three), client.WithSubResourceBody(same)))
		}),
		scale("patch twice (typed)", unchanged, func(w *wholeObject, scale client.SubResourceClient, d *appsv1.Deployment) { twice(w, scale, d) }),
		scale("patch twice (unstructured)", "", func(w *wholeObject, scale client.SubResourceClient, _ *appsv1.Deployment) {
			twice(w, scale, edgeKey(w.ns, "apps/v1", "Deployment"))
		}),
		scale("patch twice (metadata)", "", func(w *wholeObject, scale client.SubResourceClient, d *appsv1.Deployment) {
			twice(w, scale, &metav1.PartialObjectMetadata{TypeMeta: metav1.TypeMeta{APIVersion: "apps/v1", Kind: "Deployment"}, ObjectMeta: d.ObjectMeta})
		}),
		scale("a typed body", "", func(w *wholeObject, scale client.SubResourceClient, d *appsv1.Deployment) {
			body := &autoscalingv1.Scale{}
			w.step("get", body, scale.Get(w.t.Context(), d, body))
			body.Spec.Replicas = 1
			w.step("update", body, scale.Update(w.t.Context(), d, client.WithSubResourceBody(body)))
			w.step("patch", body, scale.Patch(w.t.Context(), d, verbRaw(two), client.WithSubResourceBody(body)))
			w.step("parent", d, nil)
		}),
		scale("an unstructured body without a kind", "", func(w *wholeObject, scale client.SubResourceClient, _ *appsv1.Deployment) {
			parent, body := edgeKey(w.ns, "apps/v1", "Deployment"), &unstructured.Unstructured{}
			w.step("get", body, scale.Get(w.t.Context(), parent, body))
			body = &unstructured.Unstructured{Object: map[string]any{"spec": map[string]any{"replicas": int64(1)}}}
			w.step("update", body, scale.Update(w.t.Context(), parent, client.WithSubResourceBody(body)))
			body = &unstructured.Unstructured{}
			w.step("patch", body, scale.Patch(w.t.Context(), parent, verbRaw(two), client.WithSubResourceBody(body)))
		}),
		edgeCase("the body of an eviction", unchanged, pod, func(w *wholeObject, c client.WithWatch, p *corev1.Pod) {
			body := &policyv1.Eviction{DeleteOptions: &metav1.DeleteOptions{GracePeriodSeconds: new(int64(0))}}
			w.o.note("error", c.SubResource("eviction").Create(w.t.Context(), p, body))
			w.o.note("body", wholeDifferences(nil, wholeFields(w.t, body)))
		}),
		edgeCase("a subresource without a name", "", widget, func(w *wholeObject, c client.WithWatch, u *unstructured.Unstructured) {
			w.step("patch", u, c.SubResource("").Patch(w.t.Context(), u, verbRaw(verbLabel)))
		}),
	}
}

func edgeHelperCases() []testCase {
	helpers := map[string]func(context.Context, client.Client, client.Object, controllerutil.MutateFn) (controllerutil.OperationResult, error){
		"CreateOrUpdate": controllerutil.CreateOrUpdate, "CreateOrPatch": controllerutil.CreateOrPatch,
	}
	cases := []testCase{
		edgeCase("CreateOrPatch while another writes the status", "", replicaSet, func(w *wholeObject, c client.WithWatch, rs *appsv1.ReplicaSet) {
			result, err := controllerutil.CreateOrPatch(w.t.Context(), c, rs, func() error {
				rs.Spec.MinReadySeconds, rs.Status.Replicas = 5, 2
				_, err := w.truth.Patch(w.t.Context(), "a", types.MergePatchType, []byte(`{"status":{"observedGeneration":1}}`), metav1.PatchOptions{FieldManager: "other"}, "status")
				return err
			})
			w.step(string(result), rs, err)
		}),
		{"client", "an owner of an unknown type in another namespace", "", func(t *testing.T, o *outcome) {
			o.note("error", controllerutil.SetOwnerReference(&foreign{ObjectMeta: metav1.ObjectMeta{Namespace: "other"}}, pod("ns", "a"), runtime.NewScheme()))
		}},
	}
	for name, helper := range helpers {
		cases = append(cases,
			live(name+" in its plain cases", "", func(t *testing.T, o *outcome, c client.WithWatch, ns string) {
				w := followWhole(t, o, ns, corev1.SchemeGroupVersion.WithKind("ConfigMap"))
				for _, labels := range []map[string]string{{"l": "1"}, {"l": "1"}, {"l": "2"}, nil, {}} {
					cm := newConfigMap(ns, "a", nil)
					result, err := helper(t.Context(), client.WithFieldOwner(c, "me"), cm, func() error { cm.Labels = labels; return nil })
					w.step(string(result), cm, err)
				}
			}),
			live(name+" and its errors", "", func(t *testing.T, o *outcome, c client.WithWatch, ns string) {
				cm := newConfigMap(ns, "a", nil)
				o.note("created meanwhile", typeAndText(errorOf(helper(t.Context(), c, cm, func() error { configMap(t, ns, "a", nil); return nil }))))
				renamed := errorOf(helper(t.Context(), c, cm, func() error { cm.Name = "b"; return nil }))
				o.note("renamed", part(t, "^MutateFn cannot mutate object name and/or object namespace", renamed))
				scoped := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Namespace: ns, Name: ns}}
				o.note("cluster-scoped, with a namespace", errorOf(helper(t.Context(), c, scoped, func() error { scoped.Namespace = ns; return nil })))
			}))
	}
	return cases
}

// edgeScope is a scope that apimachinery does not have.
type edgeScope string

func (s edgeScope) Name() meta.RESTScopeName { return meta.RESTScopeName(s) }

// edgeMapper replaces one method of the mapper that it embeds.
type edgeMapper struct {
	*meta.DefaultRESTMapper
	scope meta.RESTScope
}

func (m edgeMapper) RESTMapping(schema.GroupKind, ...string) (*meta.RESTMapping, error) {
	return &meta.RESTMapping{Resource: corev1.SchemeGroupVersion.WithResource("configmaps"), Scope: m.scope}, nil
}

func edgeOptionCases() []testCase {
	return []testCase{
		{"client", "a negative limit in an options struct", "", func(_ *testing.T, o *outcome) {
			o.note("limit", new(client.ListOptions).ApplyOptions([]client.ListOption{client.Limit(2), &client.ListOptions{Limit: -1}}).Limit)
		}},
		{"client", "fields that only Raw has", "a field of Raw applies unless another option sets it", func(_ *testing.T, o *outcome) {
			o.note("dry run", (&client.DeleteOptions{Raw: &metav1.DeleteOptions{DryRun: []string{metav1.DryRunAll}}}).AsDeleteOptions().DryRun)
			o.note("limit", (&client.ListOptions{Raw: &metav1.ListOptions{Limit: 1}}).AsListOptions().Limit)
		}},
		{"client", "the selector of all namespaces", `InNamespace("").AsSelector() selects everything`, func(_ *testing.T, o *outcome) {
			o.note("matches", client.InNamespace("").AsSelector().Matches(fields.Set{"metadata.namespace": "a"}))
		}},
		live("list by a field selector that selects nothing", "so does fields.Nothing()", func(t *testing.T, o *outcome, c client.WithWatch, ns string) {
			configMap(t, ns, "a", nil)
			var l corev1.ConfigMapList
			o.note("error", c.List(t.Context(), &l, client.InNamespace(ns), client.MatchingFieldsSelector{Selector: fields.Nothing()}))
			o.note("items", named(l.Items))
		}),
		live("list metadata by the kind of one", "", func(t *testing.T, o *outcome, c client.WithWatch, ns string) {
			configMap(t, ns, "a", nil)
			l := &metav1.PartialObjectMetadataList{TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "ConfigMap"}}
			must(t, c.List(t.Context(), l, client.InNamespace(ns)))
			o.note("kinds", l.Kind+" "+l.Items[0].Kind)
		}),
		live("a mapper that embeds another", "", func(t *testing.T, o *outcome, _ client.WithWatch, ns string) {
			c, err := client.New(server, client.Options{Mapper: edgeMapper{meta.NewDefaultRESTMapper(nil), meta.RESTScopeNamespace}})
			must(t, err)
			o.note("create", c.Create(t.Context(), newConfigMap(ns, "a", nil)))
			for _, scope := range []edgeScope{"", "other"} {
				namespaced, err := apiutil.IsGVKNamespaced(widgetKind, edgeMapper{scope: scope})
				o.note(fmt.Sprintf("scope %q", scope), fmt.Sprint(namespaced, " ", verdict(err)))
			}
		}),
		live("an unknown type in DisableFor", "", func(_ *testing.T, o *outcome, c client.WithWatch, _ string) {
			o.note("error", errorOf(client.New(server, client.Options{Cache: &client.CacheOptions{Reader: c, DisableFor: []client.Object{&foreign{}}}})))
		}),
		live("a success without a body", "", func(t *testing.T, o *outcome, _ client.WithWatch, ns string) {
			c, err := client.New(wire(func(r *http.Request) *http.Response {
				if r.Method != http.MethodPut {
					return nil
				}
				return &http.Response{StatusCode: http.StatusOK, Header: http.Header{}, Body: http.NoBody, Request: r}
			}), client.Options{})
			must(t, err)
			cm := newConfigMap(ns, "a", nil)
			o.note("error", c.Update(t.Context(), cm))
			o.note("caller", wholeDifferences(nil, wholeFields(t, cm)))
		}),
		live("a watch outlasts the timeout", "Timeout limits single requests and spares watches", func(t *testing.T, o *outcome, _ client.WithWatch, ns string) {
			limited := rest.CopyConfig(server)
			limited.Timeout = 3 * time.Second
			c, err := client.NewWithWatch(limited, client.Options{Mapper: edgeMapper{meta.NewDefaultRESTMapper(nil), meta.RESTScopeNamespace}})
			must(t, err)
			within(timeout, func() bool { // a busy server may need more than the timeout to open the watch
				events, err := c.Watch(t.Context(), &corev1.ConfigMapList{}, client.InNamespace(ns), client.HasLabels{"none"}, &client.ListOptions{Raw: &metav1.ListOptions{ResourceVersion: "0"}})
				if err != nil {
					return false
				}
				defer events.Stop()
				select {
				case <-events.ResultChan():
					o.note("watch", "cut")
				case <-time.After(limited.Timeout + time.Second):
					o.note("watch", "open")
				}
				return true
			})
		}),
		configured("the program's own flag in another set", "", func(t *testing.T, o *outcome, dir string) {
			var parsed, own flag.FlagSet
			own.String("kubeconfig", "", "")
			config.RegisterFlags(&parsed)
			config.RegisterFlags(&own)
			defer config.RegisterFlags(new(flag.FlagSet))
			must(t, parsed.Set("kubeconfig", written(t, dir, "fixture", kubeconfig)))
			o.note("host", configuredHost())
		}),
	}
}

// edgeStatusClient is a test double that replaces Status, but not SubResource.
type edgeStatusClient struct {
	client.Client
	status client.SubResourceWriter
}

func (c edgeStatusClient) Status() client.SubResourceWriter { return c.status }

func edgeWrapperCases() []testCase {
	return []testCase{
		live("wrappers of a client that replaces Status", "", func(t *testing.T, o *outcome, c client.WithWatch, ns string) {
			accepts := func(context.Context, client.Client, string, client.Object, ...client.SubResourceUpdateOption) error {
				return nil
			}
			double := edgeStatusClient{c, interceptor.NewClient(c, interceptor.Funcs{SubResourceUpdate: accepts}).Status()}
			for _, wrapped := range []client.Client{
				client.WithFieldOwner(double, "me"), client.WithFieldValidation(double, metav1.FieldValidationStrict),
				client.NewDryRunClient(double), client.NewNamespacedClient(double, ns),
			} {
				o.note("update", wrapped.Status().Update(t.Context(), pod(ns, "absent")))
			}
		}),
		live("the errors of a client of one namespace", "", func(t *testing.T, o *outcome, c client.WithWatch, _ string) {
			n, cm := client.NewNamespacedClient(c, "mine"), newConfigMap("other", "a", nil)
			o.note("get", fmt.Sprint(n.Get(t.Context(), client.ObjectKeyFromObject(cm), cm)))
			o.note("create", fmt.Sprint(n.Create(t.Context(), cm)))
			o.note("apply", fmt.Sprint(n.Apply(t.Context(), applied("other", "1"))))
		}),
		live("a client of the empty namespace", "a namespaced client with the empty namespace allows all", func(t *testing.T, o *outcome, c client.WithWatch, ns string) {
			o.note("create", client.NewNamespacedClient(c, "").Create(t.Context(), newConfigMap(ns, "a", nil)))
		}),
	}
}
