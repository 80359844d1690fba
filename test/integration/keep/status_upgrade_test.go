// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/interceptor"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/internal/expect"
)

// In these tests, an earlier release has stored conditions that the new CRD does not allow. Newer
// servers tolerate some invalid values while they are unchanged, which is called ratcheting. The
// tests must pass both with and without it.

// The versions in testdata/upgraded_sites.yaml.
const (
	oldSchema    = "old"
	atomicSchema = "atomic"
	mapSchema    = "map"
)

// Conditions of the earlier release.
const (
	oldTime             = `"lastTransitionTime":"2020-01-01T00:00:00Z"`
	oldReady            = `{"type":"Ready","status":"True","reason":"Running","message":"",` + oldTime + `}`
	oldNotReady         = `{"type":"Ready","status":"False","reason":"Starting","message":"",` + oldTime + `}`
	bareReady           = `{"type":"Ready","status":"True"}`
	bareAvailable       = `{"type":"Available","status":"True"}`
	scannedWithASpace   = `{"type":"Scanned","status":"True","reason":"no findings","message":"done",` + oldTime + `}`
	availableWithAYes   = `{"type":"Available","status":"yes","reason":"Up","message":"",` + oldTime + `}`
	availableWithNoTime = `{"type":"Available","status":"True","reason":"Up","message":""}`
)

// upgradeFixture has a Site of the group upgraded.example.com.
type upgradeFixture struct {
	*fixture
	client client.WithWatch // its writes are validated with the new schema
}

func newUpgradeFixture(t *testing.T, newSchema string, storedConditions ...string) *upgradeFixture {
	f := newFixture(t)
	old := f.object(`{apiVersion: upgraded.example.com/old, kind: Site, metadata: {name: a}, spec: {}}`)
	f.create(old)
	f.patchStatus(old, `{"conditions":[`+strings.Join(storedConditions, ",")+`]}`)

	version := schema.GroupVersion{Group: "upgraded.example.com", Version: newSchema}
	newScheme := runtime.NewScheme()
	newScheme.AddKnownTypes(version, &Site{}, &SiteList{})
	metav1.AddToGroupVersion(newScheme, version)
	c, err := client.NewWithWatch(adminConfig, client.Options{Scheme: newScheme, Mapper: liveClient.RESTMapper()})
	f.must(err)
	return &upgradeFixture{fixture: f, client: c}
}

func (f *upgradeFixture) stored() *Site {
	site := &Site{}
	f.must(f.client.Get(f.Context(), client.ObjectKeyFromObject(f.site), site))
	return site
}

func (f *upgradeFixture) reconcile(work func(context.Context, *Site) error) error {
	f.site = f.stored()
	return f.runStatusWith(f.client, work)
}

// wantStored checks all stored conditions of one type. Each is written as "status/reason".
func (f *upgradeFixture) wantStored(conditionType string, want ...string) {
	f.Helper()
	var got []string
	for _, c := range f.stored().Status.Conditions {
		if c.Type == conditionType {
			got = append(got, fmt.Sprintf("%s/%s", c.Status, c.Reason))
		}
	}
	expect.Equal(f, "conditions of the type "+conditionType, got, want)
}

func waitForPods(context.Context, *Site) error { return keep.Waiting("Starting", "no pod is ready") }

// Whatever an earlier release has left, there is one Ready, it follows the work, and the writes
// end.
func TestReadyFollowsTheWorkDespiteOldConditions(t *testing.T) {
	tests := map[string][]string{
		"no reason and no time":        {oldReady, bareAvailable},
		"no time":                      {oldReady, availableWithNoTime},
		"a reason with a space":        {scannedWithASpace, oldReady},
		"Ready=False without a time":   {`{"type":"Ready","status":"False"}`},
		"Ready twice":                  {oldReady, oldReady},
		"an incomplete Ready twice":    {bareReady, bareAvailable, bareReady},
		"Ready=True after Ready=False": {oldNotReady, oldReady},
	}
	for name, conditions := range tests {
		for _, newSchema := range []string{atomicSchema, mapSchema} {
			t.Run(name+"/"+newSchema, func(t *testing.T) {
				f := newUpgradeFixture(t, newSchema, conditions...)

				f.must(f.reconcile(waitForPods))
				f.wantStored("Ready", "False/Starting")

				f.must(f.reconcile(doNothing))
				f.wantStored("Ready", "True/Reconciled")

				versionBefore := f.stored().ResourceVersion
				f.must(f.reconcile(doNothing))
				expect.Equal(t, "resourceVersion after one more reconcile", f.stored().ResourceVersion, versionBefore)
			})
		}
	}
}

// A repair keeps all of a condition that the schema allows.
func TestRepairKeepsWhatAConditionSays(t *testing.T) {
	const maxMessage = 32768
	verbose := `{"type":"Logged","status":"False","reason":"Full","message":"` + strings.Repeat("x", maxMessage+1) + `"}`
	f := newUpgradeFixture(t, atomicSchema, bareAvailable, scannedWithASpace, verbose)

	f.must(f.reconcile(doNothing))

	f.wantStored("Available", "True/Unspecified")
	f.wantStored("Scanned", "True/InvalidReason")
	f.wantStored("Logged", "False/Full")
	conditions := f.stored().Status.Conditions
	expect.Equal(t, "message of Scanned", conditions[1].Message, `done (the reason "no findings" is not one word in CamelCase)`)
	expect.Equal(t, "year of Scanned", conditions[1].LastTransitionTime.UTC().Year(), 2020)
	expect.Equal(t, "length of the long message", len(conditions[2].Message), maxMessage)
}

// If only Status repaired, it would store the note of a failed SaveStatus, and the action would
// never run.
func TestSaveStatusRepairsOldConditions(t *testing.T) {
	for _, newSchema := range []string{atomicSchema, mapSchema} {
		t.Run(newSchema, func(t *testing.T) {
			f := newUpgradeFixture(t, newSchema, bareReady, bareAvailable, bareReady)
			actions := 0
			actOnce := func(ctx context.Context, site *Site) error {
				if site.Status.Phase == "" {
					site.Status.Phase = "Migrating"
					if err := keep.SaveStatus(ctx, f.client, site); err != nil {
						return err
					}
					actions++
				}
				return waitForPods(ctx, site)
			}

			f.must(f.reconcile(actOnce))
			f.must(f.reconcile(actOnce))

			expect.Equal(t, "actions", actions, 1)
			f.wantStored("Ready", "False/Starting")
		})
	}
}

// The server tolerates another controller's invalid reason only as long as nobody changes it.
// Sending an invalid condition back unchanged works only with both validation ratcheting and
// listType=map.
func TestToleratedReasonIsNotRepaired(t *testing.T) {
	f := newUpgradeFixture(t, mapSchema, scannedWithASpace, oldReady, bareAvailable)
	updateAsScanner := func(site *Site) error {
		scanned := metav1.Condition{Type: "Scanned", Status: "True", Reason: "no findings", Message: "done again"}
		meta.SetStatusCondition(&site.Status.Conditions, scanned)
		return f.client.Status().Update(t.Context(), site, client.DryRunAll)
	}
	probe := f.stored()
	meta.RemoveStatusCondition(&probe.Status.Conditions, "Available")
	hasRatcheting := updateAsScanner(probe) == nil
	t.Log("the server has ratcheting:", hasRatcheting)

	f.must(f.reconcile(waitForPods))

	f.wantStored("Available", "True/Unspecified")
	if hasRatcheting {
		f.wantStored("Scanned", "True/no findings")
		f.must(updateAsScanner(f.stored()))
	} else {
		f.wantStored("Scanned", "True/InvalidReason")
	}
}

// A CRD without the rules of metav1.Condition causes no repair.
func TestAcceptedConditionsAreNotRepaired(t *testing.T) {
	f := newUpgradeFixture(t, oldSchema, bareAvailable, scannedWithASpace)
	before := f.stored().Status.Conditions

	f.must(f.reconcile(waitForPods))

	expect.Equal(t, "the other conditions", f.stored().Status.Conditions[:2], before)
}

// Work that builds a stored condition without a time keeps the repaired one. A new time in each
// reconcile would cause an endless loop.
func TestRebuiltConditionIsRepairedOnlyOnce(t *testing.T) {
	f := newUpgradeFixture(t, mapSchema, bareAvailable)
	f.must(f.reconcile(rebuildAvailable))
	versionBefore := f.stored().ResourceVersion
	writes := f.countStatusWrites()

	f.must(f.reconcile(rebuildAvailable))

	expect.Equal(t, "writes", *writes, 0)
	expect.Equal(t, "resourceVersion", f.stored().ResourceVersion, versionBefore)
}

// Status does not take turns with a program that appends its own Ready whenever that is missing.
func TestSecondReadyAloneCausesNoWrite(t *testing.T) {
	for name, reason := range map[string]string{"a valid reason": "Starting", "a reason that is replaced": "still starting"} {
		t.Run(name, func(t *testing.T) {
			f := newUpgradeFixture(t, atomicSchema, oldReady)
			theirReady := f.stored().Status.Conditions[0]
			wait := func(context.Context, *Site) error { return keep.Waiting(reason, "no pod is ready") }
			f.must(f.reconcile(wait))
			theirs := f.stored()
			theirs.Status.Conditions = append(theirs.Status.Conditions, theirReady)
			f.must(f.client.Status().Update(t.Context(), theirs))

			f.must(f.reconcile(wait))

			expect.Equal(t, "resourceVersion", f.stored().ResourceVersion, theirs.ResourceVersion)
		})
	}
}

// If the server also rejects what the work has set, old conditions must not block Ready=False.
func TestRejectedStatusEndsReadyDespiteOldConditions(t *testing.T) {
	f := newUpgradeFixture(t, mapSchema, oldReady, bareAvailable, oldReady)

	err := f.reconcile(func(ctx context.Context, site *Site) error {
		meta.SetStatusCondition(&site.Status.Conditions, metav1.Condition{Type: "Degraded", Status: "maybe", Reason: "Slow"})
		return waitForPods(ctx, site)
	})

	f.wantError(err, `Unsupported value: "maybe"`)
	f.wantStored("Ready", "False/Retrying")
}

// After an outage, both Ready=False and the whole status that follows it need the repair.
func TestOutageLosesNoFieldDespiteOldConditions(t *testing.T) {
	f := newUpgradeFixture(t, mapSchema, oldReady, bareAvailable)
	failuresLeft := 2
	f.client = interceptor.NewClient(f.client, interceptor.Funcs{SubResourcePatch: func(
		ctx context.Context, c client.Client, _ string, obj client.Object, patch client.Patch, opts ...client.SubResourcePatchOption,
	) error {
		if failuresLeft > 0 {
			failuresLeft--
			return apierrors.NewInternalError(errors.New("database is locked"))
		}
		return c.Status().Patch(ctx, obj, patch, opts...)
	}})

	err := f.reconcile(recordTransition)

	f.wantError(err, "database is locked")
	f.wantStored("Ready", "False/Starting")
	expect.Equal(t, "phase", f.stored().Status.Phase, "Migrating")
}

// Status cannot know what "yes" means. The error names the condition, and its advice works.
func TestInvalidStatusOfAnOldConditionIsExplained(t *testing.T) {
	f := newUpgradeFixture(t, atomicSchema, oldReady, availableWithAYes)

	err := f.reconcile(waitForPods)
	f.wantError(err, `the stored condition "Available": correct it, or remove it with meta.RemoveStatusCondition`)
	f.wantStored("Available", "yes/Up")

	f.must(f.reconcile(func(ctx context.Context, site *Site) error {
		meta.RemoveStatusCondition(&site.Status.Conditions, "Available")
		return waitForPods(ctx, site)
	}))
	f.wantStored("Ready", "False/Starting")
}
