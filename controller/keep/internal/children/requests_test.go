// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/internal/reads"
)

// These tests pin the requests that each operation costs, and check that it survives the failure of
// any one of them. The order of the requests is not a promise to users. The verbs are:
//
//	get, list            a read from the cache; the last list of an Apply looks for what to prune
//	live get, live list  a read from the API server
//	apply                a server-side apply
//	skippable apply      an apply that the client may leave out if nothing would change
//	status               a patch of the status
//	VERB (optional)      a request whose failure the call need not report

// callUnderTest is an operation that can be repeated.
type callUnderTest func() error

// checkRequests checks that the call which prepare returns sends the comma-separated verbs in want.
// It then fails each request in turn: the call must report that, and must succeed when repeated.
func checkRequests(t *testing.T, name, want string, prepare func(*fixture) callUnderTest) {
	setUp := func(t *testing.T) (*fixture, callUnderTest) {
		f := newFixture(t)
		f.ctx = reads.WithWatcher(f.ctx, ownsAllKinds{})
		f.knowsScopes = true
		call := prepare(f)
		f.sentVerbs = nil
		return f, call
	}

	t.Run(name+"/no request fails", func(t *testing.T) {
		f, call := setUp(t)

		expect.ErrorIs(t, "call", call(), nil)

		wantVerbs := strings.Split(strings.ReplaceAll(want, " (optional)", ""), ", ")
		expect.Equal(t, "requests", f.sentVerbs, wantVerbs)
	})
	for i, verb := range strings.Split(want, ", ") {
		t.Run(fmt.Sprintf("%s/request %d fails", name, i+1), func(t *testing.T) {
			f, call := setUp(t)
			f.failAt = i + 1

			err := call()

			if !strings.HasSuffix(verb, " (optional)") {
				wantUnavailable(t, err)
			}
			must(t, call())
		})
	}
}

// applyCallFor returns a call that applies a fresh copy of child. It removes all other kinds from
// the set, so that pruning needs only one list.
func (f *fixture) applyCallFor(child client.Object, rules ...keep.Rule) callUnderTest {
	kind, _, _ := strings.Cut(f.kindAndName(child), " ")
	isOtherKind := func(list client.ObjectList) bool { return f.kindAndName(list) != kind }
	f.set.Kinds = slices.DeleteFunc(f.set.Kinds, isOtherKind)
	return func() error { return f.apply(clone(keep.With(child, rules...))) }
}

// A new child costs one write. Only Replace with claim templates looks for PVCs to grow first.
func TestRequestsForANewChild(t *testing.T) {
	withoutPVCs := dbStatefulSet("1Gi")
	withoutPVCs.Spec.VolumeClaimTemplates = nil
	tests := map[string]struct {
		child client.Object
		rule  keep.Rule
	}{
		"ConfigMap, Once":                   {child: configMap("home"), rule: keep.Once},
		"StatefulSet, no rule":              {child: dbStatefulSet("1Gi")},
		"StatefulSet without PVCs, Replace": {child: withoutPVCs, rule: keep.Replace},
		"Service, Replace":                  {child: serviceNamed("db"), rule: keep.Replace},
	}
	for name, tc := range tests {
		checkRequests(t, name, "get, apply, list", func(f *fixture) callUnderTest {
			return f.applyCallFor(tc.child, tc.rule)
		})
	}

	// The PVC has no labels, so it is found only by its name, after the list by labels and data-db-0.
	want := "get, live list, live list, live list, live list, dry-run create, live list, patch, apply, list"
	checkRequests(t, "StatefulSet with a small PVC, Replace", want, func(f *fixture) callUnderTest {
		f.createAsUser(newPVC("default", "log-db-0", "1Gi"))
		return f.applyCallFor(dbStatefulSet("2Gi"), keep.Replace)
	})
}

// An unchanged child needs no request to the server, as long as the cache can be trusted.
func TestRequestsForAnUnchangedChild(t *testing.T) {
	initial := keep.Initial("data.text")
	tests := map[string]struct {
		rule           keep.Rule
		hasNoTransform bool // the cache confirms that it strips no fields
		want           string
	}{
		"no rule":            {want: "get, skippable apply, list"},
		"Retain":             {rule: keep.Retain, want: "get (optional), get, skippable apply, list"},
		"Once":               {rule: keep.Once, hasNoTransform: true, want: "get, list"},
		"Once, transform":    {rule: keep.Once, want: "get, live get, list"},
		"Initial":            {rule: initial, hasNoTransform: true, want: "get, skippable apply, list"},
		"Initial, transform": {rule: initial, want: "get, live get, apply, list"},
	}
	for name, tc := range tests {
		checkRequests(t, name, tc.want, func(f *fixture) callUnderTest {
			f.hasNoTransform = tc.hasNoTransform
			f.mustApply(keep.With(configMap("home"), tc.rule))
			return f.applyCallFor(configMap("home"), tc.rule)
		})
	}

	checkRequests(t, "not watched", "get, apply, list", func(f *fixture) callUnderTest {
		f.ctx = f.t.Context() // has no watcher
		f.mustApply(serviceNamed("db"))
		return f.applyCallFor(serviceNamed("db"))
	})

	want := "get, apply, live get, apply, get, list"
	checkRequests(t, "the cache catches up only after the apply", want, func(f *fixture) callUnderTest {
		f.mustApply(configMap("home"))
		f.freezeEmptyCache()
		f.mutateResponse = func(client.Object) { f.cache = f.Client }
		return f.applyCallFor(configMap("home"))
	})
}

// An existing object that keep has not applied before needs patches to become a child.
func TestRequestsOfATakeOver(t *testing.T) {
	want := "get, live get, patch, apply, patch, apply, list"
	checkRequests(t, "a policy denies patches until the first apply", want, func(f *fixture) callUnderTest {
		f.createLegacyChild(configMapWithText("home", "forbidden"))
		f.failRequest("patch ConfigMap home", errDenied)
		f.mutateResponse = func(client.Object) { f.stopFailing() }
		return f.applyCallFor(configMap("home"))
	})

	want = "get, live get, live get, patch, patch, list"
	checkRequests(t, "a Job is adopted with Once", want, func(f *fixture) callUnderTest {
		f.createAsUser(&batchv1.Job{ObjectMeta: named("migrate")})
		return f.applyCallFor(&batchv1.Job{ObjectMeta: named("migrate")}, keep.Adopt, keep.Once)
	})

	want = "live get, patch, patch, list"
	checkRequests(t, "retained by Delete", want, func(f *fixture) callUnderTest {
		f.set = configMapSet
		f.createLegacyChild(configMapWithText("home", "old"))
		return func() error { return f.deleteChildren(configMap("other"), retained(configMap("home"))) }
	})
}

// rejectedApply is how a call begins if the server rejects the apply of an existing child.
const rejectedApply = "get, skippable apply, live get (optional), "

// wantLoggedAtTheEnd checks the log after the call under test has run.
func (f *fixture) wantLoggedAtTheEnd(want string) { f.t.Cleanup(func() { f.wantLogged(want) }) }

func TestRequestsOfAReplacement(t *testing.T) {
	const want = rejectedApply + "dry-run create, dry-run patch, delete, live get, apply, list"
	checkRequests(t, "a StatefulSet without PVCs", want, func(f *fixture) callUnderTest {
		f.createImmutableChild(&appsv1.StatefulSet{ObjectMeta: named("db")})
		changed := &appsv1.StatefulSet{ObjectMeta: named("db")}
		changed.Spec.MinReadySeconds = 1
		f.wantLoggedAtTheEnd(`replace it" "child"="StatefulSet default/db"`)
		return f.applyCallFor(changed, keep.Replace)
	})
}

func TestRequestsOfARepair(t *testing.T) {
	const want = rejectedApply + "live get, dry-run create (optional), patch, patch, apply, list"
	checkRequests(t, "conflicting probes", want, func(f *fixture) callUnderTest {
		f.createDBWithUsersTCPProbe()
		f.wantLoggedAtTheEnd("Repaired a child")
		return f.applyCallFor(dbWithGRPCProbe())
	})
}

// An empty spec costs further applies only if the server turns it into null.
func TestRequestsForAnEmptiedObject(t *testing.T) {
	createWithEmptySpec := func(f *fixture) callUnderTest {
		backup := fromJSONFields(f.t, `"apiVersion":"example.com/v1","kind":"Backup",
			"metadata":{"namespace":"default","name":"b"},"spec":{}`)
		f.set.Kinds = []client.ObjectList{emptyListFor(backup)}
		apply := f.applyCallFor(backup)
		must(f.t, apply())
		return apply
	}

	checkRequests(t, "stored", "get, skippable apply, list", createWithEmptySpec)

	checkRequests(t, "stored as null", "get, skippable apply, apply, list", func(f *fixture) callUnderTest {
		f.mutateResponse = func(obj client.Object) { obj.(*unstructured.Unstructured).Object["spec"] = nil }
		return createWithEmptySpec(f)
	})

	checkRequests(t, "rejected as null", rejectedApply+"apply, apply, list", func(f *fixture) callUnderTest {
		apply := createWithEmptySpec(f)
		// The server rejects each apply until one has removed the spec.
		f.onRequest("apply Backup b", func() error {
			if strings.Contains(f.lastBody["apply"], `"spec"`) {
				return invalidFieldsError(`must be of type object: "null"`, "spec")
			}
			f.stopFailing()
			return nil
		})
		return apply
	})
}

// Delete asks the server about orphaned children only if there are PVCs in other namespaces.
func TestRequestsOfDelete(t *testing.T) {
	checkRequests(t, "in one namespace", "list, delete, delete, list", func(f *fixture) callUnderTest {
		f.set = newSet("site", &corev1.PersistentVolumeClaimList{})
		f.set.KeepGoing = true
		f.mustApply(newPVC("default", "a", "1Gi"), newPVC("default", "b", "1Gi"))
		f.startDeletingSite()
		f.wantLoggedAtTheEnd(`desired" "child"="PersistentVolumeClaim default/b"`)
		return func() error { return f.deleteChildren() }
	})

	checkRequests(t, "no PVCs elsewhere", "list, list, delete, list", func(f *fixture) callUnderTest {
		f.set.Kinds = []client.ObjectList{&corev1.PersistentVolumeClaimList{}}
		f.mustApply(newPVC("default", "a", "1Gi"))
		f.startDeletingSite()
		return func() error { return f.deleteChildren() }
	})

	checkRequests(t, "orphaned PVCs", "list, live list, live list, list, list", func(f *fixture) callUnderTest {
		f.set.Kinds = []client.ObjectList{&corev1.PersistentVolumeClaimList{}, &corev1.ConfigMapList{}}
		f.mustApply(configMap("home"), teamPVC(), newPVC("team", "log", "1Gi"))
		f.startDeletingSite()
		f.patchAsUser(configMap("home"), removeOwners)
		return func() error { return f.deleteChildren() }
	})
}

// Retaining two PVCs also retains their Namespaces, which another set has just applied.
func TestRequestsForHoldersInAnotherSet(t *testing.T) {
	const (
		applyBothPVCs   = "get (optional), live get (optional), get (optional), live get (optional), live list, apply, live list, apply, list"
		retainNamespace = ", live list, get (optional), live get, patch"
		want            = applyBothPVCs + retainNamespace + retainNamespace
	)
	checkRequests(t, "two Namespaces", want, func(f *fixture) callUnderTest {
		f.useClusterScopedSite()
		f.ctx = asOneReconcile(f.ctx)
		f.set.Kinds = []client.ObjectList{&corev1.PersistentVolumeClaimList{}, &corev1.NamespaceList{}}
		f.mustApply(teamNamespace(), &corev1.Namespace{ObjectMeta: named("shop")})

		f.set.FieldOwner = "data"
		f.set.Kinds = []client.ObjectList{&corev1.PersistentVolumeClaimList{}}
		return func() error {
			return f.apply(keep.With(retained(teamPVC()), keep.Recreate), keep.With(retained(newPVC("shop", "data", "1Gi")), keep.Recreate))
		}
	})
}

// Status needs one write. If the work has written the object, it first reads the stored status.
func TestRequestsForTheStatus(t *testing.T) {
	save := func(f *fixture) error { return keep.SaveStatus(f.ctx, f, f.site) }
	changeAndSave := func(f *fixture) error {
		f.site.Status.Available++
		return save(f)
	}
	addFinalizer := func(f *fixture) error {
		return onlyError(keep.Finalizer(f.ctx, f, f.site, "example.com/a", doNothing))
	}
	ensureExisting := func(f *fixture) error {
		find := func() (*int, error) { return new(1), nil }
		external := keep.External[int]{Condition: "Created", CreateWait: time.Hour, Find: find, NoPlace: true, NoCluster: true}
		return onlyError(external.Ensure(f.ctx, f, f.site, doNothing))
	}
	tests := map[string]struct {
		work       func(*fixture) error
		staleCache bool
		want       string
	}{
		"no work":   {work: func(*fixture) error { return nil }, want: "status"},
		"Finalizer": {work: addFinalizer, want: "patch, get (optional), status"},
		"SaveStatus without a change": {
			work: save,
			want: "get (optional), status, get (optional), status",
		},
		"SaveStatus": {
			work: changeAndSave,
			want: "get (optional), dry-run status, status, get (optional), status",
		},
		"SaveStatus with a stale cache": {
			work: changeAndSave, staleCache: true,
			want: "get (optional), live get, dry-run status, status, get (optional), live get, status",
		},
		"Ensure with a stale cache": {
			work: ensureExisting, staleCache: true,
			want: "get (optional), live get, status, get (optional), live get, status",
		},
	}
	for name, tc := range tests {
		checkRequests(t, name, tc.want, func(f *fixture) callUnderTest {
			if tc.staleCache {
				f.freezeCacheWith(f.site)
				f.patchAsUser(f.site, setOtherFinalizer)
			}
			work := func(context.Context) error { return tc.work(f) }
			return func() error { return f.runInStatus(work) }
		})
	}
}

// FinalizerUsing only reads the cache, until the Site uses another object or is deleted.
func TestRequestsForAUsedObject(t *testing.T) {
	tests := map[string]struct {
		next     string // the ConfigMap that the Site uses after "a"
		deleting bool
		want     string
	}{
		"same object":              {next: "a", want: "get"},
		"other object":             {next: "b", want: "get, live get, patch, live get, patch"},
		"deletion, same object":    {next: "a", deleting: true, want: "live get, patch, patch, patch"},
		"deletion, other object":   {next: "b", deleting: true, want: "live get, live get, patch, patch, patch"},
		"deletion, missing object": {next: "typo", deleting: true, want: "live get, list, live get, patch, patch, patch"},
	}
	for name, tc := range tests {
		checkRequests(t, name, tc.want, func(f *fixture) callUnderTest {
			use := func(name string) error {
				done, err := keep.FinalizerUsing(f.ctx, f, f.site, siteFinalizer, configMap(name), doNothing)
				wantDone := err != nil || f.site.DeletionTimestamp != nil
				expect.Equal(f.t, fmt.Sprintf("done with the error %v", err), done, wantDone)
				return err
			}
			f.createAsUser(configMap("a"))
			f.createAsUser(configMap("b"))
			must(f.t, use("a"))
			if tc.deleting {
				f.startDeletingSite()
			}
			return func() error { return use(tc.next) }
		})
	}
}
