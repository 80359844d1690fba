// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package kubetools provides kubectl, helm and Gitea to the tests of Wherry that run them.
package kubetools
