// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"fmt"
	"strings"
	"testing"

	gitea "gitea.dev/sdk"

	"github.com/wherry-dev/wherry/internal/expect"
)

// An observer names what an import would overwrite, and writes nothing. The import then changes only
// those fields and adds the key, after which the object manages the resource like any other.
func TestObserveAndThenImport(t *testing.T) {
	f := newParallelFixture(t)
	org := f.createOrgInGitea(f.org.Spec.Name)
	team := f.createTeamInGitea(org.Name, "developers", "Everybody")
	f.org.Spec.ImportID, f.org.Spec.ObserveOnly = fmt.Sprint(org.ID), true
	f.team.Spec.ImportID, f.team.Spec.ObserveOnly = fmt.Sprint(team.ID), true

	f.create(f.org, f.team)
	t.Log(f.awaitReason(f.org, "Observed", "full_name"))
	t.Log(f.awaitReason(f.team, "Observed", "units"))
	expect.Equal(t, "writes of the observers", f.writes(), nil)

	f.patch(f.org, `{"spec":{"observeOnly":false}}`)
	f.patch(f.team, `{"spec":{"observeOnly":false}}`)
	f.awaitReason(f.org, "Reconciled")
	f.awaitReason(f.team, "Reconciled")
	imported := f.orgInGitea()
	expect.Equal(t, "fields of the organization", []string{imported.FullName, imported.Website, imported.Visibility},
		[]string{"The shop", org.Website, org.Visibility})
	expect.Contains(t, "description", imported.Description, org.Description+" [wherry ")
	expect.Equal(t, "units", f.teamInGitea(team.ID).UnitsMap, f.team.Spec.Units)
	expect.Equal(t, "creations", f.sent("POST"), nil)

	f.patch(f.team, `{"spec":{"importID":null}}`)
	f.awaitReason(f.team, "Reconciled")
	f.remove(f.team)
	f.must(f.checkGiteaHas("shop"))
	f.remove(f.org)
	f.must(f.checkGiteaHas())
}

// Deleting an observer deletes nothing, even with the policy Delete.
func TestObserverDeletesNothing(t *testing.T) {
	f := newParallelFixture(t)
	org := f.createOrgInGitea(f.org.Spec.Name)
	f.org.Spec.ImportID, f.org.Spec.ObserveOnly = fmt.Sprint(org.ID), true
	f.create(f.org)
	f.awaitReason(f.org, "Observed")

	f.remove(f.org)

	expect.Equal(t, "writes", f.writes(), nil)
}

// An import that cannot work says why, changes nothing, and can be deleted.
func TestRefusedImports(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		id           func(*fixture) any
		reason, text string
	}{
		"unknown ID": {reason: "NotFound", text: "999999", id: func(*fixture) any { return 999999 }},
		"a name":     {reason: "NotFound", text: "developers", id: func(*fixture) any { return "developers" }},
		"another object's": {
			reason: "Taken", id: func(f *fixture) any { return f.team.Status.ID },
		},
		"another spelling of another object's": {
			reason: "NotFound", id: func(f *fixture) any { return "0" + f.team.Status.ID },
		},
		"in another organization": {
			reason: "NotFound",
			id: func(f *fixture) any {
				return f.createTeamInGitea(f.createOrgInGitea("other-"+f.namespace).Name, "theirs", "").ID
			},
		},
		"the owners": {
			reason: "Refused", text: "lock everybody out",
			id: func(f *fixture) any {
				return f.giteaResult(f.sdk.Organizations.SearchOrgTeams(f.Context(), f.org.Spec.Name, &gitea.SearchTeamsOptions{Query: "Owners"}))[0].ID
			},
		},
		"no room for the key": {
			reason: "Retrying", text: "description",
			id: func(f *fixture) any {
				return f.createTeamInGitea(f.org.Spec.Name, "wordy", strings.Repeat("x", 250)).ID
			},
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := newParallelFixture(t)
			f.deploy(f.org, f.team)
			importer := f.anotherTeam("importer")
			importer.Spec.ImportID = fmt.Sprint(test.id(f))
			writes := f.writes()

			f.create(importer)
			t.Log(f.awaitReason(importer, test.reason, test.text))
			f.remove(importer)

			expect.Equal(t, "writes", f.writes(), writes)
		})
	}
}

// A resource whose key a person has erased is no longer the object's, until an import reclaims it.
func TestErasedKey(t *testing.T) {
	f := newParallelFixture(t)
	f.deploy(f.org, f.team)
	id := f.team.Status.ID
	writes := f.writes()

	f.giteaCall(f.sdk.Organizations.EditTeam(t.Context(), number(id), gitea.EditTeamOption{Name: "theirs", Description: new("By hand")}))
	t.Log(f.awaitReason(f.team, "Lost"))
	f.patch(f.team, `{"spec":{"importID":%q}}`, id)
	message := f.awaitReason(f.team, "Lost")
	expect.Equal(t, "writes", f.writes(), writes)

	f.runCommandIn(message, f.team)
	f.awaitReason(f.team, "Reconciled")
	f.must(f.checkGiteaHas("shop", "shop/developers"))
}
