// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"encoding/base64"
	"fmt"
	"strings"
	"testing"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
)

// The API server quotes the values of a malformed Secret in its error. Apply must remove them,
// because the error goes into the log and the owner's status. It must still name the mistake.
func TestRejectedSecretShowsNoValue(t *testing.T) {
	// The password has only digits, so YAML reads it as a number unless it is quoted.
	const password = "73914628"
	encodedPassword := base64.StdEncoding.EncodeToString([]byte(password))
	secretWith := func(fields string) manifest {
		fields = strings.ReplaceAll(fields, "$PASSWORD", password)
		return manifest("{apiVersion: v1, kind: Secret, metadata: {name: login}, " + fields + "}")
	}
	validSecret := secretWith(`stringData: {password: "$PASSWORD"}`)

	tests := map[string]struct{ fields, wantError string }{
		"a list as stringData":     {fields: `stringData: [{password: "$PASSWORD"}]`, wantError: "stringData"},
		"a number in stringData":   {fields: `stringData: {pin: $PASSWORD}`, wantError: "pin"},
		"a list as data":           {fields: `data: ["$PASSWORD"]`, wantError: "data"},
		"a list beside stringData": {fields: `data: ["$PASSWORD"], stringData: {a: "$PASSWORD"}`, wantError: "data"},
		"a number in data":         {fields: `data: {pin: $PASSWORD}`, wantError: "data.pin"},
		"a map in data":            {fields: `data: {config: {password: "$PASSWORD"}}`, wantError: "data.config"},
		"several wrong values":     {fields: `data: {pin1: $PASSWORD, pin2: ["$PASSWORD"]}`, wantError: "data.pin"},
		"not base64":               {fields: `data: {password: "$PASSWORD!"}`, wantError: "base64"},
		"indented under type":      {fields: `type: {stringData: {password: "$PASSWORD"}}`, wantError: "type"},
		"indented under immutable": {fields: `immutable: {password: "$PASSWORD"}`, wantError: "immutable"},
		"an unknown field":         {fields: `stringdata: {password: "$PASSWORD"}`, wantError: "stringdata"},
		"an invalid key":           {fields: `stringData: {"a b": "$PASSWORD"}`, wantError: "a b"},
		"an invalid Docker config": {
			fields:    `type: kubernetes.io/dockerconfigjson, stringData: {.dockerconfigjson: "$PASSWORD"}`,
			wantError: "dockerconfigjson",
		},
		// This value looks like a line of the server's own message.
		"lines as stringData": {
			fields:    `stringData: "a\n  .$PASSWORD: expected b, got $PASSWORD"`,
			wantError: "stringData",
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			invalidSecret := secretWith(test.fields)
			wantRefusedWithoutLeak := func(secret client.Object) {
				t.Helper()
				err := f.runStatus(func(ctx context.Context, site *Site) error {
					return defaultSet.Apply(ctx, liveClient, site, secret)
				})

				f.wantStalled(err, "Refused", test.wantError)
				f.wantConditions(stalled("Refused"))
				errorAndStatus := fmt.Sprintf("%+v %v", err, f.site.Status)
				f.wantNoSubstring(errorAndStatus, password)
				f.wantNoSubstring(errorAndStatus, encodedPassword)
			}

			// A creation.
			wantRefusedWithoutLeak(f.object(invalidSecret))

			// An update.
			f.mustApplyChild(validSecret)
			wantRefusedWithoutLeak(f.object(invalidSecret))

			// A replacement.
			f.mustApplyChild(validSecret)
			wantRefusedWithoutLeak(keep.With(f.object(invalidSecret), keep.Replace))

			// The valid Secret can still be applied.
			f.mustApplyChild(validSecret)
		})
	}
}
