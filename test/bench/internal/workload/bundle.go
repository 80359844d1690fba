// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package workload

// These constants are shared by programs/bundle and the benchmark that runs it.
const (
	// Bundle is the name of the ConfigMap with certificates, in the namespace of the App that owns
	// its copies.
	Bundle = "bundle"
	// BundleCopy is the name of each copy.
	BundleCopy = "trusted-certificates"
	// WantsBundle labels the namespaces that should receive a copy.
	WantsBundle = "bench.example.com/wants-bundle"
)
