// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"errors"
	"fmt"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/controller/reconcile"
)

// reconcileTimes runs work in a controller, and returns its errors.
func (f *fixture) reconcileTimes(times int, work func(ctx context.Context, round int) error) []error {
	mgr, results := f.newManager(ctrl.Options{}), make(chan error, times)
	counting := reconcile.Func(func(ctx context.Context, _ ctrl.Request) (ctrl.Result, error) {
		if len(results) == times {
			return ctrl.Result{}, nil
		}
		results <- work(ctx, len(results))
		return ctrl.Result{RequeueAfter: pollInterval}, nil
	})
	f.must(ctrl.NewControllerManagedBy(mgr).For(&Site{}).Complete(counting))
	stop := f.start(mgr)
	f.eventually(func() string { return fmt.Sprint(len(results)) }, fmt.Sprint(times))
	stop()
	errs := make([]error, times)
	for i := range errs {
		errs[i] = <-results
	}
	return errs
}

// applyInTurn makes one call for each list of pages, until one fails.
func (f *fixture) applyInTurn(ctx context.Context, calls [][]string) error {
	for _, names := range calls {
		var pages []client.Object
		for _, name := range names {
			pages = append(pages, f.configMap(name, "x"))
		}
		err := setOf(&corev1.ConfigMapList{}).Apply(ctx, live, f.site, pages...)
		if err != nil {
			return err
		}
	}
	return nil
}

// Programs had to do this before there were stages and rules.
func TestStagesAndReplacementsByHand(t *testing.T) {
	for name, test := range map[string]struct {
		rounds [][][]string
		want   string
	}{
		"a stage is added":    {[][][]string{{{"db"}, {"db", "web"}}, {{"db", "web"}}}, "db=x web=x"},
		"a stage follows":     {[][][]string{{{"job"}}, {{"job"}, {"web"}}, {{"web"}}}, "web=x"},
		"a child is replaced": {[][][]string{{{"db", "job"}}, {{"db"}, {"db", "job"}}, {{"db", "job"}}}, "db=x job=x"},
		"stages follow a replacement": {
			[][][]string{{{"job"}}, {{}, {"job"}, {"job", "a"}, {"job", "a", "b"}, {"job", "a", "b", "c"}}}, "a=x b=x c=x job=x",
		},
		"a child is run again":   {[][][]string{{{"job"}}, {{"job"}, {}, {"job"}}, {{"job"}}}, "job=x"},
		"a new one is run again": {[][][]string{{{"job"}, {}, {"job"}}, {{"job"}}}, "job=x"},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			play := func(ctx context.Context, round int) error { return f.applyInTurn(ctx, test.rounds[round]) }
			f.equal(f.reconcileTimes(len(test.rounds), play), make([]error, len(test.rounds)))
			f.equal(f.pages(), test.want)
		})
	}
}

func TestCallsThatUndoEachOtherAreStopped(t *testing.T) {
	for name, test := range map[string]struct {
		calls [][]string
		want  string
	}{
		"more children":  {[][]string{{"db"}, {"db", "web"}}, "db=x"},
		"fewer children": {[][]string{{"db", "web"}, {"db"}}, "db=x web=x"},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			errs := f.reconcileTimes(8, func(ctx context.Context, _ int) error { return f.applyInTurn(ctx, test.calls) })
			for _, err := range errs[4:] {
				f.wantStalled(err, "Refused", "give each call its own FieldOwner")
			}
			f.equal(f.pages(), test.want)
		})
	}
}

func TestSecondCallDeletesNoData(t *testing.T) {
	t.Parallel()
	for text, rule := range map[string]keep.Rule{secretYAML: keep.Once, claimYAML: ""} {
		f := newNamespace(t)
		data := f.object(text)
		f.must(f.apply(keep.With(data, rule)))
		errs := f.reconcileTimes(1, func(ctx context.Context, _ int) error {
			err := everything.Apply(ctx, live, f.site, keep.With(f.object(text), rule))
			if err != nil {
				return err
			}
			return everything.Apply(ctx, live, f.site)
		})
		f.wantStalled(errs[0], "Refused", "would delete the other's "+data.GetKind())
		f.wantDeleting(f.stored(text), false)
	}
}

func TestChildInTwoSets(t *testing.T) {
	f := newFixture(t)
	other := everything
	other.FieldOwner = "other"
	page := f.configMap("page", "x")
	f.must(f.apply(page))
	for _, err := range f.reconcileTimes(2, func(ctx context.Context, _ int) error {
		err := everything.Apply(ctx, live, f.site, f.configMap("page", "x"))
		if err != nil {
			return err
		}
		return other.Apply(ctx, live, f.site, f.configMap("page", "x"))
	}) {
		f.wantStalled(err, "Refused", `also in the set "site-operator": pass it to only one`)
	}
	f.wantUnchanged(page)
}

func TestRetainedChildInTwoSets(t *testing.T) {
	f := newFixture(t)
	other := everything
	other.FieldOwner = "other"
	errs := f.reconcileTimes(2, func(ctx context.Context, round int) error {
		err := everything.Apply(ctx, live, f.site, keep.With(f.configMap("page", "x"), keep.Retain))
		if err != nil {
			return err
		}
		return other.Apply(ctx, live, f.site, keep.With(f.configMap("page", []string{"x", "y"}[round]), keep.Retain))
	})
	f.must(errs[0])
	f.wantStalled(errs[1], "Refused", "pass it to only one")
	f.equal(f.pages(), "page=x")
}

func TestSeparateCallsStayRefusedAfterAChangeOfTheSpec(t *testing.T) {
	f := newFixture(t)
	for _, err := range f.reconcileTimes(2, func(ctx context.Context, _ int) error {
		f.site.Generation++
		return f.applyInTurn(ctx, [][]string{{"first"}, {"second"}})
	}) {
		f.wantStalled(err, "Refused", "give each call its own FieldOwner")
	}
	f.equal(f.pages(), "first=x")
}

func TestFirstCallWouldDeleteTheDataOfTheSecond(t *testing.T) {
	f := newFixture(t)
	for _, err := range f.reconcileTimes(2, func(ctx context.Context, _ int) error {
		err := everything.Apply(ctx, live, f.site, f.object(secretYAML))
		if err != nil {
			return err
		}
		return everything.Apply(ctx, live, f.site, f.object(secretYAML), f.object(claimYAML))
	}) {
		f.wantStalled(err, "Refused", "would delete the other's PersistentVolumeClaim")
	}
	f.wantGone(f.object(claimYAML))
}

func TestSecondCallDeletesNoDataThatTheFirstHasNotReached(t *testing.T) {
	f := newFixture(t)
	pvc := f.object(claimYAML)
	f.must(f.apply(pvc))
	errs := f.reconcileTimes(1, func(ctx context.Context, _ int) error {
		waits := everything.ApplyStages(ctx, live, f.site, []client.Object{f.object(webYAML)}, []client.Object{f.object(claimYAML)})
		return errors.Join(waits, everything.Apply(ctx, live, f.site, f.object(webYAML)))
	})
	f.wantError(errs[0], "would delete the other's PersistentVolumeClaim")
	f.wantDeleting(f.stored(claimYAML), false)
}

// A child with a finalizer is deleted in one reconcile, and created in the next.
func TestLoopWithSlowDeletionsIsStopped(t *testing.T) {
	f := newFixture(t)
	errs := f.reconcileTimes(10, func(ctx context.Context, _ int) error {
		slow := f.configMap("slow", "x")
		slow.Finalizers = []string{"example.com/slow"}
		err := everything.Apply(ctx, live, f.site)
		if err == nil {
			err = everything.Apply(ctx, live, f.site, slow)
		}
		if slow.DeletionTimestamp != nil {
			return live.Patch(ctx, slow, client.RawPatch(types.MergePatchType, []byte(`{"metadata":{"finalizers":null}}`)))
		}
		return err
	})
	f.wantStalled(errs[9], "Refused", "give each call its own FieldOwner")
}

func TestSecondCallDeletesNoStatefulSetWithItsPVCs(t *testing.T) {
	f := newFixture(t)
	const policy = "persistentVolumeClaimRetentionPolicy: {whenDeleted: Delete}, replicas"
	database := f.object(databaseYAML, "replicas", policy)
	f.must(f.apply(database))
	errs := f.reconcileTimes(1, func(ctx context.Context, _ int) error {
		err := everything.Apply(ctx, live, f.site, f.object(databaseYAML, "replicas", policy))
		if err != nil {
			return err
		}
		return everything.Apply(ctx, live, f.site, f.object(secretYAML))
	})
	f.wantStalled(errs[0], "Refused", "would delete the other's StatefulSet")
	f.wantUnchanged(database)
}
