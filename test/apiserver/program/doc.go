// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package program is the command line of the embedded API server.
//
//	apiserver [flags]                         run the server
//	apiserver [flags] exec -- COMMAND ARGS    run the server while COMMAND runs with KUBECONFIG, and return its exit status
//	apiserver check --data-dir DIR            report whether a folder is damaged, and change nothing
//	apiserver repair --data-dir DIR           repair a folder with a damaged log: go back to the state before the damage
//	apiserver controllers --only NAME,...     run controllers of Kubernetes for the server in --kubeconfig FILE
//
// # The ready line
//
// When the server is ready, the program prints one line to standard output:
//
//	ready https://127.0.0.1:41237 kubeconfig /home/me/project/.wherry/kubeconfig
//
// With --ready-json, the line is a JSON object for programs:
//
//	{"url":"https://127.0.0.1:41237","kubeconfig":"apiVersion: v1\n...","kubeconfigFile":"/home/me/.../kubeconfig"}
//
// There is no other output. kubeconfigFile is empty with --storage memory --ready-json, unless --kubeconfig is set.
//
// wherry cluster sets WHERRY_APISERVER_STARTED_BY to its own command line. Then an export line for KUBECONFIG follows the ready line, and
// that command line is the one that starts the server again. A Makefile sets the variable to make and its target, such as "make run".
// Messages then name the data directory as DATA=DIR.
//
// # Stopping
//
// SIGINT, SIGTERM and SIGHUP stop the program within five seconds. If it is not ready yet, it prints what it is waiting for. A second
// signal exits at once. SIGQUIT prints stack traces and exits; with exec, it is sent to COMMAND instead.
//
// The program also stops within a second after the program that started it has ended, unless --detach is set. With --exit-on-stdin-eof,
// it stops when its standard input is closed. So a parent with the other end of this pipe need not do anything, even if it is killed.
//
// If the data folder is deleted or replaced, the program stops with an error. With exec, COMMAND gets
// SIGTERM whenever the server fails. It is not killed, because it may be a shell that is in use.
//
// The kubeconfig is kept, because kubectl would otherwise use another server. Only a temporary one is removed, which is used with
// --storage memory. After a signal, the last line on standard error is the command that starts the server again, except with
// --ready-json.
//
// The exit status is 0 after a normal stop, 1 after an error, and 2 if the command line is invalid. Errors are printed in one line to
// standard error, with the reason and what to do. exec returns the exit status of COMMAND, 128+N if signal N has terminated it, or 126 or
// 127 if it could not be run or found.
package program
