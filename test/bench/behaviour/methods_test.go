// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package behaviour

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/rest"
	toolscache "k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/cache/informertest"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/apiutil"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"
	"sigs.k8s.io/controller-runtime/pkg/cluster"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/controller/priorityqueue"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/finalizer"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/leaderelection"
	fakelock "sigs.k8s.io/controller-runtime/pkg/leaderelection/fake"
	"sigs.k8s.io/controller-runtime/pkg/log"
	"sigs.k8s.io/controller-runtime/pkg/log/zap"
	metricsserver "sigs.k8s.io/controller-runtime/pkg/metrics/server"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
	"sigs.k8s.io/controller-runtime/pkg/source"
	"sigs.k8s.io/controller-runtime/pkg/webhook"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"
	"sigs.k8s.io/controller-runtime/pkg/webhook/conversion"
)

// methodsFile has the exported methods of controller-runtime's values.
const methodsFile = "methods.json"

// lackedMethods are those that Wherry leaves out: a pattern for "value method", and what compat/differences.md says about them.
var lackedMethods = map[string]string{
	`^manager\.New (Lock|TryLock|Unlock)\(`:                       "the manager's mutex",
	`^(cache\.New|manager\.New\.GetFieldIndexer) (Peek|Remove)\(`: "the cache's Peek and Remove",
	`^cache\S+ On(Add|Update|Delete)\(`:                           "an informer's OnAdd, OnUpdate and OnDelete",
	`^log\S+ Fulfill\(`:                                           "the log sink's Fulfill",
	`^fake\.Build\.Watch `:                                        "a watch is no RaceFreeFakeWatcher",
	`^leaderelection.*LeaderElectionRecord`:                       "use Wherry's interface for locks",
}

// values are results of functions that return an interface, by the name of the function.
type values map[string]any

// add returns a function that takes the results of a call that can fail.
func (v values) add(t *testing.T, name string) func(any, error) {
	return func(value any, err error) {
		t.Helper()
		must(t, err)
		v[name] = value
	}
}

// TestMethodCases checks that a type assertion to an interface works on Wherry if it does on controller-runtime.
func TestMethodCases(t *testing.T) {
	found := map[string][]string{}
	for _, group := range []values{clientValues(t), managerValues(t), controllerValues(t), webhookValues(t)} {
		for name, value := range group {
			found[name] = methodsOf(value)
		}
	}
	if *update && library() != "wherry" {
		b, err := json.MarshalIndent(found, "", "\t")
		must(t, err)
		must(t, os.WriteFile(methodsFile, append(b, '\n'), 0o666))
	}
	b, err := os.ReadFile(methodsFile)
	must(t, err)
	var theirs map[string][]string
	must(t, json.Unmarshal(b, &theirs))
	if len(found) != len(theirs) || library() != "wherry" && !reflect.DeepEqual(found, theirs) {
		t.Fatalf("%s is out of date; run make behaviour", methodsFile)
	}
	listed := differences(t)
	var lacked []string
	for name, methods := range theirs {
		for _, method := range methods {
			if !slices.Contains(found[name], method) {
				lacked = append(lacked, name+" "+method)
			}
		}
	}
	for pattern, why := range lackedMethods {
		before := len(lacked)
		lacked = slices.DeleteFunc(lacked, regexp.MustCompile(pattern).MatchString)
		if !listed(why) || library() == "wherry" && len(lacked) == before {
			t.Errorf("%s must match a missing method, and compat/differences.md must say %q", pattern, why)
		}
	}
	for _, method := range lacked {
		t.Errorf("missing in the result of %s", method)
	}
}

// qualifier matches the package of a type. The libraries have the same types in different packages.
var qualifier = regexp.MustCompile(`\w[\w./-]*\.`)

func methodsOf(value any) []string {
	var methods []string
	for method, bound := range reflect.ValueOf(value).Methods() {
		methods = append(methods, method.Name+qualifier.ReplaceAllString(strings.TrimPrefix(bound.Type().String(), "func"), ""))
	}
	return methods
}

func clientValues(t *testing.T) values {
	c, f, p := newClient(t), newFake().Build(), pod("ns", "a")
	v := values{
		"client.MergeFrom":                          client.MergeFrom(p),
		"client.StrategicMergeFrom":                 client.StrategicMergeFrom(p),
		"client.RawPatch":                           client.RawPatch(types.MergePatchType, nil),
		"client.Merge":                              client.Merge,
		"client.WithSubResourceBody":                client.WithSubResourceBody(p),
		"client.ApplyConfigurationFromUnstructured": client.ApplyConfigurationFromUnstructured(widget("ns", "a")),
		"fake.Build.RESTMapper":                     f.RESTMapper(),
		"log.Log.GetSink":                           log.Log.GetSink(),
		"zap.New.GetSink":                           zap.New().GetSink(),
	}
	plain, err := client.New(server, client.Options{})
	must(t, err)
	for name, each := range map[string]client.Client{
		"client.New": plain, "client.NewWithWatch": c, "client.NewDryRunClient": client.NewDryRunClient(c),
		"client.NewNamespacedClient": client.NewNamespacedClient(c, "ns"), "client.WithFieldOwner": client.WithFieldOwner(c, "me"),
		"client.WithFieldValidation": client.WithFieldValidation(c, "Strict"), "fake.Build": f,
		"interceptor.NewClient": interceptor.NewClient(c, interceptor.Funcs{}),
	} {
		v[name], v[name+".Status"] = each, each.Status()
	}
	for name, each := range map[string]client.WithWatch{"client.NewWithWatch": c, "fake.Build": f} {
		w, err := each.Watch(t.Context(), &corev1.NodeList{})
		v.add(t, name+".Watch")(w, err)
		w.Stop()
	}
	v.add(t, "apiutil.RESTClientForGVK")(apiutil.RESTClientForGVK(widgetKind, false, true, server, scheme.Codecs, &http.Client{}))
	return v
}

func managerValues(t *testing.T) values {
	mgr := idleManager(t)
	v := values{
		"manager.New":                      mgr,
		"manager.New.GetRESTMapper":        mgr.GetRESTMapper(),
		"manager.New.GetClient":            mgr.GetClient(),
		"manager.New.GetAPIReader":         mgr.GetAPIReader(),
		"manager.New.GetFieldIndexer":      mgr.GetFieldIndexer(),
		"manager.New.GetEventRecorder":     mgr.GetEventRecorder("a"),
		"manager.New.GetEventRecorderFor":  mgr.GetEventRecorderFor("a"), //nolint:staticcheck // programs use it
		"manager.New.GetConverterRegistry": mgr.GetConverterRegistry(),
	}
	v.add(t, "cluster.New")(cluster.New(server))
	v.add(t, "metrics/server.NewServer")(metricsserver.NewServer(metricsserver.Options{}, server, mgr.GetHTTPClient()))
	lock := leaderelection.Options{LeaderElection: true, LeaderElectionID: "a", LeaderElectionNamespace: "default"}
	v.add(t, "leaderelection.NewResourceLock")(leaderelection.NewResourceLock(rest.CopyConfig(server), mgr, lock))
	v.add(t, "leaderelection/fake.NewResourceLock")(fakelock.NewResourceLock(server, mgr, lock))
	for name, opts := range map[string]cache.Options{
		"cache.New":                    {},
		"cache.New(DefaultNamespaces)": {DefaultNamespaces: map[string]cache.Config{"a": {}, "b": {}}},
		"cache.New(ByObject)":          {ByObject: map[client.Object]cache.ByObject{&corev1.Node{}: {Label: labels.Everything()}}},
	} {
		c, err := cache.New(server, opts)
		v.add(t, name)(c, err)
		v.add(t, name+".GetInformerForKind(Node)")(c.GetInformerForKind(t.Context(), corev1.SchemeGroupVersion.WithKind("Node")))
		informer, err := c.GetInformer(t.Context(), widget("", ""))
		v.add(t, name+".GetInformer")(informer, err)
		v.add(t, name+".GetInformer.AddEventHandler")(informer.AddEventHandler(toolscache.ResourceEventHandlerFuncs{}))
	}
	v.add(t, "informertest.GetInformer")((&informertest.FakeInformers{}).GetInformer(t.Context(), &corev1.Pod{}))
	return v
}

func controllerValues(t *testing.T) values {
	mgr, h, p := idleManager(t), &handler.EnqueueRequestForObject{}, predicate.Funcs{}
	q := priorityqueue.New[string](uniqueName(t))
	defer q.ShutDown()
	_, ofSource := startUnmanaged(t, controller.Options{}, nothing)
	v := values{
		"priorityqueue.New":                    q,
		"the queue of a source":                ofSource,
		"source.Kind":                          source.Kind[client.Object](mgr.GetCache(), &corev1.Pod{}, h),
		"source.Channel":                       source.Channel(make(chan event.GenericEvent), h),
		"handler.EnqueueRequestForOwner":       handler.EnqueueRequestForOwner(scheme.Scheme, mgr.GetRESTMapper(), &corev1.Pod{}),
		"handler.EnqueueRequestsFromMapFunc":   handler.EnqueueRequestsFromMapFunc(func(context.Context, client.Object) []reconcile.Request { return nil }),
		"handler.WithLowPriorityWhenUnchanged": handler.WithLowPriorityWhenUnchanged(h),
		"predicate.And":                        predicate.And(p),
		"predicate.Or":                         predicate.Or(p),
		"predicate.Not":                        predicate.Not(p),
		"reconcile.TerminalError":              reconcile.TerminalError(nil),
		"reconcile.AsReconciler":               reconcile.AsReconciler[*corev1.Pod](mgr.GetClient(), nil),
		"finalizer.NewFinalizers":              finalizer.NewFinalizers(),
	}
	v.add(t, "predicate.LabelSelectorPredicate")(predicate.LabelSelectorPredicate(metav1.LabelSelector{}))
	v.add(t, "controller.New")(controller.New(uniqueName(t), mgr, controller.Options{Reconciler: nothing}))
	failing, cm := finalizer.NewFinalizers(), newConfigMap("ns", "a", nil)
	cm.Finalizers, cm.DeletionTimestamp = []string{"a"}, new(metav1.Now())
	must(t, failing.Register("a", finalizerFunc(func(context.Context, client.Object) (finalizer.Result, error) {
		return finalizer.Result{}, errors.New("failed")
	})))
	v["finalizer.NewFinalizers.Finalize"] = errorOf(failing.Finalize(t.Context(), cm))
	return v
}

func webhookValues(t *testing.T) values {
	hook := admission.WithDefaulter(scheme.Scheme, numbers{})
	spoke := conversion.NewSpokeConverter(&gaugeV2{},
		func(context.Context, *gaugeV1, *gaugeV2) error { return nil }, func(context.Context, *gaugeV2, *gaugeV1) error { return nil })
	v := values{
		"webhook.NewServer":                webhook.NewServer(webhook.Options{}),
		"admission.NewDecoder":             admission.NewDecoder(scheme.Scheme),
		"admission.WithDefaulter.Handler":  hook.Handler,
		"admission.WithValidator.Handler":  admission.WithValidator(scheme.Scheme, judge{}).Handler,
		"admission.StandaloneWebhook":      standalone(t, hook),
		"admission.MultiMutatingHandler":   admission.MultiMutatingHandler(hook),
		"admission.MultiValidatingHandler": admission.MultiValidatingHandler(hook),
		"conversion.NewWebhookHandler":     conversion.NewWebhookHandler(scheme.Scheme, conversion.NewRegistry()),
		"conversion.NewSpokeConverter":     spoke,
	}
	v.add(t, "conversion.NewHubSpokeConverter")(conversion.NewHubSpokeConverter(&gaugeV1{}, spoke)(gaugeScheme(t)))
	return v
}
