// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cleanup_test

import (
	"testing"
	"testing/synctest"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/cluster/recorder"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/controller/keep/internal/keeptest"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/manager"
)

// The API server rejects an event whose reportingController is not a qualified name.
func TestReleaserOfALongKindHasAValidEventSource(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		mgr := &sourceManager{Manager: keeptest.NewQuietManager(t, servertest.New(), manager.Options{Scheme: keeptest.NewScheme()})}
		user := &unstructured.Unstructured{}
		user.SetAPIVersion("databases.platform.example.com/v1")
		user.SetKind("PostgreSQLDatabase")

		keeptest.Must(t, keep.ReleaseAbandoned(mgr, user, &corev1.Secret{}))
		expect.Equal(t, "problems with "+mgr.source, validation.IsQualifiedName(mgr.source), nil)
	})
}

// sourceManager records the name of the last event recorder that it has returned.
type sourceManager struct {
	manager.Manager
	source string
}

func (m *sourceManager) GetEventRecorder(name string) recorder.EventRecorder {
	m.source = name
	return m.Manager.GetEventRecorder(name)
}
