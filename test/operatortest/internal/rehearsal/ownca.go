// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rehearsal

import (
	"context"
	"fmt"

	"github.com/wherry-dev/wherry/test/internal/deadline"
)

// warnOfMissingCAs warns about each webhook that worked only because the rehearsal gave it a CA.
// Call it at the end of a run, because the operator may inject its own CA at any time.
func (r *Rehearsal) warnOfMissingCAs() {
	suspects := r.project.WithoutSourceOfCA()
	if len(suspects) == 0 || r.healthy.Err() != nil {
		return
	}

	ctx, cancel := deadline.WithGrace(context.Background(), timeout)
	defer cancel()
	unchanged, err := r.installer.WithStandInCA(ctx)
	if err != nil {
		r.options.warn(fmt.Sprintf("cannot check whether the operator has given its webhooks a CA: %v", err))
		return
	}

	for _, description := range suspects {
		if unchanged.Has(description) {
			r.options.warn(description + " has a CA only from the test. The manifests show no source of one, and the operator did not " +
				"replace it during the test. Unless OLM or another program provides a CA, its webhooks fail in a real cluster: " +
				"enable cert-manager in the manifests.")
		}
	}
}
