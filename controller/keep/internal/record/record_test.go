// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package record

import (
	"fmt"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/controller/keep/internal/kinds"
	"github.com/wherry-dev/wherry/controller/keep/internal/names"
	"github.com/wherry-dev/wherry/controller/keep/internal/ownership"
	"github.com/wherry-dev/wherry/internal/expect"
)

var owner = ownership.NewOwner(&metav1.ObjectMeta{Namespace: "team", Name: "blog", UID: "1"},
	schema.GroupVersionKind{Group: "example.com", Version: "v1", Kind: "Site"}, "operator", false)

func open(annotation string) *Record {
	return Open(owner, "operator", map[string]string{names.DataAnnotation: annotation}, nil)
}

func protect(r *Record, volume int) *Child {
	key := types.NamespacedName{Namespace: "team", Name: fmt.Sprint("data-", volume)}
	return r.Protect(owner.Child(ownership.ID{Kind: kinds.PVC, Key: key}))
}

// afterApplying returns the record after a call that has applied the volumes in [from, to).
func afterApplying(annotation string, from, to int) *Record {
	r := open(annotation)
	for i := from; i < to; i++ {
		r.NoteApplied(protect(r, i), &metav1.ObjectMeta{UID: types.UID(fmt.Sprint(i))})
	}
	return r
}

func countEntries(text string) int { return len(open(text).entries) }

// The record is stored in users' clusters.
func TestFormatNeverChanges(t *testing.T) {
	expect.Equal(t, "record", afterApplying("", 0, 2).Encode(""), "bb4280.06e55b.6b86b2=854ddd1816.5feceb,469ced8b4d.6b86b2")
}

func TestRecordOfManyVolumesIsSmall(t *testing.T) {
	r := afterApplying("", 0, 300)
	text := r.Encode("")

	expect.Equal(t, "entries", countEntries(text), 300)
	expect.Equal(t, "at most 20 bytes for each", len(text) <= 300*20, true)
	expect.Equal(t, "entries in a child's annotation", countEntries(r.EncodeForChild("")), maxInChild)
	expect.Equal(t, "entries during a pause", countEntries(afterApplying(text, 0, 1).Encode(text)), 300)
}

func TestRecordOfOneVolumeForEachRunIsCapped(t *testing.T) {
	text := ""
	for run := range 200 {
		text = afterApplying(text, run, run+1).Encode(text)
	}

	expect.Equal(t, "entries", countEntries(text), maxOmitted+1)
	expect.Equal(t, "an earlier run is new", afterApplying(text, 198, 199).hasGrown, false)
}

func TestDamagedRecordIsIgnored(t *testing.T) {
	prefix := open("").key.setPrefix()
	for _, text := range []string{"true", "= . ,", prefix, prefix + "=", prefix + "x=,?,"} {
		expect.Equal(t, "entries in "+text, countEntries(text), 0)
	}
}

// Status cuts a message off at 32 KiB, which must not cost the command.
func TestMessageForManyLossesFitsIntoACondition(t *testing.T) {
	r := open(afterApplying("", 0, 1500).Encode(""))
	for i := range 1500 {
		r.Observe(protect(r, i), nil, ownership.Case{}, PVCOrigin{})
	}
	NewJudge(r).SetVerdicts(StatefulSetData{})

	message := r.Loss(r.children, nil).Error()

	_, value, _ := strings.Cut(message, names.GiveUpAnnotation+"=")
	expect.Equal(t, "the message fits", len(message) <= 32768, true)
	expect.Equal(t, "children given up", strings.Count(value, ".")+1, strings.Count(message, " is missing"))
}
