// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package project

import (
	"fmt"
	"path"
	"strings"

	"golang.org/x/tools/txtar"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/yamlsource"
)

// inBlockStyle converts the manifests among a template's entries to block style, including the
// items to be added to existing kustomizations.
func inBlockStyle(entries []txtar.File) (converted []txtar.File, err error) {
	for _, entry := range entries {
		if name, _, _ := strings.Cut(entry.Name, " @"); path.Ext(name) == ".yaml" {
			entry.Data, err = yamlsource.BlockStyle(entry.Data)
			if err != nil {
				return nil, fmt.Errorf("format %s: %w", name, err)
			}
		}
		converted = append(converted, entry)
	}
	return converted, nil
}
