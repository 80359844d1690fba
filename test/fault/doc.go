// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package fault finds bugs that controllers have only when something fails: the
// process ends between two writes, an answer is lost, the cache is behind.
//
// [Explore] runs a scenario on a real API server without any fault and notes
// each request of the controllers. Then it runs it again from the same
// snapshot, each time with one fault at one of these places, and compares the
// objects after each step with those of the first run:
//
//	fault.Explore(t, &envtest.Environment{}, fault.Scenario{
//		Options: ctrl.Options{Scheme: scheme},
//		Setup:   setup, // adds the controllers to a manager
//		Steps:   []fault.Step{fault.Create(app), fault.Patch(app, `{"spec":{"size":3}}`), fault.Delete(app)},
//	})
//
// # Faults
//
//   - For each write: the process ends before it is sent, or after it was stored;
//     it fails with a conflict, a timeout (stored or not), 429 or 500; or another
//     leader takes over while it is on its way, and it arrives late.
//   - For each step: the process is away, or restarts afterwards; the cache is behind
//     for one kind; events are lost and the watch has to list again, once also with
//     those of the next step; the objects that the step created are deleted and created
//     again, while what belonged to the old ones is still being deleted.
//   - For each call to an outside system that goes through [Transport] or [Call]: the process
//     ends before or after it; it fails with a timeout or 500 (done or not), or with 429; or
//     it arrives late, after the controllers or those of the next process have tried again.
//
// The faults are made in the transport of the manager's rest.Config, so that the
// controllers run unchanged. Reads from the API server are not disturbed.
//
// # Bugs
//
// It is a bug if the objects differ from those without a fault, if a write is
// repeated for ever, if a reconcile panics or fails for ever, if the manager does not
// stay up, or if Check returns an error. Only objects of kinds that the controllers
// or the steps write are compared, except events and leases. Times, versions, generated
// names and addresses are not compared. Values that differ between runs without a fault
// are random: they must be equal to each other, stay or change as they do in those runs.
// docs/faults.md has all the rules.
//
// A fault must show twice to be reported. The report has the command that runs
// its plan alone, for example in a debugger.
package fault
