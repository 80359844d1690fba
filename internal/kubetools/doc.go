// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package kubetools installs the programs that Wherry's tests run, such as kubectl, helm and Gitea.
package kubetools
