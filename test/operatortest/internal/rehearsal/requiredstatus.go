// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rehearsal

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// requiredInStatus matches the error for a CRD whose default status lacks a required field.
var requiredInStatus = regexp.MustCompile(`openAPIV3Schema\.properties\[status\]\.default\.(\S+): Required value`)

// explainRequiredStatus adds the fix to such an error. It returns any other error, or nil, as it is.
func explainRequiredStatus(err error) error {
	if err == nil {
		return nil
	}

	var fields []string
	for _, match := range requiredInStatus.FindAllStringSubmatch(err.Error(), -1) {
		fields = append(fields, "status."+match[1])
	}
	if len(fields) == 0 {
		return err
	}

	slices.Sort(fields) // each version of the kind may report the same field
	return fmt.Errorf("%w\nThe status has a default, so its fields must be optional. In the Go type, write // +optional above %s, "+
		"in place of any marker that makes it required", err, strings.Join(slices.Compact(fields), " and "))
}
