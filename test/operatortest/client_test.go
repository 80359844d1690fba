// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package operatortest

import (
	"io"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/internal/expect"
)

// outputTB sends the log of a verbose test to another writer.
type outputTB struct {
	testing.TB
	output io.Writer
}

func (o outputTB) Output() io.Writer { return o.output }

// The API server's warnings go to the test's log. The global logger, which a test need not set,
// would drop them and print "SetLogger was not called".
func TestWarningsOfTheServerAreLogged(t *testing.T) {
	if testing.Short() {
		t.Skip("starts a cluster: make test-long runs it")
	}
	log := &report{}
	operator := Start(outputTB{TB: t, output: log}, Options{Dir: "../../examples/operator"})
	if !testing.Verbose() {
		log = operator.report
	}
	object := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "a"}}
	owner := metav1.OwnerReference{APIVersion: "a.io/v1", Kind: "A", Name: "a", UID: "repeated-owner"}
	object.OwnerReferences = []metav1.OwnerReference{owner, owner}

	expect.ErrorIs(t, "Create", operator.Create(t.Context(), object), nil)

	log.mu.Lock()
	defer log.mu.Unlock()
	expect.Contains(t, "log", log.log.String(), "ownerReferences contains duplicate entries")
}
