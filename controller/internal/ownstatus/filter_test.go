// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package ownstatus

import (
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/controller/event"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func at(uid types.UID, version string) *metav1.PartialObjectMetadata {
	return &metav1.PartialObjectMetadata{ObjectMeta: metav1.ObjectMeta{UID: uid, ResourceVersion: version}}
}

// TestOnlyTheOwnWriteIsDropped has a write of version 5 of the object "a".
func TestOnlyTheOwnWriteIsDropped(t *testing.T) {
	for name, c := range map[string]struct {
		answer   string
		after    time.Duration // from the event to the answer
		uid      types.UID
		from, to string
		passes   bool
	}{
		"own write":                    {"6", 0, "a", "5", "6", false},
		"event before the answer":      {"6", maxAnswerWait / 2, "a", "5", "6", false},
		"answer too late":              {"6", time.Minute, "a", "5", "6", true},
		"joined with a later change":   {"6", 0, "a", "5", "7", true},
		"joined with an earlier one":   {"6", 0, "a", "4", "6", true},
		"next change":                  {"6", 0, "a", "6", "7", true},
		"resync":                       {"6", 0, "a", "5", "5", true},
		"another object":               {"6", 0, "b", "5", "6", true},
		"write failed or did nothing":  {"5", 0, "a", "5", "6", true},
		"resync after such a write":    {"5", 0, "a", "5", "5", true},
		"somebody else was the faster": {"5", maxAnswerWait / 2, "a", "5", "6", true},
	} {
		synctest.Test(t, func(t *testing.T) {
			f, obj := New(), at("a", "5")
			end := f.Begin(obj)
			time.AfterFunc(c.after, func() {
				obj.ResourceVersion = c.answer
				end()
			})
			synctest.Wait()
			if got := f.Update(event.UpdateEvent{ObjectOld: at(c.uid, c.from), ObjectNew: at(c.uid, c.to)}); got != c.passes {
				t.Errorf("%s: passes is %t", name, got)
			}
			time.Sleep(c.after)
			synctest.Wait()
			if got := f.IsOutdated(at("a", "5")); got != (c.answer != "5") {
				t.Errorf("%s: outdated is %t", name, got)
			}
		})
	}
}
