// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package listwatch

import (
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/watch"

	"github.com/wherry-dev/wherry/cache/internal/ownwrites"
)

func TestStoreIsCurrentOnlyAfterARecentSign(t *testing.T) {
	setup{}.run(t, func(r *rig) {
		currentFor := func(d time.Duration) {
			r.t.Helper()
			advance(d)
			equal(r, r.Status().Current, true)
			advance(1)
			equal(r, r.Status().Current, false)
		}
		r.fill("7")
		currentFor(2 * time.Second)
		r.fill("7")
		w := r.open(resumed)
		currentFor(90 * time.Second)
		r.pass(w, watch.Bookmark, bookmark)
		currentFor(90 * time.Second)
		r.pass(w, watch.Bookmark, bookmark)
		equal(r, r.Status(), Status{Lists: 2, Watching: true, Current: true, Packed: true})
		r.endWatch()
		equal(r, r.Status(), Status{Lists: 2, Packed: true})
		r.fill("9")
		r.reflectorFailed(r.t.Context(), nil, errBroken)
		equal(r, r.Status(), Status{Lists: 3, Err: errBroken, Packed: true})
	})
}

func TestWatchAtAnUnexpectedTimeCastsDoubt(t *testing.T) {
	for _, c := range []struct {
		afterWatch bool // with a timeout of 300 s; otherwise after a list
		seconds    time.Duration
		doubt      bool
	}{{false, 2, false}, {false, 3, true}, {true, 297, true}, {true, 298, false}, {true, 302, false}, {true, 303, true}} {
		setup{}.run(t, func(r *rig) {
			r.t.Logf("%+v", c)
			r.fill("7")
			if c.afterWatch {
				r.open(resumed)
				r.endWatch()
			}
			advance(c.seconds * time.Second)
			r.pass(r.open(resumed), watch.Bookmark, bookmark)
			equal(r, r.Status().Current, !c.doubt)
			equal(r, r.Status().Resumed.Equal(time.Now()), c.doubt)
			for asked := range r.Questions(r.t.Context(), time.Second) {
				equal(r, asked, c.doubt)
				break
			}
			r.fill("9")
			equal(r, r.Status().Resumed, time.Time{})
		})
	}
}

func TestRestoreNeedsASuspicionAndAnOlderVersion(t *testing.T) {
	type question func(*rig) (string, error)
	each(t, map[string]question{
		"LatestVersion": func(r *rig) (string, error) { return r.LatestVersion(r.t.Context(), "7") },
		"List":          func(r *rig) (string, error) { return r.List(r.t.Context(), ownwrites.Selection{}, "7", nil) },
	}, func(t *testing.T, ask question) {
		setup{}.run(t, func(r *rig) {
			r.fill("7")
			for _, step := range []struct {
				suspect  bool
				version  string
				restores int
			}{{false, "6", 0}, {true, "7", 0}, {false, "6", 0}, {true, "6", 1}, {true, "5", 1}} {
				if step.suspect {
					r.SuspectRestore()
				}
				r.answer(page(step.version, ""))
				equal(r, must(ask(r)), step.version)
				equal(r, r.logged("Hooks.Restored"), step.restores)
				equal(r, r.logged(`"cachedVersion"="7" "serverVersion"="6"`), step.restores)
				equal(r, r.Status().Current, step.restores == 0)
			}
		})
	})
}

func TestNothingBuildsOnAVersionFromBeforeARestore(t *testing.T) {
	setup{}.run(t, func(r *rig) {
		r.fill("6")
		r.shared.GetIndexer().Bookmark("7")
		w := r.open(resumed)
		r.SuspectRestore()
		lateAnswer := r.expectVersion("7")
		r.expectVersion("7")("3")
		equal(r, next(w), watch.Event{Type: watch.Error, Object: &errRestored.ErrStatus})
		for _, opts := range []metav1.ListOptions{resumed, {Continue: "next"}, {ResourceVersion: "7", SendInitialEvents: new(true)}} {
			equal(r, codeOf(errorOf(r.watch(r.t.Context(), opts))), 410)
			equal(r, codeOf(errorOf(r.listAll(r.t.Context(), opts))), 410)
		}
		r.open(streamed)
		equal(r, r.Version(), "")
		r.fill("3")
		lateAnswer("3")
		equal(r, r.Version(), "3")
		r.shared.GetIndexer().Bookmark("7")
		equal(r, r.Version(), "7")
	})
}

func TestAnswerDoesNotRefuteALaterSuspicion(t *testing.T) {
	setup{}.run(t, func(r *rig) {
		r.fill("7")
		first, second := r.expectVersion("7"), r.expectVersion("7")
		r.SuspectRestore()
		first("7")
		equal(r, r.Status().Current, false)
		r.expectVersion("7")("7")
		second("7")
		equal(r, r.Status().Current, true)
	})
}
