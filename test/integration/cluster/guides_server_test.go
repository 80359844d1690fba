// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cluster_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	autoscalingv1 "k8s.io/api/autoscaling/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/test/internal/guides"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// The operator combines the scale subresource, a Job before the Deployment, spec.suspend and an
// optional ServiceMonitor. Each step begins where the one before it has ended.
func TestGuideServer(t *testing.T) {
	f := newSiteFixture(t)
	f.merge(f.site, `{"spec":{"image":"blog:1"}}`)
	f.holdJobs()
	neighbour := &batchv1.Job{ObjectMeta: f.named("blog-migrate-of-others"), Spec: batchv1.JobSpec{Template: template("others", nil)}}
	neighbour.Spec.Template.Spec.RestartPolicy = corev1.RestartPolicyNever
	create(t, neighbour) // it runs until the test ends
	f.startServer()

	f.waitFor("Reconciling", "ChildNotReady: Job blog-migrate-")
	f.endJob("blog:1")
	f.scaleTo(3)
	f.waitFor("Ready", "Reconciled")
	f.awaitPods(3, "blog:1")

	scaleAndRepairDuringAMigration(f)
	changeTheImageDuringAMigration(f)
	suspendAndResume(f)
	installTheMonitorsCRD(f)

	f.expect(f.exists(neighbour) && neighbour.DeletionTimestamp == nil, "the neighbour's Job is left alone")
}

func scaleAndRepairDuringAMigration(f *siteFixture) {
	f.merge(f.site, `{"spec":{"image":"blog:2"}}`)
	f.waitFor("Reconciling", "ChildNotReady: Job blog-migrate-")
	f.awaitPods(3, "blog:1")

	for _, replicas := range []int32{0, 5} {
		f.scaleTo(replicas)
		f.awaitPods(replicas, "blog:1")
	}
	f.expectServiceReturns()
}

func changeTheImageDuringAMigration(f *siteFixture) {
	f.merge(f.site, `{"spec":{"image":"blog:typo"}}`)
	f.waitFor("Reconciling", "OtherJob: Job "+f.jobOf("blog:2").Name)
	f.expectJobs("blog:1", "blog:2")
	f.scaleTo(2)
	f.awaitPods(2, "blog:1")
	f.expectServiceReturns()

	f.endJob("blog:2")
	stuck := f.jobOf("blog:typo")
	f.merge(f.site, `{"spec":{"image":"blog:3"}}`)
	f.waitFor("Reconciling", "OtherJob: Job "+stuck.Name+" must end first: delete it if it is stuck")
	harness.Must(f, f.live.Delete(f.Context(), stuck, client.PropagationPolicy(metav1.DeletePropagationBackground)))

	f.merge(f.jobOf("blog:3"), `{"spec":{"activeDeadlineSeconds":1}}`)
	f.waitFor("Stalled", "ChildFailed")
	f.awaitPods(2, "blog:1")

	f.merge(f.site, `{"spec":{"image":"blog:4"}}`) // a failed Job holds back no other
	f.endJob("blog:4")
	f.waitFor("Ready", "Reconciled")
	f.awaitPods(2, "blog:4")
	f.expectJobs("blog:4")
}

func suspendAndResume(f *siteFixture) {
	f.merge(f.site, `{"spec":{"suspend":true,"image":"blog:5","replicas":4}}`)
	f.waitFor("Reconciling", "Suspended")
	f.expect(f.site.Status.ObservedGeneration == f.site.Generation, "the status describes the suspended spec")

	f.merge(&appsv1.Deployment{ObjectMeta: f.named("blog")}, `{"spec":{"replicas":1}}`)
	f.awaitPods(1, "blog:4")
	f.expectJobs("blog:4")

	f.merge(f.site, `{"spec":{"suspend":false}}`)
	f.endJob("blog:5")
	f.waitFor("Ready", "Reconciled")
	f.awaitPods(4, "blog:5")
}

func installTheMonitorsCRD(f *siteFixture) {
	crd := objectFrom(f.T, `{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition,
		metadata: {name: servicemonitors.monitoring.coreos.com},
		spec: {group: monitoring.coreos.com, scope: Namespaced, names: {kind: ServiceMonitor, plural: servicemonitors}, versions: [
			{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]}}`)
	create(f.T, crd)

	monitor := objectFrom(f.T, `{apiVersion: monitoring.coreos.com/v1, kind: ServiceMonitor}`)
	eventually(f, "the ServiceMonitor appears", func() error { return c.Get(f.Context(), client.ObjectKeyFromObject(f.site), monitor) })
	f.expect(metav1.IsControlledBy(monitor, f.site), "the ServiceMonitor is a child")
	service := &corev1.Service{ObjectMeta: f.named("blog")}
	f.expect(f.exists(service) && service.Labels["site"] == "blog" && service.Spec.Ports[0].Name == "http", "it finds the Service")

	f.delete(crd)
	f.waitUntilGone(crd)
	f.scaleTo(1)
	f.waitFor("Ready", "Reconciled")
}

func TestGuideServerLeavesAForeignDeploymentAlone(t *testing.T) {
	f := newSiteFixture(t)
	foreign := deployment(f.site.Namespace, "blog", 2)
	create(t, foreign)
	available(t, foreign)

	f.startServer()

	f.waitFor("Stalled", "NameTaken")
	f.expect(f.exists(foreign) && foreign.Generation == 1, "the Deployment is not scaled")
	f.expect(f.site.Status.Replicas == 0, "its pods are not counted")
}

// SyncInStages has the Service in a set of its own, and the page's first reconciler has not.
func TestGuideStagesTakeOverTheService(t *testing.T) {
	f := newSiteFixture(t)
	service := &corev1.Service{ObjectMeta: f.named("blog"), Spec: corev1.ServiceSpec{Ports: []corev1.ServicePort{{Port: 80}}}}
	earlier := keep.Children{FieldOwner: "site-operator", Kinds: []client.ObjectList{&corev1.ServiceList{}}}
	harness.Must(t, earlier.Apply(t.Context(), f.live, f.site, service))
	uid := service.UID

	f.startServer()

	f.waitFor("Ready", "Reconciled")
	f.expect(f.exists(service) && service.UID == uid, "the Service is the same")
}

// The simulated cluster runs no autoscaler, so the test writes what one would.
func TestGuideAutoscaledDeploymentStartsAgain(t *testing.T) {
	f := newSiteFixture(t)
	children := keep.Children{FieldOwner: "site-operator", Kinds: []client.ObjectList{&appsv1.DeploymentList{}}}
	apply := func(step string, replicas, want int32) {
		server := deployment(f.site.Namespace, "blog", replicas)
		child, err := guides.Autoscaled(t.Context(), f.live, server)
		harness.Must(t, err)
		harness.Must(t, children.Apply(t.Context(), f.live, f.site, child))
		if got := *server.Spec.Replicas; got != want {
			t.Fatalf("%s: got %d replicas, want %d", step, got, want)
		}
		available(t, server)
	}
	autoscale := func(replicas int32) {
		f.patchScale("/apis/apps/v1/namespaces/"+f.site.Namespace+"/deployments/blog/scale", replicas)
		available(t, deployment(f.site.Namespace, "blog", replicas))
	}

	apply("created", 2, 2)
	autoscale(7)
	apply("scaled by the autoscaler", 2, 7)
	apply("stopped", 0, 0)
	apply("started again", 2, 2)
	autoscale(5)
	apply("scaled by the autoscaler again", 2, 5)
}

func (f *siteFixture) startServer() {
	f.grant(f.site.Namespace, "children.go", "stages.go", "server.go")
	f.operate(f.restrictedOptions(f.site.Namespace), (*guides.SiteReconciler).SyncServer)
}

// holdJobs makes the pods of the namespace's Jobs run until endJob is called.
func (f *siteFixture) holdJobs() {
	inNamespace := strings.NewReplacer("NS", f.site.Namespace).Replace
	policy := objectFrom(f.T, inNamespace(`{apiVersion: admissionregistration.k8s.io/v1, kind: MutatingAdmissionPolicy, metadata: {name: NS},
		spec: {reinvocationPolicy: Never,
			matchConstraints: {namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: NS}},
				objectSelector: {matchExpressions: [{key: job-name, operator: Exists}]},
				resourceRules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [pods]}]},
			mutations: [{patchType: ApplyConfiguration, applyConfiguration: {
				expression: "Object{metadata: Object.metadata{annotations: {'wherry.dev/simulate': 'complete:1h'}}}"}}]}}`))
	binding := objectFrom(f.T, inNamespace(`{apiVersion: admissionregistration.k8s.io/v1, kind: MutatingAdmissionPolicyBinding,
		metadata: {name: NS}, spec: {policyName: NS}}`))
	create(f.T, policy, binding)

	eventually(f, "the policy is in force", func() error {
		probe := &corev1.Pod{ObjectMeta: f.named("probe"), Spec: template("probe", nil).Spec}
		probe.Labels = map[string]string{"job-name": "probe"}
		if err := c.Create(f.Context(), probe, client.DryRunAll); err != nil || probe.Annotations[simulate] == "" {
			return fmt.Errorf("the annotations are %v, and the error is %v", probe.Annotations, err)
		}
		return nil
	})
}

// jobs returns the Site's Jobs by their images.
func (f *siteFixture) jobs() map[string]*batchv1.Job {
	var list batchv1.JobList
	harness.Must(f, f.live.List(f.Context(), &list, client.InNamespace(f.site.Namespace)))
	jobs := map[string]*batchv1.Job{}
	for _, job := range list.Items {
		if metav1.IsControlledBy(&job, f.site) {
			jobs[job.Spec.Template.Spec.Containers[0].Image] = &job
		}
	}
	return jobs
}

func (f *siteFixture) expectJobs(want ...string) {
	f.Helper()
	if got := slices.Sorted(maps.Keys(f.jobs())); !slices.Equal(got, want) {
		f.Fatalf("there are Jobs for %v, want %v", got, want)
	}
}

func (f *siteFixture) jobOf(image string) *batchv1.Job {
	f.Helper()
	harness.Within(f, harness.Timeout, "a Job runs "+image, func() bool { return f.jobs()[image] != nil })
	return f.jobs()[image]
}

func (f *siteFixture) endJob(image string) {
	f.Helper()
	var pods corev1.PodList
	ofJob := client.MatchingLabels{"job-name": f.jobOf(image).Name}
	harness.Within(f, harness.Timeout, "a pod runs "+image, func() bool {
		harness.Must(f, f.live.List(f.Context(), &pods, client.InNamespace(f.site.Namespace), ofJob))
		return len(pods.Items) > 0
	})
	f.merge(&pods.Items[0], `{"metadata":{"annotations":{"`+simulate+`":"complete"}}}`)
}

func (f *siteFixture) scalePath() string {
	return "/apis/web.example.com/v1alpha1/namespaces/" + f.site.Namespace + "/sites/blog/scale"
}

// scaleTo sends what kubectl scale sends.
func (f *siteFixture) scaleTo(replicas int32) {
	f.Helper()
	f.patchScale(f.scalePath(), replicas)
}

func (f *siteFixture) patchScale(path string, replicas int32) {
	f.Helper()
	request := kube.AutoscalingV1().RESTClient().Patch(types.MergePatchType).AbsPath(path)
	harness.Must(f, request.Body(fmt.Appendf(nil, `{"spec":{"replicas":%d}}`, replicas)).Do(f.Context()).Error())
}

// awaitPods waits until an autoscaler sees this many pods of an image, both in the Site's scale
// subresource and by the selector in it.
func (f *siteFixture) awaitPods(replicas int32, image string) {
	f.Helper()
	want := slices.Repeat([]string{image}, int(replicas))
	eventually(f, fmt.Sprintf("%d pods run %s", replicas, image), func() error {
		var scale autoscalingv1.Scale
		harness.Must(f, kube.AutoscalingV1().RESTClient().Get().AbsPath(f.scalePath()).Do(f.Context()).Into(&scale))
		pods, err := kube.CoreV1().Pods(f.site.Namespace).List(f.Context(), metav1.ListOptions{LabelSelector: scale.Status.Selector})
		harness.Must(f, err)

		var images []string
		for _, pod := range pods.Items {
			images = append(images, pod.Spec.Containers[0].Image)
		}
		if scale.Status.Replicas != replicas || !slices.Equal(images, want) {
			return fmt.Errorf("the scale is %+v, and its pods run %v", scale.Status, images)
		}
		return nil
	})
}

func (f *siteFixture) expectServiceReturns() {
	f.Helper()
	service := &corev1.Service{ObjectMeta: f.named("blog")}
	f.delete(service)
	harness.Within(f, harness.Timeout, "the Service is back", func() bool { return f.exists(service) })
}
