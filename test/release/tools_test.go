// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

//go:build unix

package main

import (
	"io"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/wherry-dev/wherry/internal/kubetools"
)

// installing keeps parallel tests from installing the same program at once.
var installing sync.Mutex

// pathWithTools returns a PATH with all programs that the tests run.
func pathWithTools(t *testing.T) string {
	installing.Lock()
	defer installing.Unlock()

	path, err := kubetools.Path(t.Context(), "kubectl", "helm", "curl", "crane", "openssl", "zsh")
	must(t, err)
	return path
}

// portsTried counts the candidates of all calls of freePort, so that none is tried twice.
var portsTried atomic.Int32

// freePort returns a port that stays free until a program listens on it: no other call returns it,
// and it is below the ranges of envtest and of outgoing connections.
func freePort(t *testing.T) string {
	t.Helper()
	const first, count = 11000, 9000
	for range count {
		// The process ID keeps concurrent test binaries apart.
		port := strconv.Itoa(first + (os.Getpid()*100+int(portsTried.Add(1)))%count)
		if listener, err := net.Listen("tcp", "127.0.0.1:"+port); err == nil {
			must(t, listener.Close())
			return port
		}
	}

	t.Fatalf("no port from %d to %d is free", first, first+count-1)
	return ""
}

// startRegistry starts an image registry on loopback and returns its address. It pushes an image
// that contains only the file /base, and sets BASE_IMAGE to it in the terminal.
func (term *terminal) startRegistry(t *testing.T) string {
	t.Helper()
	address := "127.0.0.1:" + freePort(t)
	term.env = append(term.env, "BASE_IMAGE="+address+"/base:v1", "DOCKER_CONFIG="+t.TempDir())
	registry := term.command(t.Context(), "exec crane registry serve --address="+address)
	registry.Stdout, registry.Stderr = io.Discard, io.Discard
	must(t, registry.Start())
	t.Cleanup(func() { _ = registry.Wait() }) // it is interrupted

	for deadline := time.Now().Add(time.Minute); ; time.Sleep(50 * time.Millisecond) {
		connection, err := net.Dial("tcp", address)
		if err == nil {
			must(t, connection.Close())
			break
		}
		if time.Now().After(deadline) {
			t.Fatalf("crane's registry has not started: %v", err)
		}
	}

	dir := t.TempDir()
	write(t, filepath.Join(dir, "base"), "")
	term.mustRun(t, "cd '"+dir+`'
tar -cf layer.tar base
crane append --oci-empty-base --new_layer=layer.tar --new_tag="$BASE_IMAGE"`)
	return address
}
