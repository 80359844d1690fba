// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/origin"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/tool"
)

// serverFlags are passed through to the server binary, which validates their values.
var serverFlags = []struct{ name, usage string }{
	{"data-dir", "data `directory` (default .wherry)"},
	{"kubeconfig", "`file` to write the kubeconfig to (default kubeconfig in the data directory, or a temporary file with --storage memory)"},
	{"storage", "`mode`: durable, relaxed (does not wait for the disk) or memory (default durable)"},
	{"port", "`port` on 127.0.0.1 (default: a free port)"},
	{"without", "comma-separated `names` of the Kubernetes controllers to disable"},
	{"node", "simulate the `node` name[,cpu=8][,memory=32Gi][,pods=110][,label=value]; may be repeated"},
	{"service", "call the webhooks of a `service` on 127.0.0.1: namespace/name[:port]=port; may be repeated"},
	{"apiserver-flag", "pass `name=value` to kube-apiserver; may be repeated"},
	{"v", "print Kubernetes logs up to this `level`"},
}

func clusterCommand() *cobra.Command {
	var flags []string
	cmd := &cobra.Command{
		Use:   "cluster [flags] [-- COMMAND [ARG...]]",
		Short: "Run a simulated cluster on this machine",
		Long: `Run a real API server with Kubernetes' scheduler and controllers, plus nodes that simulate
their pods. The cluster runs until you press Ctrl-C or the parent shell exits. If COMMAND
is given, run it with KUBECONFIG set, then stop the cluster and exit with COMMAND's status.

The server is downloaded or built once per version. To use an existing binary instead, set
WHERRY_APISERVER. To download from a different location, set WHERRY_PREBUILT.`,
		Example: "  wherry cluster\n  wherry cluster --storage memory -- kubectl get nodes\n  wherry cluster --without replicaset -- replicaset --sample",
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) > 0 && cmd.ArgsLenAtDash() != 0 {
				return fmt.Errorf("put -- before the command %q", args[0])
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			server, err := findServer(cmd.Context(), cmd.ErrOrStderr())
			if err != nil {
				return err
			}

			// The server replaces this process, so it has to print the KUBECONFIG export line and the
			// restart instructions itself. Pass it the command line to show in them.
			if err := os.Setenv("WHERRY_APISERVER_STARTED_BY", clusterLine(os.Args[0], flags)); err != nil {
				return err
			}

			if len(args) > 0 {
				args = slices.Concat([]string{"exec", "--"}, args)
			}
			// become returns only if it fails.
			return fmt.Errorf("run %s: %w", server, become(server, slices.Concat([]string{"--cluster"}, flags, args)))
		},
	}

	for _, f := range serverFlags {
		cmd.Flags().Func(f.name, f.usage, func(value string) error {
			flags = append(flags, "--"+f.name+"="+value)
			return nil
		})
	}
	cmd.SetFlagErrorFunc(clusterFlagError)
	return cmd
}

// clusterFlagError is like usageError, but adds a hint when the user has probably forgotten the --
// before a command, as in "wherry cluster kubectl get pods --namespace x".
func clusterFlagError(cmd *cobra.Command, flagErr error) error {
	err := usageError(cmd, flagErr)
	if argsBeforeFlag := cmd.Flags().Args(); len(argsBeforeFlag) > 0 {
		return fmt.Errorf("%w; put -- before the command %q, so that the flags after it are passed to it", err, argsBeforeFlag[0])
	}
	return err
}

// clusterLine returns a shell command line that starts the same cluster again.
func clusterLine(program string, flags []string) string {
	line := tool.Quote(program) + " cluster"
	for _, flag := range flags {
		line += " " + tool.Quote(flag)
	}
	return line
}

// findServer returns the path of the API server binary that envtest uses.
//
// The code that downloads or builds the binary lives in the test module, which this module cannot
// import. Instead, findServer builds and runs the finder, a small program in that module that
// prints the path.
func findServer(ctx context.Context, progress io.Writer) (string, error) {
	if path := os.Getenv("WHERRY_APISERVER"); path != "" {
		if _, err := os.Stat(path); err != nil {
			return "", fmt.Errorf("WHERRY_APISERVER: %w; set it to an existing binary, or unset it", err)
		}
		return path, nil
	}

	o, err := origin.Find()
	if err != nil {
		return "", err
	}
	cacheDir, err := os.UserCacheDir()
	if err != nil {
		return "", fmt.Errorf("cannot determine the cache directory for the API server: %w", err)
	}

	// Only Windows needs the .exe suffix, but it does no harm elsewhere.
	finder := filepath.Join(cacheDir, "wherry", o.Version, "find-apiserver.exe")
	if o.Checkout != "" {
		finder = filepath.Join(o.Checkout, "bin", filepath.Base(finder))
	}

	// Build the finder once per version, but every time for a checkout, whose code can change.
	if _, err := os.Stat(finder); err != nil || o.Checkout != "" {
		_, _ = fmt.Fprintln(progress, "looking for Wherry's API server binary", o)
		if err := buildFinder(ctx, o, finder); err != nil {
			return "", err
		}
	}

	cmd := exec.CommandContext(ctx, finder)
	cmd.Stderr = progress
	// Interrupt the finder rather than kill it, so that it can stop a running compiler.
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) }
	path, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("get the API server binary: %w", err)
	}
	return strings.TrimSpace(string(path)), nil
}

// buildFinder compiles test/envtest/build into target, using a temporary module pinned to o.
func buildFinder(ctx context.Context, o origin.Origin, target string) (err error) {
	if err := os.MkdirAll(filepath.Dir(target), 0o755); err != nil {
		return err
	}
	dir, err := os.MkdirTemp(filepath.Dir(target), "find-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()

	if _, err := tool.Run(ctx, dir, "go", "mod", "init", "finder"); err != nil {
		return err
	}
	if err := o.PinFile(dir); err != nil {
		return err
	}

	tempBinary := filepath.Join(dir, filepath.Base(target))
	cmd := tool.Command(ctx, dir, "go", "build", "-o", tempBinary, origin.Test+"/envtest/build")
	cmd.Env = append(cmd.Env, "GOFLAGS=-mod=mod -buildvcs=false", "GOOS="+runtime.GOOS, "GOARCH="+runtime.GOARCH)
	if _, err := tool.Output(cmd); err != nil {
		return err
	}
	return os.Rename(tempBinary, target)
}
