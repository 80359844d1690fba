// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package yamlsource

import "fmt"

// AddConfiguration adds the named file to the configurations field, which configures kustomize's
// transformers. It does nothing if the file is already listed.
func (k Kustomization) AddConfiguration(name string) error {
	item := "- " + name + "\n"
	node, err := parseItem(item)
	if err != nil {
		return err
	}

	err = k.add(k.File.List("configurations"), item, node)
	if err != nil {
		return fmt.Errorf("%w; add %s to its configurations by hand, and repeat the command", err, name)
	}
	return nil
}
