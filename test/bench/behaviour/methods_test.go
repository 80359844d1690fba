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

// methodsFile lists the exported methods of the values that controller-runtime returns as
// interfaces. make behaviour records it.
const methodsFile = "methods.json"

// omittedMethods are those that Wherry leaves out on purpose.
var omittedMethods = []struct {
	pattern string // matches "FUNCTION METHOD(PARAMETERS) RESULTS"
	why     string // quotes compat/differences.md
}{
	{pattern: `^manager\.New (Lock|TryLock|Unlock)\(`, why: "the manager's mutex"},
	{pattern: `^(cache\.New|manager\.New\.GetFieldIndexer) (Peek|Remove)\(`, why: "the cache's Peek and Remove"},
	{pattern: `^cache\S+ On(Add|Update|Delete)\(`, why: "an informer's OnAdd, OnUpdate and OnDelete"},
	{pattern: `^log\S+ Fulfill\(`, why: "the log sink's Fulfill"},
	{pattern: `^fake\.Build\.Watch `, why: "a watch is no RaceFreeFakeWatcher"},
	{pattern: `^leaderelection.*LeaderElectionRecord`, why: "use Wherry's interface for locks"},
}

// A value may have more methods than the interface that it is returned as, and programs reach those
// with type assertions. So Wherry's values need all methods that controller-runtime's have.
// Compiled with controller-runtime, the test checks that methodsFile is up to date.
func TestMethodCases(t *testing.T) {
	got := map[string][]string{}
	for _, group := range []valuesByFunc{clientValues(t), managerValues(t), controllerValues(t), webhookValues(t)} {
		for name, value := range group {
			got[name] = methodsOf(value)
		}
	}
	if *update && !onWherry() {
		data, err := json.MarshalIndent(got, "", "\t")
		must(t, err)
		must(t, os.WriteFile(methodsFile, append(data, '\n'), 0o666))
	}

	data, err := os.ReadFile(methodsFile)
	must(t, err)
	var want map[string][]string
	must(t, json.Unmarshal(data, &want))
	if len(got) != len(want) {
		t.Fatalf("got %d values, but %s has %d; run make behaviour", len(got), methodsFile, len(want))
	}
	if !onWherry() && !reflect.DeepEqual(got, want) {
		t.Fatalf("%s is out of date; run make behaviour", methodsFile)
	}

	var missing []string
	for name, methods := range want {
		for _, method := range methods {
			if !slices.Contains(got[name], method) {
				missing = append(missing, name+" "+method)
			}
		}
	}
	expectOnlyDocumentedOmissions(t, missing)
}

// expectOnlyDocumentedOmissions checks that omittedMethods covers all missing methods, and that each
// of its entries is documented and still needed.
func expectOnlyDocumentedOmissions(t *testing.T, missing []string) {
	isDocumented := differences(t)
	for _, omitted := range omittedMethods {
		if !isDocumented(omitted.why) {
			t.Errorf("compat/differences.md does not say %q", omitted.why)
		}
		matches := regexp.MustCompile(omitted.pattern).MatchString
		if onWherry() && !slices.ContainsFunc(missing, matches) {
			t.Errorf("%s matches no missing method", omitted.pattern)
		}
		missing = slices.DeleteFunc(missing, matches)
	}

	for _, method := range missing {
		t.Errorf("missing in the result of %s", method)
	}
}

var packageQualifier = regexp.MustCompile(`\w[\w./-]*\.`)

// methodsOf returns signatures such as "Start(Context) error". It drops the packages of types,
// because they differ between the libraries.
func methodsOf(value any) []string {
	var methods []string
	for method, bound := range reflect.ValueOf(value).Methods() {
		signature := strings.TrimPrefix(bound.Type().String(), "func")
		methods = append(methods, method.Name+packageQualifier.ReplaceAllString(signature, ""))
	}
	return methods
}

// valuesByFunc has one result of each function that returns an interface. Only the dynamic types
// matter, so the calls below use the simplest arguments that work.
type valuesByFunc map[string]any

func clientValues(t *testing.T) valuesByFunc {
	c, fakeClient, obj := newClient(t), newFake().Build(), pod("ns", "a")

	v := valuesByFunc{
		"client.MergeFrom":                          client.MergeFrom(obj),
		"client.StrategicMergeFrom":                 client.StrategicMergeFrom(obj),
		"client.RawPatch":                           client.RawPatch(types.MergePatchType, nil),
		"client.Merge":                              client.Merge,
		"client.WithSubResourceBody":                client.WithSubResourceBody(obj),
		"client.ApplyConfigurationFromUnstructured": client.ApplyConfigurationFromUnstructured(widget("ns", "a")),
		"fake.Build.RESTMapper":                     fakeClient.RESTMapper(),
		"log.Log.GetSink":                           log.Log.GetSink(),
		"zap.New.GetSink":                           zap.New().GetSink(),
	}

	plain, err := client.New(server, client.Options{})
	must(t, err)
	for name, each := range map[string]client.Client{
		"client.New":                 plain,
		"client.NewWithWatch":        c,
		"client.NewDryRunClient":     client.NewDryRunClient(c),
		"client.NewNamespacedClient": client.NewNamespacedClient(c, "ns"),
		"client.WithFieldOwner":      client.WithFieldOwner(c, "me"),
		"client.WithFieldValidation": client.WithFieldValidation(c, "Strict"),
		"fake.Build":                 fakeClient,
		"interceptor.NewClient":      interceptor.NewClient(c, interceptor.Funcs{}),
	} {
		v[name] = each
		v[name+".Status"] = each.Status()
	}

	for name, each := range map[string]client.WithWatch{"client.NewWithWatch": c, "fake.Build": fakeClient} {
		w, err := each.Watch(t.Context(), &corev1.NodeList{})
		must(t, err)
		v[name+".Watch"] = w
		w.Stop()
	}
	v["apiutil.RESTClientForGVK"], err = apiutil.RESTClientForGVK(widgetKind, false, true, server, scheme.Codecs, &http.Client{})
	must(t, err)
	return v
}

func managerValues(t *testing.T) valuesByFunc {
	mgr := idleManager(t)

	v := valuesByFunc{
		"manager.New":                      mgr,
		"manager.New.GetRESTMapper":        mgr.GetRESTMapper(),
		"manager.New.GetClient":            mgr.GetClient(),
		"manager.New.GetAPIReader":         mgr.GetAPIReader(),
		"manager.New.GetFieldIndexer":      mgr.GetFieldIndexer(),
		"manager.New.GetEventRecorder":     mgr.GetEventRecorder("a"),
		"manager.New.GetEventRecorderFor":  mgr.GetEventRecorderFor("a"), //nolint:staticcheck // programs use it
		"manager.New.GetConverterRegistry": mgr.GetConverterRegistry(),
	}

	var err error
	v["cluster.New"], err = cluster.New(server)
	must(t, err)
	v["metrics/server.NewServer"], err = metricsserver.NewServer(metricsserver.Options{}, server, mgr.GetHTTPClient())
	must(t, err)

	lock := leaderelection.Options{LeaderElection: true, LeaderElectionID: "a", LeaderElectionNamespace: "default"}
	v["leaderelection.NewResourceLock"], err = leaderelection.NewResourceLock(rest.CopyConfig(server), mgr, lock)
	must(t, err)
	v["leaderelection/fake.NewResourceLock"], err = fakelock.NewResourceLock(server, mgr, lock)
	must(t, err)

	for name, opts := range map[string]cache.Options{
		"cache.New":                    {},
		"cache.New(DefaultNamespaces)": {DefaultNamespaces: map[string]cache.Config{"a": {}, "b": {}}},
		"cache.New(ByObject)":          {ByObject: map[client.Object]cache.ByObject{&corev1.Node{}: {Label: labels.Everything()}}},
	} {
		c, err := cache.New(server, opts)
		must(t, err)
		v[name] = c
		v[name+".GetInformerForKind(Node)"], err = c.GetInformerForKind(t.Context(), corev1.SchemeGroupVersion.WithKind("Node"))
		must(t, err)
		informer, err := c.GetInformer(t.Context(), widget("", ""))
		must(t, err)
		v[name+".GetInformer"] = informer
		v[name+".GetInformer.AddEventHandler"], err = informer.AddEventHandler(toolscache.ResourceEventHandlerFuncs{})
		must(t, err)
	}
	v["informertest.GetInformer"], err = (&informertest.FakeInformers{}).GetInformer(t.Context(), &corev1.Pod{})
	must(t, err)
	return v
}

func controllerValues(t *testing.T) valuesByFunc {
	mgr, h, p := idleManager(t), &handler.EnqueueRequestForObject{}, predicate.Funcs{}
	q := priorityqueue.New[string](uniqueName(t))
	defer q.ShutDown()
	mapToNothing := func(context.Context, client.Object) []reconcile.Request { return nil }
	_, sourceQueue := startUnmanaged(t, controller.Options{}, nothing)

	v := valuesByFunc{
		"priorityqueue.New":                    q,
		"the queue of a source":                sourceQueue,
		"source.Kind":                          source.Kind[client.Object](mgr.GetCache(), &corev1.Pod{}, h),
		"source.Channel":                       source.Channel(make(chan event.GenericEvent), h),
		"handler.EnqueueRequestForOwner":       handler.EnqueueRequestForOwner(scheme.Scheme, mgr.GetRESTMapper(), &corev1.Pod{}),
		"handler.EnqueueRequestsFromMapFunc":   handler.EnqueueRequestsFromMapFunc(mapToNothing),
		"handler.WithLowPriorityWhenUnchanged": handler.WithLowPriorityWhenUnchanged(h),
		"predicate.And":                        predicate.And(p),
		"predicate.Or":                         predicate.Or(p),
		"predicate.Not":                        predicate.Not(p),
		"reconcile.TerminalError":              reconcile.TerminalError(nil),
		"reconcile.AsReconciler":               reconcile.AsReconciler[*corev1.Pod](mgr.GetClient(), nil),
		"finalizer.NewFinalizers":              finalizer.NewFinalizers(),
	}

	var err error
	v["predicate.LabelSelectorPredicate"], err = predicate.LabelSelectorPredicate(metav1.LabelSelector{})
	must(t, err)
	v["controller.New"], err = controller.New(uniqueName(t), mgr, controller.Options{Reconciler: nothing})
	must(t, err)

	// The error of a failed finalizer is such a value too.
	failing, cm := finalizer.NewFinalizers(), newConfigMap("ns", "a", nil)
	cm.Finalizers, cm.DeletionTimestamp = []string{"a"}, new(metav1.Now())
	must(t, failing.Register("a", finalizerFunc(func(context.Context, client.Object) (finalizer.Result, error) {
		return finalizer.Result{}, errors.New("failed")
	})))
	v["finalizer.NewFinalizers.Finalize"] = errorOf(failing.Finalize(t.Context(), cm))
	return v
}

func webhookValues(t *testing.T) valuesByFunc {
	hook := admission.WithDefaulter(scheme.Scheme, numbers{})
	spoke := conversion.NewSpokeConverter(&gaugeV2{},
		func(context.Context, *gaugeV1, *gaugeV2) error { return nil },
		func(context.Context, *gaugeV2, *gaugeV1) error { return nil })

	v := valuesByFunc{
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

	var err error
	v["conversion.NewHubSpokeConverter"], err = conversion.NewHubSpokeConverter(&gaugeV1{}, spoke)(gaugeScheme())
	must(t, err)
	return v
}
