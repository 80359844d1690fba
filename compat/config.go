// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package controllerruntime

import "sigs.k8s.io/controller-runtime/pkg/client/config"

// GetConfig is config.GetConfig.
var GetConfig = config.GetConfig
