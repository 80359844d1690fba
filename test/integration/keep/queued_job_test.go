// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"testing"

	batchv1 "k8s.io/api/batch/v1"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// A queue manager such as Kueue suspends a new Job. When the Job's turn has come, it adds the tolerations
// and the node selector of a pool and resumes the Job, whose pod template is immutable from then on.

var placedJobYAML = jobYAML.with(podSpec+".tolerations", "[{key: ours}, {key: also-ours}]").with(podSpec+".nodeSelector", "{disk: ssd}")

const queueManagersAdditions = `"template":{"spec":{
	"tolerations":[{"key":"ours"},{"key":"also-ours"},{"key":"spot"}],"nodeSelector":{"pool":"spot"}}}`

// startQueuedJob applies placedJobYAML, and starts it as a queue manager would.
func (f *fixture) startQueuedJob(rule keep.Rule) client.Object {
	f.Helper()
	job := f.mustApplyChild(placedJobYAML, rule)
	f.patch(job, `{"spec":{"suspend":true}}`)
	f.patchStatus(job, `{"conditions":[{"type":"Suspended","status":"True"}]}`)
	f.patch(job, `{"spec":{"suspend":false,`+queueManagersAdditions+`}}`)
	return job
}

func TestStartedJobKeepsWhatAQueueManagerAdded(t *testing.T) {
	for name, rule := range map[string]keep.Rule{"no rule": noRule, "Replace": keep.Replace} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			job := f.startQueuedJob(rule)

			for range 2 {
				applied := f.mustApplyChild(placedJobYAML, rule)

				expect.Equal(t, "UID", applied.GetUID(), job.GetUID())
				f.wantField(applied, podSpec+".nodeSelector", `{"disk":"ssd","pool":"spot"}`)
			}
		})
	}
}

func TestStartedJobIsAcceptedIfTheCacheDropsManagedFields(t *testing.T) {
	f := newFixture(t)
	f.startQueuedJob(noRule)
	c := f.cachedClient(ctrl.Options{
		Cache:  cache.Options{DefaultTransform: cache.TransformStripManagedFields()},
		Client: client.Options{Cache: &client.CacheOptions{Unstructured: true}},
	})

	f.must(childSet(&batchv1.JobList{}).Apply(t.Context(), c, f.site, f.object(placedJobYAML)))
}

// What the operator itself changes must not be ignored.
func TestOwnChangeOfAStartedJobIsNoticed(t *testing.T) {
	harness.Need(t, harness.Collector)
	f := newFixture(t)
	job := f.startQueuedJob(keep.Replace)

	f.wantStalled(f.applyChild(placedJobYAML.with(podSpec+".tolerations", "[{key: new}]")), "Refused", "immutable")
	f.wantStalled(f.applyChild(placedJobYAML.with(firstContainer+".image", "migrate:2")), "Refused", "immutable")

	f.waitUntilTrue("a dropped toleration has replaced the Job", func() bool {
		err := f.applyChild(placedJobYAML.with(podSpec+".tolerations", "[{key: ours}]"), keep.Replace)
		f.must(ignoreChildDeleting(err))
		return err == nil
	})
	expect.Equal(t, "the Job is the same", f.getStored(jobYAML).GetUID() == job.GetUID(), false)
}
