// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package container

import (
	"io"
	"regexp"
	"slices"
	"strings"

	"github.com/wherry-dev/wherry/test/operatortest/internal/project"
)

// Options describe how the local process differs from the container.
type Options struct {
	Args []string // additional arguments
	Env  []string // variables as NAME=value, which override the manifests

	// WithoutLeaderElection omits --leader-elect from the container's arguments.
	WithoutLeaderElection bool
}

// A Container is the operator's container from the manifests, with the user's Options applied. It
// supplies the command line for running the operator as a local process.
type Container struct {
	project   *project.Project
	options   Options
	overrides variables // from options.Env
}

// New returns the container of p's operator. It fails if an entry of options.Env is malformed.
func New(p *project.Project, options Options) (*Container, error) {
	overrides, err := parseOverrides(options.Env)
	if err != nil {
		return nil, err
	}
	return &Container{project: p, options: options, overrides: overrides}, nil
}

// leaderElect matches the flag that enables leader election, but not the flags that tune it.
var leaderElect = regexp.MustCompile(`^--?leader-elect(=|$)`)

// CommandLine returns the arguments and environment variables of the operator's container, adapted
// for a local process. certDir stands in for the operator's certificate volumes. Ignored variable
// sources are reported to log.
func (c *Container) CommandLine(certDir string, log io.Writer) (args, env []string) {
	env, values := c.environment(log)

	// The command can have a subcommand or flags after the binary.
	words := c.project.Pod.Container.Args
	if command := c.project.Pod.Container.Command; len(command) > 1 {
		words = slices.Concat(command[1:], words)
	}

	for _, arg := range words {
		switch {
		case strings.HasPrefix(arg, "--shutdown-delay="):
			// Omit the delay, which only gives a Service time to stop routing to the pod.
		case c.options.WithoutLeaderElection && leaderElect.MatchString(arg):
			// Omit the flag.
		default:
			args = append(args, values.expand(arg))
		}
	}

	// The manifests pass the directories in which the pod mounts its certificates.
	for _, mount := range c.project.CertificateMounts() {
		args = replaceDirectory(args, mount, certDir)
		env = replaceDirectory(env, mount, certDir)
	}
	return append(args, c.options.Args...), env
}
