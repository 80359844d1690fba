// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"errors"
	"sync/atomic"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
)

// managers are the options with which the operator must behave alike.
var managers = map[string]func() ctrl.Options{
	"default": func() ctrl.Options { return ctrl.Options{} },
	"DisableFor": func() ctrl.Options {
		return ctrl.Options{Client: client.Options{Cache: &client.CacheOptions{DisableFor: []client.Object{&corev1.ConfigMap{}}}}}
	},
	"no managedFields": func() ctrl.Options {
		return ctrl.Options{Cache: cache.Options{DefaultTransform: cache.TransformStripManagedFields()}}
	},
	"own writes not awaited": func() ctrl.Options {
		return ctrl.Options{Client: client.Options{Cache: &client.CacheOptions{EnableReadYourWritesConsistency: new(false)}}}
	},
}

// selecting returns options for a cache with a label selector for one kind.
func (f *fixture) selecting(kind client.Object, selector string) ctrl.Options {
	parsed, err := labels.Parse(selector)
	f.must(err)
	return ctrl.Options{Cache: cache.Options{ByObject: map[client.Object]cache.ByObject{kind: {Label: parsed}}}}
}

// makeAvailable does what the controller of Deployments would do, and waits for the Site.
func (f *fixture) makeAvailable() {
	f.Helper()
	f.eventually(f.conditions, waiting("ChildNotReady"))
	const status = `{"status":{"observedGeneration":1,"replicas":1,"updatedReplicas":1,"readyReplicas":1,"availableReplicas":1}}`
	f.must(live.Status().Patch(f.Context(), deployment(f.site), client.RawPatch(types.MergePatchType, []byte(status))))
	f.eventually(f.conditions, "Ready=True/Reconciled")
}

func TestChildrenFollowTheSpec(t *testing.T) {
	for name, options := range managers {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.operate(options(), noCleanUp)
			f.makeAvailable()
			f.equal(f.site.Status.Available, int32(1))
			f.equal(f.pages(), "a-home=hello a-news=none")

			home := f.configMap("a-home", "")
			f.patch(home, `{"data":{"index.html":"edited","theirs":"stays"}}`)
			f.eventually(f.pages, "a-home=hello a-news=none")
			f.exists(home)
			f.equal(home.Data, map[string]string{"index.html": "hello", "theirs": "stays"})

			f.must(live.Delete(t.Context(), home))
			f.eventually(f.pages, "a-home=hello a-news=none")

			// A foreign object with all labels of a child survives the pruning of the last child of its kind.
			copied := f.configMap("copied", "theirs")
			copied.Labels = home.Labels
			f.must(live.Create(t.Context(), copied))
			f.patch(f.site, `{"spec":{"pages":{"news":null,"home":"new"}}}`)
			f.eventually(f.pages, "a-home=new copied=theirs")
			f.patch(f.site, `{"spec":{"pages":null}}`)
			f.eventually(f.conditions, "Ready=True/Reconciled")
			f.equal(f.pages(), "copied=theirs")
			f.wantUnchanged(copied)
		})
	}
}

func TestForeignObjectHasTheName(t *testing.T) {
	for name, selector := range map[string]string{"cached": "", "hidden": "wherry.dev/children"} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			foreign := f.configMap("a-home", "theirs")
			f.must(live.Create(t.Context(), foreign))
			f.operate(f.selecting(&corev1.ConfigMap{}, selector), noCleanUp)
			f.eventually(f.conditions, stalled("NameTaken"))
			f.equal(f.site.Status.Conditions[0].Message,
				"ConfigMap "+f.ns+"/a-home: the object exists and is not controlled by Site a: use another name, or give it a controller reference")
			f.wantUnchanged(foreign)

			f.must(live.Delete(t.Context(), foreign)) // no event reaches the Site, but the error is retried
			f.eventually(f.conditions, waiting("ChildNotReady"))
			f.equal(f.pages(), "a-home=hello a-news=none")
		})
	}
}

func TestDeletionDuringAnError(t *testing.T) {
	f := newFixture(t)
	foreign := f.configMap("a-home", "theirs")
	f.must(live.Create(t.Context(), foreign))
	var repaired atomic.Bool
	f.operate(ctrl.Options{}, func(*Site) error {
		if !repaired.Load() {
			return errors.New("the registry is down")
		}
		return nil
	})
	f.eventually(f.conditions, stalled("NameTaken"))
	f.patch(f.site, `{"metadata":{"finalizers":["example.com/unregister","example.com/other"]}}`)
	f.must(live.Delete(t.Context(), f.site))
	f.eventually(f.conditions, waiting("Retrying"))
	f.equal(f.site.Status.Conditions[0].Message, "the registry is down")

	repaired.Store(true)
	f.eventually(f.conditions, "Ready=False/Deleting")
	f.equal(f.site.Finalizers, []string{"example.com/other"})
	f.patch(f.site, `{"metadata":{"finalizers":null}}`)
	f.wantGone(f.site)
	f.wantUnchanged(foreign)
}

func TestRestartSendsNoWrite(t *testing.T) {
	f := newFixture(t)
	stop := f.operate(ctrl.Options{}, noCleanUp)
	f.makeAvailable()
	stop()
	writes, reconciles := len(f.sent()), f.reconciles.Load()
	stop = f.operate(ctrl.Options{}, noCleanUp)
	f.untilAtLeast(func() int { return int(f.reconciles.Load() - reconciles) }, 1)
	stop()
	f.equal(f.sent()[writes:], []string{})
	f.wantUnchanged(f.site)
}
