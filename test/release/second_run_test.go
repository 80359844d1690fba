// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// The lines that the first "make test" must tell the user to add.
const (
	wantImports = `	batchv1 "k8s.io/api/batch/v1"
	networkingv1 "k8s.io/api/networking/v1"
`
	wantSchemes = `	utilruntime.Must(batchv1.AddToScheme(scheme))
	utilruntime.Must(networkingv1.AddToScheme(scheme))
`
	wantInTest = `	TestRestoreController: batchv1.AddToScheme, with the import batchv1 "k8s.io/api/batch/v1"
`
	wantMarkers = `	// +kubebuilder:rbac:groups="",resources=configmaps,verbs=get;list;watch;create;patch;delete
	// +kubebuilder:rbac:groups="",resources=secrets,verbs=get;list;watch
	// +kubebuilder:rbac:groups="",resources=services,verbs=get;list;watch;create;patch;delete
	// +kubebuilder:rbac:groups=apps,resources=deployments,verbs=get;list;watch;create;patch;delete
	// +kubebuilder:rbac:groups=batch,resources=jobs,verbs=get;list;watch;create;patch;delete
	// +kubebuilder:rbac:groups=events.k8s.io,resources=events,verbs=create;patch
	// +kubebuilder:rbac:groups=networking.k8s.io,resources=ingresses,verbs=get;list;watch;create;update
	// +kubebuilder:rbac:groups=storage.example.com,resources=backups,verbs=get;list;watch
	// +kubebuilder:rbac:groups=storage.example.com,resources=backups/finalizers,verbs=update
	// +kubebuilder:rbac:groups=storage.example.com,resources=backups/status,verbs=patch
	// +kubebuilder:rbac:groups=storage.example.com,resources=restores,verbs=get;list;watch
	// +kubebuilder:rbac:groups=storage.example.com,resources=restores/finalizers,verbs=update
	// +kubebuilder:rbac:groups=storage.example.com,resources=restores/status,verbs=patch
	// +kubebuilder:rbac:groups=storage.example.com,resources=routes,verbs=get;list;watch
	// +kubebuilder:rbac:groups=storage.example.com,resources=routes/finalizers,verbs=update
	// +kubebuilder:rbac:groups=storage.example.com,resources=routes/status,verbs=patch
`
)

// If a project lacks RBAC markers and scheme registrations, one run of "make test" must list all of
// them, so that the second run passes after the user has pasted the list.
func TestSecondRunPasses(t *testing.T) {
	if testing.Short() {
		t.Skip("building a project and testing it twice takes a minute")
	}
	t.Parallel()
	dir := newProjectWithoutMarkers(t)

	output, err := makeTest(t, dir)

	t.Log(output)
	if err == nil {
		t.Fatal("the first run passed, want a failure")
	}
	if strings.Contains(output, `"level"`) {
		t.Fatal("the first run printed the operator's log, want only the advice")
	}
	if got := strings.Count(output, "RBAC permissions or scheme registrations are missing"); got != 4 {
		t.Fatalf("%d tests failed for missing permissions or registrations, want 4", got)
	}
	imports := adviceUnder(t, output, "Add to the imports")
	schemes := adviceUnder(t, output, "Add to the scheme")
	inTest := adviceUnder(t, output, "The scheme of a test")
	markers := adviceUnder(t, output, "Add these markers")
	equal(t, "imports", imports, wantImports)
	equal(t, "schemes of the operator", schemes, wantSchemes)
	equal(t, "schemes of tests", inTest, wantInTest)
	equal(t, "markers", markers, wantMarkers)

	// Paste the advice into the project.
	mainFile := filepath.Join(dir, "cmd/main.go")
	insertBefore(t, mainFile, "\t// +kubebuilder:scaffold:imports", imports)
	insertBefore(t, mainFile, "\t// +kubebuilder:scaffold:scheme", schemes)
	insertBefore(t, controllerFile(dir, "route"), "// RouteReconciler ", markers+"\n")
	addToScheme := strings.Fields(inTest)[1] // "batchv1.AddToScheme,"
	insertAfter(t, filepath.Join(dir, restoreTestFile), "start(t, ", addToScheme)

	if second, err := makeTest(t, dir); err != nil {
		t.Errorf("the second run: %v\n%s", err, second)
	}
}

// adviceUnder returns the indented lines below a heading, which must occur once in the output. The
// heading may continue on a second line.
func adviceUnder(t *testing.T, output, heading string) string {
	t.Helper()
	section := regexp.MustCompile(regexp.QuoteMeta(heading) + `.*\n(?:\w.*\n)?((?:\t.*\n)+)`)
	found := section.FindAllStringSubmatch(output, -1)
	if len(found) != 1 {
		t.Fatalf("%q is printed %d times", heading, len(found))
	}
	return found[0][1]
}

const restoreTestFile = "test/e2e/restore_controller_test.go"

func controllerFile(dir, kind string) string {
	return filepath.Join(dir, "internal/controller", kind+"_controller.go")
}

// newProjectWithoutMarkers returns the directory of a project whose three controllers have no RBAC
// markers, and which uses kinds that are not in its scheme.
func newProjectWithoutMarkers(t *testing.T) string {
	dir := newProject(t, "backup", "--module example.com/backup --group storage.example.com --kind Backup --webhooks")
	shell(t, dir, "../wherry add kind Restore; ../wherry add kind Route")

	// The Restore controller watches Jobs, so it needs that kind at startup. It also records events.
	restore := controllerFile(dir, "restore")
	addImports(t, restore, `batchv1 "k8s.io/api/batch/v1"`, `corev1 "k8s.io/api/core/v1"`)
	insertAfter(t, restore, "client.Client\n", "event func(*v1alpha1.Restore)\n")
	replaceIn(t, restore,
		"return ctrl.NewControllerManagedBy(mgr)", `events := mgr.GetEventRecorder("restore")
			r.event = func(obj *v1alpha1.Restore) { events.Eventf(obj, nil, "Normal", "Started", "Restore", "started") }
			return ctrl.NewControllerManagedBy(mgr).Owns(&batchv1.Job{})`,
		"var desired []client.Object", `r.event(obj)
			job := &batchv1.Job{ObjectMeta: ctrl.ObjectMeta{Namespace: obj.Namespace, Name: obj.Name}}
			job.Spec.Template.Spec = corev1.PodSpec{RestartPolicy: "Never", Containers: []corev1.Container{{Name: "a", Image: "a"}}}
			desired := []client.Object{&corev1.ConfigMap{ObjectMeta: job.ObjectMeta}, job}`,
		"[]client.ObjectList{}", "[]client.ObjectList{&corev1.ConfigMapList{}, &batchv1.JobList{}}",
	)

	// The Route controller needs Ingresses only during a reconcile.
	route := controllerFile(dir, "route")
	addImports(t, route, `networkingv1 "k8s.io/api/networking/v1"`)
	insertAfter(t, route, "var desired []client.Object", `
			ingress := &networkingv1.Ingress{ObjectMeta: ctrl.ObjectMeta{Namespace: obj.Namespace, Name: obj.Name}}
			if _, err := ctrl.CreateOrUpdate(ctx, r.Client, ingress, func() error {
				ingress.Spec.Rules = []networkingv1.IngressRule{{Host: "example.com"}}
				return nil
			}); err != nil {
				return ctrl.Result{}, err
			}`)

	// One test reads a Job without having that kind in its own scheme.
	restoreTest := filepath.Join(dir, restoreTestFile)
	insertAfter(t, restoreTest, `"testing"`, `; batchv1 "k8s.io/api/batch/v1"`)
	insertAfter(t, restoreTest, `"Ready")`,
		`; must(t, operator.Get(t.Context(), client.ObjectKeyFromObject(obj), &batchv1.Job{}))`)

	rbacMarker := regexp.MustCompile(`// \+kubebuilder:rbac.*\n`)
	for _, file := range []string{controllerFile(dir, "backup"), restore, route} {
		write(t, file, rbacMarker.ReplaceAllString(read(t, file), ""))
	}
	return dir
}
