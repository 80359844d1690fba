// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package operatortest

import (
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/runtime/schema"
)

// warnOfLostFields warns about fields that a conversion may have lost, with one line per finding.
// The advice goes on a separate line that is identical for all versions of the kind, so that
// warnOfTypos prints it only once.
func (r *report) warnOfLostFields(kind string, findings []string, advice string) {
	if len(findings) == 0 {
		return
	}

	r.warnOfTypos(fmt.Sprintf("warning: converting %s objects may lose data. %s "+
		"If a field needs specific values, set them in a sample of its version, and call CheckConversion with that sample. "+
		"If you drop, move or compute a field on purpose, pass its path to CheckConversion.\n", kind, advice))
	for _, finding := range findings {
		r.warnOfTypos(fmt.Sprintf("warning: in a %s, %s.\n", kind, finding))
	}
}

// A storedOnlyLoss is a pending warning from CheckConversion. It lists fields that exist only in a
// kind's storage version and were lost in a round trip through the sample's version. The warning
// waits until the end of the test, because a later CheckConversion call can make it unnecessary.
type storedOnlyLoss struct {
	kind     schema.GroupKind
	findings []string
	advice   string
}

// postponeWarning saves loss for warnOfStoredOnlyLosses, which runs at the end of the test.
func (r *report) postponeWarning(loss storedOnlyLoss) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.storedOnlyLosses = append(r.storedOnlyLosses, loss)
}

// noteSampleOfStorageVersion records that CheckConversion was given kind in its storage version.
func (r *report) noteSampleOfStorageVersion(kind schema.GroupKind) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.convertedFromStorage = append(r.convertedFromStorage, kind)
}

// warnOfStoredOnlyLosses prints the postponed warnings. It skips kinds that were also checked with
// a sample of their storage version, because that sample holds the values that the conversion needs
// and so gives a better verdict on the same fields.
func (r *report) warnOfStoredOnlyLosses() {
	r.mu.Lock()
	losses, convertedFromStorage := r.storedOnlyLosses, r.convertedFromStorage
	r.mu.Unlock()

	for _, loss := range slices.Backward(losses) { // the latest call comes first, as with t.Cleanup
		if !slices.Contains(convertedFromStorage, loss.kind) {
			r.warnOfLostFields(loss.kind.Kind, loss.findings, loss.advice)
		}
	}
}
