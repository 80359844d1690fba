// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package workload

import "time"

// On the simulated day, the Deployment of each of DayApps Apps gets a new status once per
// DayInterval. That makes DayEvents events, none of which needs a write.
const (
	DayApps     = 10
	DayInterval = 5 * time.Minute
	DayEvents   = DayApps * int(24*time.Hour/DayInterval)
)
