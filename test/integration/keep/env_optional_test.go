// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"testing"

	"github.com/wherry-dev/wherry/controller/keep"
)

// With Create, a container gets the first value while the optional source is missing. An apply cannot
// send both entries.
const (
	optionalLevel         = `{name: LEVEL, valueFrom: {configMapKeyRef: {name: tuning, key: level, optional: true}}}`
	defaultBeforeOptional = `[{name: LEVEL, value: info}, ` + optionalLevel + `]`
)

func TestDefaultBeforeAnOptionalSourceIsRefused(t *testing.T) {
	f := newFixture(t)

	err := f.applyChild(deploymentYAML.with(firstContainer+".env", defaultBeforeOptional))

	f.wantStalled(err, "Refused", "the variable LEVEL has a default")
	f.wantGone(f.object(deploymentYAML))
}

// The new child would be refused only after the old one was deleted.
func TestDefaultBeforeAnOptionalSourceDeletesNothing(t *testing.T) {
	f := newFixture(t)
	old := f.mustApplyChild(jobYAML, keep.Replace)

	err := f.applyChild(jobYAML.with(firstContainer+".env", defaultBeforeOptional), keep.Replace)

	f.wantStalled(err, "Refused", "the variable LEVEL has a default")
	f.wantUnchanged(old)
}

func TestDefaultBeforeAnOptionalSourceStallsNoExistingChild(t *testing.T) {
	f := newFixture(t)
	old := f.mustApplyChild(deploymentYAML.with(firstContainer+".env", "["+optionalLevel+"]"))

	f.mustApplyChild(deploymentYAML.with(firstContainer+".env", defaultBeforeOptional))

	f.wantUnchanged(old)
}

func TestVariableThatIsAlwaysOverriddenIsAccepted(t *testing.T) {
	for name, env := range map[string]string{
		"by a required source": `[{name: LEVEL, value: info}, {name: LEVEL, valueFrom: {configMapKeyRef: {name: tuning, key: level}}}]`,
		"by a later value":     `[{name: LEVEL, value: info}, ` + optionalLevel + `, {name: LEVEL, value: debug}]`,
		"by itself":            `[` + optionalLevel + `, ` + optionalLevel + `]`,
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)

			f.mustApplyChild(deploymentYAML.with(firstContainer+".env", env))
		})
	}
}
