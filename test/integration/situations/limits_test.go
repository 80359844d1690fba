// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package situations_test

// These tests replace the usual one where a guide or a comment says that the reconciler does not
// cope with a situation. If one fails because the reconciler has improved, update that text.

// docs/data.md: Once does not repair a Secret that somebody has edited or emptied.
func onceKeepsEdits(f *fixture) {
	f.deploy()

	for _, step := range []struct{ patch, newImage, wantPassword string }{
		{patch: `{"stringData":{"password":"edited"}}`, newImage: "example.com/second", wantPassword: "edited"},
		{patch: `{"data":null}`, newImage: "example.com/third", wantPassword: ""},
	} {
		secret := f.objectNamed("Secret", "one-password")
		f.patch(secret, step.patch)

		// Ready for a new generation shows that a whole reconcile has followed the edit.
		f.patch(f.validObject("one"), `{"spec":{"image":"`+step.newImage+`"}}`)
		f.awaitWorking("one")

		password := secretValue(f.mustRead(secret), "password")
		f.must(checkEqual("the password after "+step.patch, password, step.wantPassword))
	}
}

// examples/tracing/main.go: the reconciler never changes a ConfigMap that exists.
func tracingKeepsEdits(f *fixture) {
	// The program prints the causes of each reconcile that has ended.
	awaitReconcile := func(event string) {
		cause := event + " " + f.namespace + "/welcome"
		f.eventually("a reconcile has the cause "+cause, func() error { return f.checkLogged(cause) })
	}
	f.deploy()
	awaitReconcile("created")

	f.patch(f.objectNamed("ConfigMap", "welcome"), `{"data":{"text":"edited"}}`)

	awaitReconcile("updated")
	f.must(f.checkField("ConfigMap", "welcome", "data/text", "edited"))
}

// docs/patterns/node-agents.md: an agent does not notice an edit of its entry, and writes the entry again
// when a traced pod changes.
func agentRepairsItsEntryLater(f *fixture) {
	// A pod that is still starting would cause further reconciles.
	f.createPrerequisites()
	f.eventually("the pod runs", func() error { return f.checkField("Pod", "web", "status/phase", "Running") })
	f.startOperator()

	// The agent has one worker. So when a new Trace works, it has handled all earlier events.
	addTrace := func(name string) {
		f.createValid(name)
		f.awaitWorking(name)
	}
	addTrace("first") // this starts the watch of pods
	addTrace("one")

	f.patch(f.validObject("one"), `{"status":{"nodes":null}}`)
	addTrace("after-the-edit")
	f.must(f.checkField("Trace", "one", "status/nodes", ""))

	f.patch(f.objectNamed("Pod", "web"), `{"metadata":{"labels":{"changed":"true"}}}`)
	f.awaitWorking("one")
}
