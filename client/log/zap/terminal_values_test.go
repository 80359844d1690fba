// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package zap

import (
	"bytes"
	"math"
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
)

// A later read would show a wrong value, and would race with the value's owner.
func TestTerminalReadsValuesOnce(t *testing.T) {
	var out bytes.Buffer
	labels := map[string]string{"app": "old"}
	data := []byte{0, 0, 0}
	notJSON := map[string]float64{"limit": math.Inf(1)}
	log := New(WriteTo(&out), Encoder(newTerminalEncoder(false)()))
	log = log.WithValues("labels", labels, "data", data, "notJSON", notJSON)

	labels["app"] = "new"
	data[0] = 255
	notJSON["limit"] = 1
	log.Info("done")

	expect.Contains(t, "line", out.String(), `done data="AAAA" labels={"app":"old"} notJSON=map[limit:+Inf]`)
}

func TestTerminalSurvivesAValueThatContainsItself(t *testing.T) {
	var out bytes.Buffer
	cycle := map[string]any{}
	cycle["self"] = cycle
	log := New(WriteTo(&out), Encoder(newTerminalEncoder(false)()))

	log.WithValues("ahead", cycle).Info("done", "value", cycle)

	expect.Contains(t, "line", out.String(), `ahead="json: unsupported value`)
	expect.Contains(t, "line", out.String(), `value="json: unsupported value`)
}
