// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"fmt"
	"hash/crc32"
	"net"
	"slices"

	"github.com/wherry-dev/wherry/internal/testcontract"
)

const (
	debugFlag = "--pprof-bind-address="

	// anyDebugPort is the argument that a project's Makefile passes before those of the user.
	anyDebugPort = debugFlag + "127.0.0.1:0"
)

// debugAddress returns the preferred address of the debug page for a data directory.
//
// Each directory has its own port, because two projects that start together would both find a
// common one free, and one operator would then fail. The ports lie below those that the system
// gives to outgoing connections.
func debugAddress(dataDir string) string {
	const firstPort, ports = 20000, 10000
	return fmt.Sprintf("127.0.0.1:%d", firstPort+crc32.ChecksumIEEE([]byte(dataDir))%ports)
}

// preferDebugAddress replaces the Makefile's request for any port with address if that is free, so
// that an open tab survives a restart.
func preferDebugAddress(args []string, address string) []string {
	if len(args) == 0 || args[0] != anyDebugPort {
		return args
	}

	listener, err := net.Listen("tcp", address)
	if err != nil || listener.Close() != nil {
		return args
	}
	return slices.Concat([]string{debugFlag + address}, args[1:])
}

// debugPortVariable returns the variable, as NAME=value, that tells the operator which port to
// prefer for its debug page.
//
// The port depends on the data directory, so that an open tab keeps showing the same project. It
// lies outside the ranges from which the cluster and the operator get their other ports.
func debugPortVariable(dataDir string) string {
	const firstPort, ports = 6100, 200
	return fmt.Sprintf("%s=%d", testcontract.DebugPortVariable, firstPort+crc32.ChecksumIEEE([]byte(dataDir))%ports)
}
