// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package build

import (
	"fmt"
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/operatortest/internal/missing"
	"github.com/wherry-dev/wherry/test/operatortest/internal/project"
)

const exampleDir = "../../../../examples/operator"

// If a further call of AddToScheme cannot register a missing type, the error says why.
func TestTypesThatNoLineAdds(t *testing.T) {
	const registeredPackage = "github.com/wherry-dev/wherry/examples/operator/api/v1alpha1"
	builder := New(&project.Project{Dir: exampleDir}, t.TempDir(), Coverage{})
	errorByType := map[missing.Type]string{
		{Path: registeredPackage, Name: "Forgotten"}: "although AddToScheme is called",
		{Path: registeredPackage, Name: "Website"}:   "Scheme: mgr.GetScheme()",
		{Path: "net/url", Name: "URL"}:               "its package has no AddToScheme",
	}
	for typ, want := range errorByType {
		err := builder.noteType(t.Context(), typ)

		expect.Contains(t, "error for "+typ.Name, fmt.Sprint(err), want)
		expect.Equal(t, "packages added for "+typ.Name, len(builder.MissingGroups()), 0)
	}
}
