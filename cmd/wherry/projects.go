// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import "github.com/spf13/cobra"

// projectCommands returns the commands that write a project.
func projectCommands() []*cobra.Command { return nil }
