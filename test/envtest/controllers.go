// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package envtest

import (
	"os"
	"slices"
	"strings"
)

// envWithout is the variable with the controllers to leave out, separated by commas.
const envWithout = "WHERRY_WITHOUT_CONTROLLERS"

// DefaultWithoutControllers are the controllers that embedded servers do not run if neither Environment.WithoutControllers nor the
// variable WHERRY_WITHOUT_CONTROLLERS is set. Change it only before the first Start, for example in an init function.
// With Environment.Cluster, the garbage collector runs even if it is named here. controller-runtime has no such variable.
var DefaultWithoutControllers []string

// withoutControllers returns the controllers to leave out, separated by commas.
func (s *APIServer) withoutControllers() string {
	if s.without != nil {
		return strings.Join(s.without, ",")
	}
	if text, set := os.LookupEnv(envWithout); set {
		return text
	}
	// A cluster needs the garbage collector: the pods of a deleted Deployment would stay.
	needed := func(name string) bool { return s.cluster && name == "garbagecollector" }
	return strings.Join(slices.DeleteFunc(slices.Clone(DefaultWithoutControllers), needed), ",")
}
