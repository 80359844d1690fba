// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package project

import (
	"bytes"
	"fmt"
	"path"
	"strings"

	"golang.org/x/tools/txtar"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/yamlsource"
)

// ManagerFile is the manifest that contains the operator's Deployment.
const ManagerFile = "config/manager/manager.yaml"

// HasFlowStyle reports whether manager, the content of a ManagerFile, uses the flow-style YAML, as
// in {a: b}, that releases before 0.17.0 wrote.
func HasFlowStyle(manager []byte) bool {
	return bytes.Contains(manager, []byte("{matchLabels: *labels}"))
}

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
