// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package server

import (
	"cmp"

	"github.com/wherry-dev/wherry/test/apiserver/controllers"
)

// deprecatedNames maps the old controller names that Options.Without accepts to the current ones.
var deprecatedNames = map[string]string{
	"garbage":         controllers.GarbageCollector,
	"namespaces":      controllers.Namespaces,
	"serviceaccounts": controllers.ServiceAccounts,
}

// without returns the current names of the controllers that o disables, either in Without or
// through a deprecated field.
func (o Options) without() (names []string) {
	for _, name := range o.Without {
		names = append(names, cmp.Or(deprecatedNames[name], name))
	}

	if o.NoNamespaceDeleter {
		names = append(names, controllers.Namespaces)
	}
	if o.NoGarbageCollector {
		names = append(names, controllers.GarbageCollector)
	}
	if o.NoServiceAccounts {
		names = append(names, controllers.ServiceAccounts)
	}
	return names
}
