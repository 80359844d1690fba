// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package external

import (
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

func TestStateOf(t *testing.T) {
	const createWait = time.Minute
	start := time.Unix(1e9, 0)
	if got := StateOf(nil, createWait, start); got != None {
		t.Errorf("no condition: got %d", got)
	}
	for condition, want := range map[metav1.Condition][2]State{
		{Status: "Unknown", Reason: "Sent"}:      {Sent, Overdue},
		{Status: "Unknown", Reason: "NameTaken"}: {Rejected, Overdue},
		{Status: "True", Reason: "Found"}:        {New, Seen},
		{Status: "False", Reason: "Deleting"}:    {Deleted, Deleted},
		{Status: "False", Message: "failed"}:     {NotDeleted, NotDeleted},
	} {
		condition.LastTransitionTime = metav1.NewTime(start)
		for i, age := range []time.Duration{createWait, createWait + time.Second} {
			if got := StateOf(&condition, createWait, start.Add(age)); got != want[i] {
				t.Errorf("%s/%s after %s: got %d, want %d", condition.Status, condition.Reason, age, got, want[i])
			}
		}
	}
}

// table has a row for each State, with the actions for Found, Missing, Failed and Refused.
type table [NotDeleted + 1][Refused + 1]Action

// each calls check with every case, and with its entry in the table.
func (all table) each(check func(c Case, entry Action)) {
	for state, row := range all {
		for lookup, entry := range row {
			for flags := range 8 {
				check(Case{State: State(state), Lookup: Lookup(lookup), Recreate: flags&1 != 0, Retain: flags&2 != 0, Deleting: flags&4 != 0}, entry)
			}
		}
	}
}

func TestOnEnsure(t *testing.T) {
	table{
		None:       {Confirm, Create, Fail, Fail},
		Sent:       {Confirm, Wait, Fail, Fail},
		Rejected:   {Confirm, Stall, Fail, Fail},
		Overdue:    {Confirm, Create, Fail, Fail},
		New:        {Done, Wait, Fail, Fail},
		Seen:       {Done, Lost, Fail, Fail},
		Deleted:    {Done, Create, Fail, Fail},
		NotDeleted: {Confirm, Create, Fail, Fail},
	}.each(func(c Case, want Action) {
		if want == Lost && c.Recreate {
			want = Create
		}
		if want == Create && c.Deleting {
			want = Forbid
		}
		if got := c.OnEnsure(); got != want {
			t.Errorf("%+v: got %d, want %d", c, got, want)
		}
	})
}

func TestOnDelete(t *testing.T) {
	for retain, all := range map[bool]table{
		false: {
			None:       {Delete, Done, Fail, Skip},
			Sent:       {Delete, Wait, Fail, Fail},
			Rejected:   {Delete, Wait, Fail, Fail},
			Overdue:    {Delete, WriteOff, Fail, Fail},
			New:        {Delete, Wait, Fail, Fail},
			Seen:       {Delete, WriteOff, Fail, Fail},
			Deleted:    {Delete, Done, Fail, Fail},
			NotDeleted: {Delete, Done, Fail, Fail},
		},
		true: {
			None:       {Done, Done, Done, Done},
			Sent:       {Done, Wait, Fail, Fail},
			Rejected:   {Done, Wait, Fail, Fail},
			Overdue:    {Done, Done, Done, Done},
			New:        {Done, Done, Done, Done},
			Seen:       {Done, Done, Done, Done},
			Deleted:    {Done, Done, Done, Done},
			NotDeleted: {Done, Done, Done, Done},
		},
	} {
		all.each(func(c Case, want Action) {
			c.Retain = retain
			if got := c.OnDelete(); got != want {
				t.Errorf("%+v: got %d, want %d", c, got, want)
			}
		})
	}
}
