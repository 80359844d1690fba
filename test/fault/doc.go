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
//	hasChild := func(ctx context.Context, c client.Client) error {
//		return c.Get(ctx, client.ObjectKeyFromObject(app), &appsv1.Deployment{})
//	}
//	fault.Explore(t, &envtest.Environment{CRDDirectoryPaths: crds}, fault.Scenario{
//		Options: ctrl.Options{Scheme: scheme},
//		Setup:   setup, // adds the controllers to a manager
//		Steps: []fault.Step{
//			fault.Create(app), fault.Patch(app, `{"spec":{"size":3}}`), hasChild, fault.Delete(app),
//		},
//	})
//
// Check that the operator works before a step deletes its object, as hasChild does. Otherwise a
// reconciler that always fails ends alike in every run, and passes. The guide is docs/faults.md in
// Wherry's repository. The example of [Explore], in example_test.go, is a complete test file.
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
// The plan in which the controllers miss the state after a step is called "skipped state". A GET to
// an outside system changes nothing, so it gets only three faults: a timeout, 429 and 500. In each
// step, the first eight outside calls with one name get faults.
//
// One more plan, "repeated reconciles", is always tried. It reconciles each object 64 times after
// each step, and fails if these reconciles change the order of a list in an object. Lists in the
// status are exempt. The usual cause is a list that is built from a Go map. If the extra reconciles
// change a status, the report names the field in a hint. Such a change suggests that a workflow had
// stopped halfway, and needed another reconcile to go on.
//
// If a list already changes its order within a step of a run without a fault, that plan is tried
// first. The first problem then ends the test, and the report begins with the list.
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
//
// The test also fails if a reconcile uses a type that is not in the scenario's scheme. If the
// scenario calls an outside system, it fails when a deleted object still carries one of the
// controllers' finalizers after the last step.
//
// If a step never ends, the report begins with the fields outside a status that the controllers
// keep rewriting. For a child with the rule keep.Replace, a report names the field that has changed
// instead of the hash in wherry.dev/applied. An entry in Ignore for that field also covers its
// effect on the hash.
//
// A step before the last may end with an error, because a controller may wait with one for what a
// later step brings. The report names that error, and a terminal error after any step, in a hint.
// If the variable WHERRY_WARNINGS names a file, as in a project's make test, these hints are added
// to it.
//
// Explore waits for running reconciles before it compares. It also runs the reconciles that
// RequeueAfter has scheduled, without waiting for their time. So a state that a later RequeueAfter
// repairs is not a bug.
//
// A report calls a plan impossible if its fault could not happen. Either the controllers did not
// send the request in that run, or the plan stops the operator during a step that cannot succeed
// without the operator. An impossible plan does not fail the test.
//
// A fault must show twice to be reported. The report has the command that runs
// its plan alone, for example in a debugger.
//
// # What is not compared
//
// Some things differ between two correct runs, so Explore leaves them out:
//
//   - events and leases
//   - times, addresses, and the random parts of names
//   - the order in lists of plain values, and in lists whose items have names
//   - whatever already differed before the fault
//   - whether a string, map or list is empty or absent
//
// In a status, it also leaves out:
//
//   - counters of retries
//   - the message of a condition, unless the message still contains the error that the fault caused
//   - the reason of a healthy condition
//   - whether a condition such as Degraded is False or absent
//
// # Random values
//
// A generated password differs in every run, so Explore cannot compare its value. It compares how
// the value behaves instead. The same rules apply to UIDs and times in pod templates.
//
//   - With a fault, the value must change in exactly those steps in which it changes without a
//     fault. For example, a restart must not generate a new password.
//   - Values that belong together without a fault must still belong together after a fault. For
//     example, a connection string must still contain the password.
//
// Two values belong together if one contains the other, in plain text or in base64. A value also
// belongs to its SHA-256 hash. A certificate belongs to its key and to its CA. Explore does not
// recognize other hashes, such as bcrypt, so verify them in Check.
package fault
