// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package config

import (
	"cmp"
	"flag"
	"sync"
)

// KubeconfigFlagName is the name of the flag for the path of a kubeconfig file.
const KubeconfigFlagName = "kubeconfig"

// registered is the flag from the last call of RegisterFlags.
var registered struct {
	sync.Mutex
	flag *flag.Flag
	path string // the value of every flag that RegisterFlags has defined, whichever set is parsed
}

// The package documentation explains why the flag is registered on import.
func init() {
	RegisterFlags(flag.CommandLine)
}

// RegisterFlags registers the flag --kubeconfig with fs, which GetConfig then uses. If fs already has a flag of
// that name, GetConfig uses that one. Nil means flag.CommandLine.
func RegisterFlags(fs *flag.FlagSet) {
	if fs == nil {
		fs = flag.CommandLine
	}
	registered.Lock()
	defer registered.Unlock()
	if fs.Lookup(KubeconfigFlagName) == nil {
		fs.StringVar(&registered.path, KubeconfigFlagName, "", "Path to a kubeconfig file. Only required outside of a cluster.")
	}
	registered.flag = fs.Lookup(KubeconfigFlagName)
}

// flagPath returns the current value of the flag or, if that is empty, of a flag that RegisterFlags has defined in another set.
func flagPath() string {
	registered.Lock()
	defer registered.Unlock()
	return cmp.Or(registered.flag.Value.String(), registered.path)
}
