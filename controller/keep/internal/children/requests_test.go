// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package children_test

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
	"github.com/wherry-dev/wherry/controller/keep/internal/keeptest"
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
func checkRequests(t *testing.T, name, want string, prepare func(*keeptest.Fixture) callUnderTest) {
	setUp := func(t *testing.T) (*keeptest.Fixture, callUnderTest) {
		f := keeptest.NewFixture(t)
		f.Context = reads.WithWatcher(f.Context, keeptest.OwnsAllKinds{})
		f.KnowsScopes = true
		call := prepare(f)
		f.SentVerbs = nil
		return f, call
	}

	t.Run(name+"/no request fails", func(t *testing.T) {
		f, call := setUp(t)

		expect.ErrorIs(t, "call", call(), nil)

		wantVerbs := strings.Split(strings.ReplaceAll(want, " (optional)", ""), ", ")
		expect.Equal(t, "requests", f.SentVerbs, wantVerbs)
	})
	for i, verb := range strings.Split(want, ", ") {
		t.Run(fmt.Sprintf("%s/request %d fails", name, i+1), func(t *testing.T) {
			f, call := setUp(t)
			f.FailAt = i + 1

			err := call()

			if !strings.HasSuffix(verb, " (optional)") {
				keeptest.WantUnavailable(t, err)
			}
			keeptest.Must(t, call())
		})
	}
}

// applyCallFor returns a call that applies a fresh copy of child. It removes all other kinds from
// the set, so that pruning needs only one list.
func applyCallFor(f *keeptest.Fixture, child client.Object, rules ...keep.Rule) callUnderTest {
	kind, _, _ := strings.Cut(f.KindAndName(child), " ")
	isOtherKind := func(list client.ObjectList) bool { return f.KindAndName(list) != kind }
	f.Set.Kinds = slices.DeleteFunc(f.Set.Kinds, isOtherKind)
	return func() error { return f.ApplyChildren(keeptest.Clone(keep.With(child, rules...))) }
}

// A new child costs one write. Only Replace with claim templates looks for PVCs to grow first.
func TestRequestsForANewChild(t *testing.T) {
	withoutPVCs := keeptest.DbStatefulSet("1Gi")
	withoutPVCs.Spec.VolumeClaimTemplates = nil
	tests := map[string]struct {
		child client.Object
		rule  keep.Rule
	}{
		"ConfigMap, Once":                   {child: keeptest.ConfigMap("home"), rule: keep.Once},
		"StatefulSet, no rule":              {child: keeptest.DbStatefulSet("1Gi")},
		"StatefulSet without PVCs, Replace": {child: withoutPVCs, rule: keep.Replace},
		"Service, Replace":                  {child: keeptest.ServiceNamed("db"), rule: keep.Replace},
	}
	for name, tc := range tests {
		checkRequests(t, name, "get, apply, list", func(f *keeptest.Fixture) callUnderTest {
			return applyCallFor(f, tc.child, tc.rule)
		})
	}

	// The PVC has no labels, so it is found only by its name, after the list by labels. Each of the four
	// claims is looked up once.
	want := "get, live list, live list, live list, live list, live list, dry-run create, live list, patch, apply, list"
	checkRequests(t, "StatefulSet with a small PVC, Replace", want, func(f *keeptest.Fixture) callUnderTest {
		f.CreateAsUser(keeptest.NewPVC("default", "log-db-0", "1Gi"))
		return applyCallFor(f, keeptest.DbStatefulSet("2Gi"), keep.Replace)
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
		checkRequests(t, name, tc.want, func(f *keeptest.Fixture) callUnderTest {
			f.HasNoTransform = tc.hasNoTransform
			f.MustApply(keep.With(keeptest.ConfigMap("home"), tc.rule))
			return applyCallFor(f, keeptest.ConfigMap("home"), tc.rule)
		})
	}

	checkRequests(t, "not watched", "get, apply, list", func(f *keeptest.Fixture) callUnderTest {
		f.Context = f.T.Context() // has no watcher
		f.MustApply(keeptest.ServiceNamed("db"))
		return applyCallFor(f, keeptest.ServiceNamed("db"))
	})

	want := "get, apply, live get, apply, get, list"
	checkRequests(t, "the cache catches up only after the apply", want, func(f *keeptest.Fixture) callUnderTest {
		f.MustApply(keeptest.ConfigMap("home"))
		f.FreezeEmptyCache()
		f.MutateResponse = func(client.Object) { f.Cache = f.Client }
		return applyCallFor(f, keeptest.ConfigMap("home"))
	})
}

// An existing object that keep has not applied before needs patches to become a child.
func TestRequestsOfATakeOver(t *testing.T) {
	want := "get, live get, patch, apply, patch, apply, list"
	checkRequests(t, "a policy denies patches until the first apply", want, func(f *keeptest.Fixture) callUnderTest {
		f.CreateLegacyChild(keeptest.ConfigMapWithText("home", "forbidden"))
		f.FailRequest("patch ConfigMap home", keeptest.ErrDenied)
		f.MutateResponse = func(client.Object) { f.StopFailing() }
		return applyCallFor(f, keeptest.ConfigMap("home"))
	})

	want = "get, live get, live get, patch, patch, list"
	checkRequests(t, "a Job is adopted with Once", want, func(f *keeptest.Fixture) callUnderTest {
		f.CreateAsUser(&batchv1.Job{ObjectMeta: keeptest.Named("migrate")})
		return applyCallFor(f, &batchv1.Job{ObjectMeta: keeptest.Named("migrate")}, keep.Adopt, keep.Once)
	})

	want = "live get, patch, patch, list"
	checkRequests(t, "retained by Delete", want, func(f *keeptest.Fixture) callUnderTest {
		f.Set = keeptest.ConfigMapSet
		f.CreateLegacyChild(keeptest.ConfigMapWithText("home", "old"))
		return func() error {
			return f.DeleteChildren(keeptest.ConfigMap("other"), keeptest.Retained(keeptest.ConfigMap("home")))
		}
	})
}

// rejectedApply is how a call begins if the server rejects the apply of an existing child.
const rejectedApply = "get, skippable apply, live get (optional), "

// wantLoggedAtTheEnd checks the log after the call under test has run.
func wantLoggedAtTheEnd(f *keeptest.Fixture, want string) { f.T.Cleanup(func() { f.WantLogged(want) }) }

func TestRequestsOfAReplacement(t *testing.T) {
	const want = rejectedApply + "dry-run create, dry-run patch, delete, live get, apply, list"
	checkRequests(t, "a StatefulSet without PVCs", want, func(f *keeptest.Fixture) callUnderTest {
		createImmutableChild(f, &appsv1.StatefulSet{ObjectMeta: keeptest.Named("db")})
		changed := &appsv1.StatefulSet{ObjectMeta: keeptest.Named("db")}
		changed.Spec.MinReadySeconds = 1
		wantLoggedAtTheEnd(f, `replace it" "child"="StatefulSet default/db"`)
		return applyCallFor(f, changed, keep.Replace)
	})
}

func TestRequestsOfARepair(t *testing.T) {
	const want = rejectedApply + "live get, dry-run create (optional), patch, patch, apply, list"
	checkRequests(t, "conflicting probes", want, func(f *keeptest.Fixture) callUnderTest {
		createDBWithUsersTCPProbe(f)
		wantLoggedAtTheEnd(f, "Repaired a child")
		return applyCallFor(f, dbWithGRPCProbe())
	})
}

// An empty spec costs further applies only if the server turns it into null.
func TestRequestsForAnEmptiedObject(t *testing.T) {
	createWithEmptySpec := func(f *keeptest.Fixture) callUnderTest {
		backup := keeptest.FromJSONFields(f.T, `"apiVersion":"example.com/v1","kind":"Backup",
			"metadata":{"namespace":"default","name":"b"},"spec":{}`)
		f.Set.Kinds = []client.ObjectList{emptyListFor(backup)}
		apply := applyCallFor(f, backup)
		keeptest.Must(f.T, apply())
		return apply
	}

	checkRequests(t, "stored", "get, skippable apply, list", createWithEmptySpec)

	checkRequests(t, "stored as null", "get, skippable apply, apply, list", func(f *keeptest.Fixture) callUnderTest {
		f.MutateResponse = func(obj client.Object) { obj.(*unstructured.Unstructured).Object["spec"] = nil }
		return createWithEmptySpec(f)
	})

	checkRequests(t, "rejected as null", rejectedApply+"apply, apply, list", func(f *keeptest.Fixture) callUnderTest {
		apply := createWithEmptySpec(f)
		// The server rejects each apply until one has removed the spec.
		f.OnRequest("apply Backup b", func() error {
			if strings.Contains(f.LastBody["apply"], `"spec"`) {
				return keeptest.InvalidFieldsError(`must be of type object: "null"`, "spec")
			}
			f.StopFailing()
			return nil
		})
		return apply
	})
}

// Delete asks the server about orphaned children only if there are PVCs in other namespaces.
func TestRequestsOfDelete(t *testing.T) {
	checkRequests(t, "in one namespace", "list, delete, delete, list", func(f *keeptest.Fixture) callUnderTest {
		f.Set = keeptest.NewSet("site", &corev1.PersistentVolumeClaimList{})
		f.Set.KeepGoing = true
		f.MustApply(keeptest.NewPVC("default", "a", "1Gi"), keeptest.NewPVC("default", "b", "1Gi"))
		f.StartDeletingSite()
		wantLoggedAtTheEnd(f, `desired" "child"="PersistentVolumeClaim default/b"`)
		return func() error { return f.DeleteChildren() }
	})

	checkRequests(t, "no PVCs elsewhere", "list, list, delete, list", func(f *keeptest.Fixture) callUnderTest {
		f.Set.Kinds = []client.ObjectList{&corev1.PersistentVolumeClaimList{}}
		f.MustApply(keeptest.NewPVC("default", "a", "1Gi"))
		f.StartDeletingSite()
		return func() error { return f.DeleteChildren() }
	})

	checkRequests(t, "orphaned PVCs", "list, live list, live list, list, list", func(f *keeptest.Fixture) callUnderTest {
		f.Set.Kinds = []client.ObjectList{&corev1.PersistentVolumeClaimList{}, &corev1.ConfigMapList{}}
		f.MustApply(keeptest.ConfigMap("home"), keeptest.TeamPVC(), keeptest.NewPVC("team", "log", "1Gi"))
		f.StartDeletingSite()
		f.PatchAsUser(keeptest.ConfigMap("home"), keeptest.RemoveOwners)
		return func() error { return f.DeleteChildren() }
	})
}

// Retaining two PVCs also retains their Namespaces, which another set has just applied.
func TestRequestsForHoldersInAnotherSet(t *testing.T) {
	const (
		applyBothPVCs   = "get (optional), live get (optional), get (optional), live get (optional), live list, apply, live list, apply, list"
		retainNamespace = ", live list, get (optional), live get, patch"
		want            = applyBothPVCs + retainNamespace + retainNamespace
	)
	checkRequests(t, "two Namespaces", want, func(f *keeptest.Fixture) callUnderTest {
		f.UseClusterScopedSite()
		f.Context = keeptest.AsOneReconcile(f.Context)
		f.Set.Kinds = []client.ObjectList{&corev1.PersistentVolumeClaimList{}, &corev1.NamespaceList{}}
		f.MustApply(keeptest.TeamNamespace(), &corev1.Namespace{ObjectMeta: keeptest.Named("shop")})

		f.Set.FieldOwner = "data"
		f.Set.Kinds = []client.ObjectList{&corev1.PersistentVolumeClaimList{}}
		return func() error {
			return f.ApplyChildren(keep.With(keeptest.Retained(keeptest.TeamPVC()), keep.Recreate),
				keep.With(keeptest.Retained(keeptest.NewPVC("shop", "data", "1Gi")), keep.Recreate))
		}
	})
}

// Status needs one write. If the work has written the object, it first reads the stored status.
func TestRequestsForTheStatus(t *testing.T) {
	save := func(f *keeptest.Fixture) error { return keep.SaveStatus(f.Context, f, f.Site) }
	changeAndSave := func(f *keeptest.Fixture) error {
		f.Site.Status.Available++
		return save(f)
	}
	addFinalizer := func(f *keeptest.Fixture) error {
		return keeptest.OnlyError(keep.Finalizer(f.Context, f, f.Site, "example.com/a", keeptest.DoNothing))
	}
	ensureExisting := func(f *keeptest.Fixture) error {
		find := func() (*int, error) { return new(1), nil }
		external := keep.External[int]{Condition: "Created", CreateWait: time.Hour, Find: find, NoPlace: true, NoCluster: true}
		return keeptest.OnlyError(external.Ensure(f.Context, f, f.Site, keeptest.DoNothing))
	}
	tests := map[string]struct {
		work       func(*keeptest.Fixture) error
		staleCache bool
		want       string
	}{
		"no work":   {work: func(*keeptest.Fixture) error { return nil }, want: "status"},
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
		checkRequests(t, name, tc.want, func(f *keeptest.Fixture) callUnderTest {
			if tc.staleCache {
				f.FreezeCacheWith(f.Site)
				f.PatchAsUser(f.Site, keeptest.SetOtherFinalizer)
			}
			work := func(context.Context) error { return tc.work(f) }
			return func() error { return f.RunInStatus(work) }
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
		checkRequests(t, name, tc.want, func(f *keeptest.Fixture) callUnderTest {
			use := func(name string) error {
				done, err := keep.FinalizerUsing(f.Context, f, f.Site, keeptest.SiteFinalizer, keeptest.ConfigMap(name), keeptest.DoNothing)
				wantDone := err != nil || f.Site.DeletionTimestamp != nil
				expect.Equal(f.T, fmt.Sprintf("done with the error %v", err), done, wantDone)
				return err
			}
			f.CreateAsUser(keeptest.ConfigMap("a"))
			f.CreateAsUser(keeptest.ConfigMap("b"))
			keeptest.Must(f.T, use("a"))
			if tc.deleting {
				f.StartDeletingSite()
			}
			return func() error { return use(tc.next) }
		})
	}
}
