// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package controllerruntime

import "sigs.k8s.io/controller-runtime/pkg/client/config"

// GetConfig loads the configuration for the API server. It is an alias of [config.GetConfig].
var GetConfig = config.GetConfig
