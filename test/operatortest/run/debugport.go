// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"fmt"
	"hash/crc32"

	"github.com/wherry-dev/wherry/internal/testcontract"
)

// debugPortVariable returns the variable, as NAME=value, that tells the operator which port to
// prefer for its debug page.
//
// The port depends on the data directory, so that an open tab keeps showing the same project. It
// lies outside the ranges from which the cluster and the operator get their other ports.
func debugPortVariable(dataDir string) string {
	const firstPort, ports = 6100, 200
	return fmt.Sprintf("%s=%d", testcontract.DebugPortVariable, firstPort+crc32.ChecksumIEEE([]byte(dataDir))%ports)
}
