// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"errors"
	"sync/atomic"
	"testing"

	corev1 "k8s.io/api/core/v1"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/internal/expect"
)

// These tests run a whole operator, siteReconciler. The fixture's Site "a" has the pages
// home=hello and news=none, which become the ConfigMaps "a-home" and "a-news".

// The operator creates, repairs and prunes its children, however its cache is configured.
func TestChildrenFollowTheSpec(t *testing.T) {
	for name, options := range cacheConfigurations {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.startOperator(options(), noCleanUp)
			f.finishFirstRollout()
			expect.Equal(t, "status.available", f.site.Status.Available, 1)
			f.wantConfigMaps("a-home=hello", "a-news=none")

			// An edit of the operator's key is undone, but an added key stays.
			home := f.configMap("a-home", "")
			f.patch(home, `{"data":{"index.html":"edited","theirs":"stays"}}`)
			f.waitForConfigMaps("a-home=hello", "a-news=none")
			f.reload(home)
			expect.Equal(t, "data", home.Data, map[string]string{"index.html": "hello", "theirs": "stays"})

			// A deleted child comes back.
			f.delete(home)
			f.waitForConfigMaps("a-home=hello", "a-news=none")

			// A removed page is pruned. Someone else's object with the labels of a child is not.
			copied := f.configMap("copied", "theirs")
			copied.Labels = home.Labels
			f.create(copied)
			f.patch(f.site, `{"spec":{"pages":{"news":null,"home":"new"}}}`)
			f.waitForConfigMaps("a-home=new", "copied=theirs")

			// The same holds when the last child of the kind is pruned.
			f.patch(f.site, `{"spec":{"pages":null}}`)
			f.waitForConditions("Ready=True/Reconciled")
			f.wantConfigMaps("copied=theirs")
			f.wantUnchanged(copied)
		})
	}
}

// Someone else's object with a child's name is not overwritten, even if the cache cannot see it.
func TestForeignObjectHasTheName(t *testing.T) {
	cacheSelectors := map[string]string{
		"cached": "",                    // selects everything
		"hidden": "wherry.dev/children", // selects only children
	}
	for name, selector := range cacheSelectors {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			foreign := f.configMap("a-home", "theirs")
			f.create(foreign)

			f.startOperator(f.withLabelSelector(&corev1.ConfigMap{}, selector), noCleanUp)

			f.waitForConditions(stalled("NameTaken"))
			wantMessage := "ConfigMap " + f.ns + "/a-home: the object exists and is not controlled " +
				"by Site a: use another name, or give it a controller reference"
			expect.Equal(t, "message", f.readyCondition().Message, wantMessage)
			f.wantUnchanged(foreign)

			// The error is retried, so the operator needs no event to notice that the name is free.
			f.delete(foreign)
			f.waitForConditions(reconciling("ChildNotReady"))
			f.wantConfigMaps("a-home=hello", "a-news=none")
		})
	}
}

// A stalled Site can be deleted. Its status then reports the progress of the cleanup.
func TestDeletionDuringAnError(t *testing.T) {
	f := newFixture(t)
	foreign := f.configMap("a-home", "theirs")
	f.create(foreign)
	var registryIsUp atomic.Bool
	cleanUp := func() error {
		if !registryIsUp.Load() {
			return errors.New("the registry is down")
		}
		return nil
	}
	f.startOperator(ctrl.Options{}, cleanUp)
	f.waitForConditions(stalled("NameTaken"))

	// Delete the Site, with a second finalizer beside the operator's. The cleanup fails.
	f.patch(f.site, `{"metadata":{"finalizers":["example.com/unregister","example.com/other"]}}`)
	f.delete(f.site)
	f.waitForConditions(reconciling("Retrying"))
	expect.Equal(t, "message", f.readyCondition().Message, "the registry is down")

	// Once the cleanup succeeds, the operator removes only its own finalizer.
	registryIsUp.Store(true)
	f.waitForConditions("Ready=False/Deleting")
	expect.Equal(t, "finalizers", f.site.Finalizers, []string{"example.com/other"})

	f.removeFinalizers(f.site)
	f.wantGone(f.site)
	f.wantUnchanged(foreign)
}

// An operator that restarts while everything is up to date only reads.
func TestRestartSendsNoWrite(t *testing.T) {
	f := newFixture(t)
	stop := f.startOperator(ctrl.Options{}, noCleanUp)
	f.finishFirstRollout()
	stop()
	writesBefore := len(f.managerWrites())
	reconcilesBefore := f.finishedReconciles.Load()

	stop = f.startOperator(ctrl.Options{}, noCleanUp)
	f.waitUntilTrue("the restarted operator has reconciled", func() bool {
		return f.finishedReconciles.Load() > reconcilesBefore
	})
	stop()

	expect.Equal(t, "writes after the restart", f.managerWrites()[writesBefore:], []string{})
	f.wantUnchanged(f.site)
}

// finishFirstRollout marks the Site's Deployment as available, as the Deployment controller would,
// and waits until the Site is ready.
func (f *fixture) finishFirstRollout() {
	f.Helper()
	f.waitForConditions(reconciling("ChildNotReady"))
	f.patchStatus(deploymentFor(f.site),
		`{"observedGeneration":1,"replicas":1,"updatedReplicas":1,"readyReplicas":1,"availableReplicas":1}`)
	f.waitForConditions("Ready=True/Reconciled")
}
