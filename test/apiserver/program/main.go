// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package program

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"regexp"
	"strconv"
	"strings"

	"k8s.io/component-base/version"
	"k8s.io/klog/v2"

	"github.com/wherry-dev/wherry/test/apiserver/internal/shell"
	"github.com/wherry-dev/wherry/test/apiserver/server"
)

const (
	exitError = 1
	exitUsage = 2
)

// Main runs the program with these arguments and returns its exit status.
func Main(args []string) int {
	c, err := parse(args)
	switch {
	case errors.Is(err, errHelp):
		c.help(os.Stdout)
		return 0
	case err != nil && c.startedBy != "":
		return complain(exitUsage, fmt.Errorf("%w (see wherry cluster --help)", err))
	case err != nil:
		return complain(exitUsage, fmt.Errorf("%w (see apiserver --help)", err))
	}
	logging(c.verbosity)
	switch c.command {
	case "version":
		fmt.Println(version.Get().GitVersion)
		return 0
	case "check":
		return check(c)
	case "repair":
		return repair(c)
	case "controllers":
		return runControllers(c)
	}
	return serve(c)
}

// lineBreak matches a line break with its indentation. Other spaces may belong to a path.
var lineBreak = regexp.MustCompile(`\s*\n\s*`)

// complain prints an error in one line and returns the status.
func complain(status int, err error) int {
	line := lineBreak.ReplaceAllString(strings.TrimSpace(err.Error()), " ")
	fmt.Fprintln(os.Stderr, "apiserver: "+line)
	return status
}

// logging enables the logs of Kubernetes up to a level, or disables them.
func logging(level int) {
	if level < 0 {
		server.Quiet()
		return
	}
	set := flag.NewFlagSet("klog", flag.ContinueOnError)
	klog.InitFlags(set)
	_ = set.Set("v", strconv.Itoa(level)) // it is always a number
}

// serve runs the server, and COMMAND if there is one, until one of them ends or this program is stopped.
func serve(c *commandLine) int {
	o, err := c.options()
	if err != nil {
		return complain(exitUsage, err)
	}
	ctx, stop := newStopper(c)
	defer stop.release()
	defer startMemoryTuning()()

	path := c.kubeconfigPath(o)
	if path != "" {
		if err := place(path); err != nil {
			return complain(exitError, err)
		}
	}
	s, err := server.Start(ctx, o)
	if err != nil {
		if ctx.Err() != nil {
			return complain(0, err) // it was stopped before it was ready; the error contains what it waited for
		}
		return complain(exitError, c.withDataAdvice(err))
	}
	for _, note := range s.Notes() {
		fmt.Fprintln(os.Stderr, "apiserver: note:", note)
	}
	status := attend(ctx, stop, c, s, path)
	if err := s.Stop(); err != nil {
		return complain(exitError, err)
	}
	if stop.signalled.Load() && !c.readyJSON {
		fmt.Fprintln(os.Stderr, c.farewell())
	}
	return status
}

// farewell says how to start the server again.
func (c *commandLine) farewell() string {
	if c.startedBy != "" {
		return "The cluster has stopped. To start it again: " + c.startedBy + c.dataVariable()
	}
	return "apiserver: stopped; to start it again: " + shell.Quote(c.withoutExec(os.Args)...)
}

// withoutExec returns the program's arguments without exec and its command, which can be a long script.
func (c *commandLine) withoutExec(args []string) []string {
	if c.command != "exec" {
		return args
	}
	args = args[:len(args)-len(c.args)]
	if last := len(args) - 1; args[last] == "--" {
		args = args[:last]
	}
	return args[:len(args)-1]
}

// kubeconfigPath returns the path of the kubeconfig. "" means a temporary file, or none with --ready-json.
func (c *commandLine) kubeconfigPath(o server.Options) string {
	switch {
	case c.kubeconfig != "":
		return c.kubeconfig
	case o.DataDir != "":
		return o.DataDir + string(os.PathSeparator) + "kubeconfig"
	}
	return ""
}

// attend waits while the server is running, and returns the exit status.
func attend(ctx context.Context, stop *stopper, c *commandLine, s *server.Server, path string) int {
	config := s.Config()
	var written *kubeconfigFile
	if path != "" || !c.readyJSON {
		data := kubeconfig(s.URL(), config.CAData, config.BearerToken, chosenNamespace(path))
		var err error
		if written, err = write(path, data); err != nil {
			return complain(exitError, err)
		}
		defer written.clean()
	}
	if c.command == "exec" {
		return execute(ctx, stop, c.args, written.path, s)
	}
	// Programs that read the ready line do not depend on the namespace that a user has chosen.
	announced := kubeconfig(s.URL(), config.CAData, config.BearerToken, "")
	if err := c.announce(s.URL(), announced, written); err != nil {
		return complain(exitError, err)
	}
	select {
	case <-ctx.Done():
		return 0
	case <-s.Done():
		return exitError // Stop returns the reason
	}
}
