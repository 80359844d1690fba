// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package container

import (
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"strings"
)

var (
	// shellVariables is the environment before a test has changed it.
	shellVariables = os.Environ()

	thisMachine = regexp.MustCompile(`\blocalhost\b|\b127(\.\d+){3}\b|\[::1]`)
)

// SetByTest returns the entries of this process's environment that it has not inherited.
func SetByTest() []string {
	return slices.DeleteFunc(os.Environ(), func(entry string) bool { return slices.Contains(shellVariables, entry) })
}

// ReplacedVariables returns a warning for each inherited variable that the manifests override with
// a different value. The warnings never show values, which may be credentials.
func (c *Container) ReplacedVariables() []string {
	var warnings []string
	for _, v := range c.replaced() {
		const format = "warning: the manifests set %s, so the operator does not get the value from your environment."
		warnings = append(warnings, fmt.Sprintf(format, v.name))
	}
	return warnings
}

// IgnoredFakes returns the names of the replaced variables that were meant for the operator: those
// that the test has set, and those that name this machine where the manifests name another. Any
// other, such as a shell's TZ or AWS_REGION, differs by chance.
func (c *Container) IgnoredFakes() (names []string) {
	setByTest := SetByTest()
	for _, v := range c.replaced() {
		isLocal := thisMachine.MatchString(v.own) && !thisMachine.MatchString(v.shipped)
		isProxySetting := strings.HasSuffix(strings.ToUpper(v.name), "_PROXY") // many shells name localhost there
		if slices.Contains(setByTest, v.name+"="+v.own) || (isLocal && !isProxySetting) {
			names = append(names, v.name)
		}
	}
	return names
}

// A replacement is a variable to which this process and the manifests give different values.
type replacement struct{ name, own, shipped string }

func (c *Container) replaced() (all []replacement) {
	_, values := c.environment(io.Discard)
	for _, v := range c.project.Pod.Container.Env {
		// Skip GOMEMLIMIT, which every project's manifest sets and many CI pods set for their own
		// purposes, and KUBECONFIG and HOME, which an operator under test does not inherit.
		_, overridden := c.overrides[v.Name]
		if overridden || v.ValueFrom != nil || slices.Contains([]string{"GOMEMLIMIT", "KUBECONFIG", "HOME"}, v.Name) {
			continue
		}

		if own, isSet := os.LookupEnv(v.Name); isSet && own != values[v.Name] {
			all = append(all, replacement{name: v.Name, own: own, shipped: values[v.Name]})
		}
	}
	return all
}
