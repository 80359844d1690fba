// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

//go:build project && !slim

package main

import (
	"k8s.io/apimachinery/pkg/runtime"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
)

// kubebuilder projects register all built-in Kubernetes kinds.
func init() { moreKinds = runtime.NewSchemeBuilder(clientgoscheme.AddToScheme) }
