// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package versions

import (
	"fmt"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/change"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/gosource"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/project"
)

// Every version except the stored one has a generated conversion test. The test makes two round
// trips, one starting from the version's own sample and one from the stored version's, because each
// version may have fields that the other lacks.

// conversionTestTemplate generates a test that sends a version's sample manifest to the API
// server, and checks that the conversion to the stored version and back loses nothing.
const conversionTestTemplate = "spoke_test"

// addConversionTest writes the conversion test of v. If the stored version has no sample, the test
// starts only from v.
func addConversionTest(p *project.Project, v, stored project.Values) error {
	storedSample, err := readSample(p, stored)
	hasStoredSample := err == nil && len(storedSample.own()) > 0
	if hasStoredSample {
		v.Stored = &stored
	}
	return project.Render(p, v, conversionTestTemplate)
}

// isTestEdited reports whether v has a conversion test that matches none of the generated forms.
func isTestEdited(p *project.Project, v, stored project.Values) bool {
	fromBothVersions := v
	fromBothVersions.Stored = &stored
	return project.HandWritten(p, v.ConversionTest(), v, conversionTestTemplate) &&
		project.HandWritten(p, v.ConversionTest(), fromBothVersions, conversionTestTemplate)
}

// swapConversionTests moves the conversion test during a promotion. The new stored version no
// longer needs its test, because its objects are not converted, while the old one needs a test from
// now on. A test that the user has edited is never removed.
func (p promotion) swapConversionTests() error {
	files := p.project.Files
	oldHasTest := files.Has(p.from.ConversionTest())
	oldHasSample := files.Has(p.from.SampleFile())
	if !oldHasTest && !oldHasSample {
		// No replacement can be generated without a sample, so the new version keeps its test.
		return nil
	}

	if !isTestEdited(p.project, p.to, p.from) {
		files.Remove(p.to.ConversionTest())
	}

	if oldHasTest {
		return nil
	}
	return addConversionTest(p.project, p.from, p.to)
}

// switchConversionTests updates the conversion tests of any further versions, which still use the
// old stored version and would keep it from being retired. It switches them to the new stored
// version. Tests that the user has edited are left alone, and the advice lists those that still use
// the old version.
func (p promotion) switchConversionTests() (advice string, err error) {
	var leftToUser []string
	for _, version := range p.project.Config.Versions(p.from.GroupKind()) {
		v := withSample(p.project, version)
		if v.Version == p.from.Version || !p.project.Files.Has(v.ConversionTest()) {
			continue
		}
		test, err := p.project.ReadGo(v.ConversionTest())
		if err != nil {
			return "", err
		}
		if !usesVersion(test, p.from, []string{p.from.Kind}) {
			continue
		}

		canSwitch := v.Version != p.to.Version && p.project.Files.Has(p.to.SampleFile())
		if !canSwitch || isTestEdited(p.project, v, p.from) {
			leftToUser = append(leftToUser, test.Name)
			continue
		}
		if err := p.project.EditGo(test.Name, p.switchStoredVersion); err != nil {
			return "", err
		}
	}

	title := fmt.Sprintf("These tests were kept as they are, and still use %s. If they list fields that may be lost, "+
		"list those in %s too.\nChange or remove these tests before you retire %[1]s:", p.from.Version, p.from.ConversionTest())
	return change.Listing(title, leftToUser), nil
}

// switchStoredVersion replaces the old stored version in an unedited conversion test.
func (p promotion) switchStoredVersion(test *gosource.File) error {
	move := gosource.Move{From: p.from.APIPackage(), To: p.to.APIPackage(), As: p.to.Version}
	if err := test.Redirect(move, func(gosource.Reference) bool { return true }); err != nil {
		return err
	}
	return p.switchSample(test)
}
