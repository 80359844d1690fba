// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package applied

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/wherry-dev/wherry/internal/expect"
)

func TestExpiringMapFreesWhatIsNotRenewed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var m expiringMap[string, int]
		m.set("renewed", 1, time.Hour)
		m.set("abandoned", 2, time.Hour)

		for range 3 {
			synctest.Sleep(30 * time.Minute)
			m.set("renewed", 1, time.Hour)
		}

		_, hasRenewed := m.get("renewed")
		_, hasAbandoned := m.get("abandoned")
		expect.Equal(t, "has the renewed entry", hasRenewed, true)
		expect.Equal(t, "has the abandoned entry", hasAbandoned, false)
		expect.Equal(t, "entries in memory", len(m.entries), 1)
	})
}

// An owner that polls uses these in every reconcile, so anything that they allocated could pile up
// until it expired a day later.
func TestRenewingAMemoryAllocatesNothing(t *testing.T) {
	var m Memory
	owner, fingerprint := Owner{UID: "owner"}, Fingerprint{ManifestHash: "hash", Generation: 1}
	m.StatefulSets.Remember("db", fingerprint)
	m.NoteRecordWrite(owner.UID, true)
	m.Annotations.Restored(owner, "operator")

	for name, isRemembered := range map[string]func() bool{
		"a StatefulSet":         func() bool { return m.StatefulSets.Has("db", fingerprint) },
		"a rejected record":     func() bool { return m.WasRecordRejected(owner.UID) },
		"a restored annotation": func() bool { return !m.Annotations.MayRestore(owner, "operator") },
	} {
		expect.Equal(t, name+" is remembered", isRemembered(), true)
		expect.Equal(t, "allocations for "+name, testing.AllocsPerRun(100, func() { isRemembered() }), 0)
	}
}
