// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"
)

// growth is what a user adds to a project with the kinds Backup, Restore and Route, as edits of its files. Jobs are needed at the
// start, and Ingresses only in a reconcile. One test reads a Job without having it in its scheme.
var growth = map[string][]string{
	"internal/controller/restore_controller.go": {
		`"context"`, `"context"; batchv1 "k8s.io/api/batch/v1"; corev1 "k8s.io/api/core/v1"`,
		"client.Client\n", "client.Client\nevent func(*v1alpha1.Restore)\n",
		"return ctrl.NewControllerManagedBy(mgr)", `events := mgr.GetEventRecorder("restore")
			r.event = func(obj *v1alpha1.Restore) { events.Eventf(obj, nil, "Normal", "Started", "Restore", "started") }
			return ctrl.NewControllerManagedBy(mgr).Owns(&batchv1.Job{})`,
		"var desired []client.Object", `r.event(obj)
			job := &batchv1.Job{ObjectMeta: ctrl.ObjectMeta{Namespace: obj.Namespace, Name: obj.Name}}
			job.Spec.Template.Spec = corev1.PodSpec{RestartPolicy: "Never", Containers: []corev1.Container{{Name: "a", Image: "a"}}}
			desired := []client.Object{&corev1.ConfigMap{ObjectMeta: job.ObjectMeta}, job}`,
		"[]client.ObjectList{}", "[]client.ObjectList{&corev1.ConfigMapList{}, &batchv1.JobList{}}",
	},
	"internal/controller/route_controller.go": {
		`"context"`, `"context"; networkingv1 "k8s.io/api/networking/v1"`,
		"var desired []client.Object", `var desired []client.Object
			ingress := &networkingv1.Ingress{ObjectMeta: ctrl.ObjectMeta{Namespace: obj.Namespace, Name: obj.Name}}
			if _, err := ctrl.CreateOrUpdate(ctx, r.Client, ingress, func() error {
				ingress.Spec.Rules = []networkingv1.IngressRule{{Host: "example.com"}}
				return nil
			}); err != nil {
				return ctrl.Result{}, err
			}`,
	},
	"test/e2e/restore_controller_test.go": {
		`"testing"`, `"testing"; batchv1 "k8s.io/api/batch/v1"`,
		`"Ready")`, `"Ready"); must(t, operator.Get(t.Context(), client.ObjectKeyFromObject(obj), &batchv1.Job{}))`,
	},
}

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

// TestSecondRunPasses grows a project without markers and schemes, and pastes what one make test prints.
func TestSecondRunPasses(t *testing.T) {
	if testing.Short() {
		t.Skip("building a project and testing it twice takes a minute")
	}
	t.Parallel()
	dir := grownProject(t)
	first, err := makeTest(t, dir)
	t.Log(first)
	if err == nil || strings.Contains(first, `"level"`) || strings.Count(first, "RBAC permissions or scheme registrations are missing") != 4 {
		t.Fatalf("the first run ends with %v, want four tests that fail for the list, and no log", err)
	}
	lines := func(heading string) string {
		found := regexp.MustCompile(regexp.QuoteMeta(heading)+`.*\n(?:\w.*\n)?((?:\t.*\n)+)`).FindAllStringSubmatch(first, -1)
		if len(found) != 1 {
			t.Fatalf("%q is printed %d times", heading, len(found))
		}
		return found[0][1]
	}
	imports, schemes, inTest, markers := lines("Add to the imports"), lines("Add to the scheme"), lines("The scheme of a test"), lines("Add these markers")
	if got, want := imports+schemes+inTest+markers, wantImports+wantSchemes+wantInTest+wantMarkers; got != want {
		t.Errorf("got:\n%swant:\n%s", got, want)
	}

	const importsEnd, schemesEnd = "\t// +kubebuilder:scaffold:imports", "\t// +kubebuilder:scaffold:scheme"
	replaceIn(t, filepath.Join(dir, "cmd/main.go"), importsEnd, imports+importsEnd, schemesEnd, schemes+schemesEnd)
	replaceIn(t, filepath.Join(dir, "internal/controller/route_controller.go"), "// RouteReconciler ", markers+"\n// RouteReconciler ")
	replaceIn(t, filepath.Join(dir, "test/e2e/restore_controller_test.go"), "start(t, ", "start(t, "+strings.Fields(inTest)[1])
	if second, err := makeTest(t, dir); err != nil {
		t.Errorf("the second run: %v\n%s", err, second)
	}
}

// grownProject returns the folder of a project with growth, whose controllers have no markers.
func grownProject(t *testing.T) string {
	repo, err := top(t.Context())
	must(t, err)
	home := t.TempDir()
	dir := filepath.Join(home, "backup")
	shell(t, home, "go -C '"+repo+`/cmd/wherry' build -o "$PWD/wherry" .
		./wherry new backup --module example.com/backup --group storage.example.com --kind Backup
		cd backup
		../wherry add kind Restore
		../wherry add kind Route`)
	for name, edits := range growth {
		replaceIn(t, filepath.Join(dir, name), edits...)
	}
	for _, kind := range []string{"backup", "restore", "route"} {
		name := filepath.Join(dir, "internal/controller", kind+"_controller.go")
		write(t, name, regexp.MustCompile(`// \+kubebuilder:rbac.*\n`).ReplaceAllString(read(t, name), ""))
	}
	return dir
}

// replaceIn edits a file. Each text in pairs is followed by its replacement.
func replaceIn(t *testing.T, name string, pairs ...string) {
	t.Helper()
	text := read(t, name)
	for ; len(pairs) > 0; pairs = pairs[2:] {
		if !strings.Contains(text, pairs[0]) {
			t.Fatalf("%s lacks %q", name, pairs[0])
		}
		text = strings.Replace(text, pairs[0], pairs[1], 1)
	}
	write(t, name, text)
}

// makeTest leaves out TestFaults, which is slow and uses neither the role nor the operator's scheme.
func makeTest(t *testing.T, dir string) (string, error) {
	ctx, cancel := context.WithTimeout(t.Context(), commandTimeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, "make", "test")
	cmd.Dir, cmd.WaitDelay = dir, 10*time.Second
	cmd.Env = append(os.Environ(), "MAKEFLAGS=", "GOFLAGS="+goEnv(t, "GOFLAGS")+" -skip=TestFaults")
	out, err := cmd.CombinedOutput()
	return string(out), err
}
