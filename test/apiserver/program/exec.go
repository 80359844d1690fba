// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package program

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/wherry-dev/wherry/test/apiserver/server"
)

const (
	exitCannotRun = 126
	exitNotFound  = 127
	exitSignal    = 128 // plus the signal's number
	// commandLimit is the time in which COMMAND must exit if this program stops without a signal.
	commandLimit = 10 * time.Second
	// groupGrace is the time in which COMMAND can exit after an interrupt that its whole process group may have received.
	groupGrace = 3 * time.Second
)

// execute runs COMMAND with KUBECONFIG and returns its exit status. It forwards signals, so COMMAND decides when to exit. When the
// context ends, COMMAND is asked to exit, and killed if it does not. If the server fails, COMMAND is only asked:
// it may be a shell, in which the user has unsaved work.
func execute(ctx context.Context, stop *stopper, args []string, kubeconfig string, s *server.Server) int {
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = os.Stdin, os.Stdout, os.Stderr
	cmd.Env = append(slices.DeleteFunc(os.Environ(), isWithheld), "KUBECONFIG="+kubeconfig)
	dieWithParent(cmd)
	// Do this before the start. Otherwise, a signal in between would stop this program and COMMAND.
	known := make(chan struct{})
	var group groupWatch
	stop.redirect(func(sig os.Signal) {
		if <-known; cmd.Process != nil {
			handOn(cmd.Process, sig, &group)
		}
	})
	defer stop.redirect(nil)
	started := make(chan error, 1)
	ended := make(chan error, 1)
	go func() {
		// The kernel kills the child when the *thread* that started it ends.
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		err := cmd.Start()
		started <- err
		if err == nil {
			ended <- cmd.Wait()
		}
	}()
	err := <-started
	stopWatch := group.start()
	defer stopWatch()
	close(known)
	if err != nil {
		status := exitCannotRun
		if errors.Is(err, exec.ErrNotFound) || errors.Is(err, fs.ErrNotExist) {
			status = exitNotFound
		}
		return complain(status, fmt.Errorf("cannot run the command %q: %w", args[0], err))
	}
	select {
	case err := <-ended:
		return status(err)
	case <-s.Done():
		if err := s.Err(); err != nil {
			fmt.Fprintf(os.Stderr, "apiserver: asking the command to exit, because the server has stopped: %v\n", err)
			_ = cmd.Process.Signal(syscall.SIGTERM)
		}
		select {
		case err := <-ended:
			return status(err)
		case <-ctx.Done():
		}
	case <-ctx.Done():
	}
	_ = cmd.Process.Signal(syscall.SIGTERM)
	select {
	case err := <-ended:
		return status(err)
	case <-time.After(commandLimit):
		_ = cmd.Process.Kill()
		return status(<-ended)
	}
}

// isWithheld reports whether COMMAND must not inherit a variable, which is given as NAME=value.
func isWithheld(variable string) bool {
	switch name, _, _ := strings.Cut(variable, "="); name {
	case "KUBECONFIG", startedByVariable:
		return true
	case "KUBERNETES_SERVICE_HOST", "KUBERNETES_SERVICE_PORT":
		return true // in a pod, they lead to the real cluster
	case "HELM_KUBEAPISERVER", "HELM_KUBEASGROUPS", "HELM_KUBEASUSER", "HELM_KUBECAFILE", "HELM_KUBECONTEXT",
		"HELM_KUBEINSECURE_SKIP_TLS_VERIFY", "HELM_KUBETLS_SERVER_NAME", "HELM_KUBETOKEN":
		return true // Helm prefers them to the kubeconfig
	}
	return false
}

// handOn forwards a signal to COMMAND. Other programs may send an interrupt to the whole process group, and a second one often
// kills a program. So if COMMAND may have received the interrupt already, handOn waits some time, and forwards it only if COMMAND
// is still running, and its group is not known to have been interrupted.
func handOn(command *os.Process, sig os.Signal, group *groupWatch) {
	send := func() { _ = command.Signal(sig) } // it may have exited
	typed := fromTerminal(sig)
	switch {
	case sig == os.Interrupt:
		time.AfterFunc(groupGrace, func() {
			// Take a typed interrupt from the watch too, or it would hide a later one.
			received := group.takeInterrupt() && isInOurGroup(command)
			if !typed && !received {
				send()
			}
		})
	case !typed:
		send()
	}
}

// status returns the exit status for the result of a command.
func status(err error) int {
	if err == nil {
		return 0
	}
	exit, ok := errors.AsType[*exec.ExitError](err)
	if !ok {
		return complain(exitError, fmt.Errorf("wait for the command: %w", err))
	}
	if s, ok := exit.Sys().(syscall.WaitStatus); ok && s.Signaled() {
		return exitSignal + int(s.Signal())
	}
	return exit.ExitCode()
}
