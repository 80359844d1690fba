// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package config loads the configuration to connect to the API server.
//
// It uses the first of these that applies:
//
//  1. the file given by the flag --kubeconfig,
//  2. the files listed in the environment variable KUBECONFIG, merged,
//  3. the service account of the pod that the program runs in,
//  4. the file .kube/config in the user's home directory, or
//     clientcmd.RecommendedHomeFile if the program has set it.
//
// If the flag or the variable is set and the file does not exist, that is an error. The search does not
// continue, because the program would then connect to another cluster than intended.
//
// Importing the package registers the flag --kubeconfig with flag.CommandLine, as controller-runtime does:
// programs written for it use the flag without registering it. A program with its own flag set calls
// [RegisterFlags].
package config
