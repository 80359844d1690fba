// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package reconciler

import (
	"testing"
)

func TestAddedLabel(t *testing.T) {
	db := &Database{}
	checkSelectorsStay(t, application(db), server(db), service(db))
}

func podLabels(db *Database, part string) map[string]string {
	return addLabel(originalPodLabels(db, part))
}
