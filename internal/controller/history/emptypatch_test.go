// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package history

import (
	"testing"

	"github.com/wherry-dev/wherry/client"
)

// emptyPatch returns the current version of an object, even if somebody else has just written it.
// The patch was sent before the event of that write arrived.
func emptyPatch(id string, concurrently step) step {
	return func(s *simulation) {
		run, obj := s.writer, s.object(id)
		if run == nil { // the key has not yet run often enough to be recorded
			s.do(concurrently)
			return
		}
		respond := run.ObserveWrite(client.Write{
			Verb: client.VerbPatch, GroupVersionKind: obj.GroupVersionKind(), Name: obj.GetName(), EmptyPatch: true,
		})
		s.writer = nil
		s.do(concurrently)
		s.writer = run
		respond(client.Outcome{Object: obj})
	}
}

// An empty patch must not take the blame for another writer's value. But if a webhook adds a new
// value to each empty patch, the controller does keep itself busy.
func TestEmptyPatchDoesNotHideAFight(t *testing.T) {
	setOurs := reconcile(patch(child, "spec.b", constant("ours")))
	setTheirs := patch(child, "spec.b", constant("theirs"))
	expectLoops(t, map[string]loopCase{
		"every second change of another client races with an empty patch": {
			round: inOrder(setTheirs, setOurs, reconcile(emptyPatch(child, setTheirs)), setOurs),
			want:  loopOn(contested, child, "spec.b"),
		},
		"a webhook stamps each empty patch": {
			round: reconcile(emptyPatch(child, patch(child, "spec.at", currentTime))),
			want:  loopOn(ownWrite, child, "spec.at"),
		},
	})
}
