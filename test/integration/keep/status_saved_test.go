// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/builder"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/controller/reconcile"
)

// The CRD has the field available, and lacks note. SaveStatus cannot know which of the two records the action.
func TestOlderCRDNeitherSkipsNorRepeatsAnAction(t *testing.T) {
	for name, isRecorded := range map[string]func(*newerSite) bool{
		"the CRD has the record":   func(site *newerSite) bool { return *site.Status.Available == 1 },
		"the CRD lacks the record": func(site *newerSite) bool { return site.Status.Note != "" },
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.must(f.report(func(*Site) error { return nil }))
			actions := 0
			for range 3 {
				c, site := f.readAsNewerSite()
				_, err := keep.Status(t.Context(), c, site, func(ctx context.Context, site *newerSite) (ctrl.Result, error) {
					if isRecorded(site) {
						return ctrl.Result{}, nil
					}
					site.Status.Available, site.Status.Note = new(int32(1)), "sent"
					if err := keep.SaveStatus(ctx, c, site); err != nil {
						return ctrl.Result{}, err
					}
					actions++
					return ctrl.Result{}, nil
				})
				f.wantError(err, "dropped status.note")
				f.equal(f.conditions(), stalled("Refused"))
				f.equal(f.site.Status.Available, int32(0))
			}
			f.equal(actions, 0)
		})
	}
}

func TestSavedStatusReachesItsReaders(t *testing.T) {
	f := newFixture(t)
	mgr := f.newManager(ctrl.Options{})
	c := mgr.GetClient()
	var seen atomic.Value
	f.must(ctrl.NewControllerManagedBy(mgr).For(&Site{}, builder.IgnoreOwnStatus).TrackReads().Complete(reconcile.Func(
		func(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
			var a Site
			if err := c.Get(ctx, client.ObjectKey{Namespace: f.ns, Name: "a"}, &a); err != nil {
				return ctrl.Result{}, err
			}
			if req.Name == "reader" {
				seen.Store(a.Status.Address)
				return ctrl.Result{}, nil
			}
			// The address comes from another object, so that only the write of the status can wake the reader.
			address := f.configMap("address", "")
			if err := c.Get(ctx, client.ObjectKeyFromObject(address), address); err != nil {
				return ctrl.Result{}, err
			}
			a.Status.Address = address.Data["index.html"]
			if err := keep.SaveStatus(ctx, c, &a); err != nil {
				return ctrl.Result{}, err
			}
			return keep.Status(ctx, c, &a, func(context.Context, *Site) (ctrl.Result, error) { return ctrl.Result{}, nil })
		})))
	f.must(live.Create(t.Context(), &Site{ObjectMeta: f.named("reader")}))
	address := f.configMap("address", "none")
	f.must(live.Create(t.Context(), address))
	f.start(mgr)
	// A reader that is woken only after a minute misses the time limit.
	for _, text := range []string{"a.example.com", "b.example.com", "c.example.com"} {
		f.patch(address, `{"data":{"index.html":"`+text+`"}}`)
		f.eventually(func() string { return fmt.Sprint(seen.Load()) }, text)
	}
}

func TestResourceIsSwitchedOnAfterAFailedDeletion(t *testing.T) {
	f := newFixture(t)
	var atProvider *string
	record := keep.External[string]{
		Condition: "RecordCreated", CreateWait: time.Millisecond, Find: func() (*string, error) { return atProvider, nil },
	}
	created := 0
	ensure := func(site *Site) error {
		_, err := record.Ensure(t.Context(), live, site, func() error {
			created++
			atProvider = new("record")
			return nil
		})
		return err
	}
	f.must(f.report(ensure))
	f.wantError(f.report(func(site *Site) error {
		return record.Delete(t.Context(), live, site, func(*string) error { return errors.New("status 500") })
	}), "status 500")
	f.must(f.report(ensure))
	f.equal(f.conditions(), "RecordCreated=True/Found Ready=True/Reconciled")

	atProvider = nil
	f.untilError(func() error { return f.report(ensure) }) // it waits until CreateWait has passed
	f.equal(meta.FindStatusCondition(f.site.Status.Conditions, "Ready").Reason, "Lost")
	f.equal(created, 1)
}

func TestReadyWhenIgnoresAnOldReady(t *testing.T) {
	f := newFixture(t)
	f.patch(f.site, `{"spec":{"image":"web:2"}}`)
	for name, generation := range map[string]int64{"Ready": 1, "Synced": 2} {
		condition := metav1.Condition{Type: name, Status: metav1.ConditionTrue, Reason: "Fine", ObservedGeneration: generation}
		meta.SetStatusCondition(&f.site.Status.Conditions, condition)
	}
	f.must(live.Status().Update(t.Context(), f.site))
	child := &unstructured.Unstructured{Object: map[string]any{"apiVersion": "example.com/v1", "kind": "Site"}}
	f.must(live.Get(t.Context(), client.ObjectKeyFromObject(f.site), child))
	f.wantError(keep.Ready(child), "has not seen the last change")
	f.must(keep.Ready(keep.With(child, keep.ReadyWhen("Synced"))))
}

// A wrapper that does not pass on its options turns the dry run of SaveStatus into a write.
func TestSaveStatusThroughAWrapperThatDropsOptions(t *testing.T) {
	f := newFixture(t)
	f.site.Status.Available = 1
	f.must(keep.SaveStatus(t.Context(), dropsOptions{live}, f.site))
	var stored Site
	f.must(live.Get(t.Context(), client.ObjectKeyFromObject(f.site), &stored))
	f.equal(stored.Status.Available, int32(1))
	f.equal(f.site.ResourceVersion, stored.ResourceVersion)
}

type dropsOptions struct{ client.Client }

func (c dropsOptions) Status() client.SubResourceWriter { return statusDropsOptions{c.Client.Status()} }

type statusDropsOptions struct{ client.SubResourceWriter }

func (w statusDropsOptions) Patch(ctx context.Context, obj client.Object, patch client.Patch, _ ...client.SubResourcePatchOption) error {
	return w.SubResourceWriter.Patch(ctx, obj, patch)
}
