// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package compiler

import (
	"strings"
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
)

// WithFewerCollections adds GOGC=400 to an environment, unless the user has chosen a value.
func TestUsersSettingStays(t *testing.T) {
	for _, tc := range []struct{ name, env, want string }{
		{name: "unset", env: "HOME=/h", want: "HOME=/h GOGC=400"},
		{name: "empty", env: "GOGC= HOME=/h", want: "GOGC= HOME=/h GOGC=400"}, // The last one wins.
		{name: "a number", env: "GOGC=50 HOME=/h", want: "GOGC=50 HOME=/h"},
		{name: "off", env: "HOME=/h GOGC=off", want: "HOME=/h GOGC=off"},
	} {
		got := WithFewerCollections(strings.Fields(tc.env))

		expect.Equal(t, "environment if GOGC is "+tc.name, got, strings.Fields(tc.want))
	}
}
