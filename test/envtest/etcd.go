// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package envtest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"strconv"
	"time"
)

// Etcd contains the settings of the storage. The embedded server has its own storage and uses only DataDir. The other fields are
// for a real etcd, which is used if it is configured and exists.
type Etcd struct {
	// URL is the address of a real etcd for clients. If it is nil, Start sets it. The embedded server does not use it.
	URL *url.URL

	// Path is the program of a real etcd. If it is empty, the variables TEST_ASSET_ETCD and KUBEBUILDER_ASSETS are used.
	// Start sets it to the program that it runs.
	Path string

	// Args are arguments for a real etcd. Each is a template for this struct, such as --data-dir={{ .DataDir }}. If there are any,
	// flags have no defaults.
	//
	// Deprecated: use Configure.
	Args []string

	// DataDir is the folder for the server's data, which is then kept after Stop. If it is empty, the data is lost at Stop: the
	// embedded server keeps it in memory, and a real etcd in a temporary folder.
	DataDir string

	// StartTimeout is the time limit until a real etcd is ready. StopTimeout is the time limit for stopping it, after which it is
	// killed. The default of both is 20 s.
	StartTimeout, StopTimeout time.Duration

	// Out and Err receive the output of a real etcd. If they are nil, it is discarded.
	Out, Err io.Writer

	args   *Arguments
	assets string // the folder to search for the program
	made   string // a data folder that Stop must remove
	own    bool   // whether URL was set by Start
	run    *process
}

// Configure returns the flags of a real etcd, which can be changed before Start. The embedded server ignores them, and Start logs
// this.
func (e *Etcd) Configure() *Arguments {
	if e.args == nil {
		e.args = EmptyArguments()
	}
	return e.args
}

// Start starts a real etcd if there is one, and waits until it is ready. With the embedded server, it does nothing.
func (e *Etcd) Start() error {
	if e.run != nil {
		return errors.New("envtest: this etcd runs already; call Stop before Start")
	}
	path, err := findBinary(etcdName, e.Path, e.assets)
	if err != nil {
		return err
	}
	if path == "" {
		if e.Path != "" || len(e.Args) > 0 || len(e.Configure().values(nil)) > 0 {
			logger.Info("ignoring the settings of etcd: the embedded API server has its own storage")
		}
		return nil
	}
	e.Path = path
	if err := e.start(path); err != nil {
		stopped := e.Stop() // after this, its output is complete
		return errors.Join(fmt.Errorf("envtest: %w", err), stopped)
	}
	return nil
}

func (e *Etcd) start(path string) error {
	if e.DataDir == "" {
		dir, err := os.MkdirTemp("", "envtest-etcd-")
		if err != nil {
			return fmt.Errorf("make a folder for etcd's data: %w", err)
		}
		e.DataDir, e.made = dir, dir
	}
	if e.URL == nil {
		port, err := freePort(loopback)
		if err != nil {
			return err
		}
		e.URL, e.own = &url.URL{Scheme: "http", Host: net.JoinHostPort(loopback, strconv.Itoa(port))}, true
	}
	peer, err := freePort(loopback)
	if err != nil {
		return err
	}
	args, err := e.line("http://" + net.JoinHostPort(loopback, strconv.Itoa(peer)))
	if err != nil {
		return err
	}
	if e.run, err = startBinary(path, args, e.Out, e.Err); err != nil {
		return err
	}
	healthy := func(ctx context.Context) error { return probe(ctx, http.DefaultClient, e.URL.JoinPath("health")) }
	return e.run.await(healthy, orDefault(e.StartTimeout, defaultTimeout))
}

// line returns the command line of etcd.
func (e *Etcd) line(peer string) ([]string, error) {
	if len(e.Args) > 0 {
		words, err := render(e.Args, e)
		if err != nil {
			return nil, err
		}
		flags, rest := e.Configure().take(words)
		return append(flags.AsStrings(nil), rest...), nil
	}
	return e.Configure().AsStrings(map[string][]string{
		"advertise-client-urls": {e.URL.String()},
		"data-dir":              {e.DataDir},
		"listen-client-urls":    {e.URL.String()},
		"listen-peer-urls":      {peer},
		"unsafe-no-fsync":       {"true"},
	}), nil
}

// Stop stops a real etcd, waits for it, and removes its data if the folder is temporary. It does nothing if no etcd is running.
func (e *Etcd) Stop() error {
	var errs []error
	if e.run != nil {
		errs = append(errs, e.run.stop(orDefault(e.StopTimeout, defaultTimeout)))
		e.run = nil
	}
	if e.made != "" {
		errs = append(errs, os.RemoveAll(e.made))
		e.DataDir, e.made = "", ""
	}
	if e.own {
		e.URL, e.own = nil, false
	}
	return errors.Join(errs...)
}
