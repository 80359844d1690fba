// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package readiness_test

import (
	"testing"

	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/controller/keep/internal/keeptest"
	"github.com/wherry-dev/wherry/internal/expect"
)

// countingStatus is the status of an object that is not ready. It counts how often it is encoded.
type countingStatus struct{ encodings *int }

func (s countingStatus) MarshalJSON() ([]byte, error) {
	*s.encodings++
	return []byte(`{"phase": "Pending"}`), nil
}

// The hint about storage searches all other objects, so building it for each one would make a check
// of many pods quadratic.
func TestReadyExplainsOnlyTheObjectThatItReports(t *testing.T) {
	var ofFirst, ofSecond int

	err := keep.Ready(typedWithStatus(countingStatus{&ofFirst}), typedWithStatus(countingStatus{&ofSecond}))

	keeptest.WantError(t, err, "its phase is Pending")
	expect.Equal(t, "encodings of the second object", ofSecond, 1)
}
