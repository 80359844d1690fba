// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package controllers

// Garbage is an old name for the garbage collector.
//
// Deprecated: Use [GarbageCollector].
const Garbage = "garbage"

// deprecatedNames maps old controller names to current ones. Start accepts the old names, but Names
// does not return them.
var deprecatedNames = map[string]string{
	Garbage:           GarbageCollector,
	"namespaces":      Namespaces,
	"serviceaccounts": ServiceAccounts,
}

// startFunc returns the function that starts a controller, or nil if the name is unknown.
func startFunc(name string) func(*Set) error {
	if current, ok := deprecatedNames[name]; ok {
		name = current
	}
	return table[name]
}
