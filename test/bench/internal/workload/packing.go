// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package workload

const (
	// ManyApps is how many Apps the replay serves for repeated and concurrent Lists.
	ManyApps = 3000
	// Rules is the namespace in which those Apps consist mostly of medium strings.
	Rules = "rules"
)
