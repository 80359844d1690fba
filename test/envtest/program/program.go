// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package program

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
)

// Env names the environment variable that holds the path of a ready program.
// Where it is set nothing is looked for and nothing is built.
const Env = "WHERRY_APISERVER"

// buildAdvice names the command to run ahead of tests where a build would not fit into their time.
const buildAdvice = `"go run ` + self + `/envtest/build" (with a vendor directory, use go run -mod=readonly)`

// Find returns the path of the API server program: the one that Env names, or
// else one in a folder of its own, which it fills first if the program is missing
// or its source has changed. In a checkout of this repository that is
// bin/apiserver, made from the module beside this one. Elsewhere it is in the
// user's cache folder, made from module test/apiserver in this package's version.
//
// To make the program means to download it from where WHERRY_PREBUILT says, and to
// build it only if it is not there. Find reports to progress what it does. It holds
// a lock: of several processes that need a program, one makes it and the others
// wait. A first build takes minutes; ctx stops it, or the wait for it. In a test
// whose time limit is too near for a build Find fails at once. To find a program
// that is there takes milliseconds and needs no Go.
func Find(ctx context.Context, progress io.Writer) (string, error) {
	if path := os.Getenv(Env); path != "" {
		info, err := os.Stat(path)
		if err != nil {
			return "", fmt.Errorf("%s=%s: %w; name an existing program, or unset it to have one built", Env, path, err)
		}
		if info.IsDir() {
			return "", fmt.Errorf("%s=%s is a folder; name the program itself", Env, path)
		}
		return path, nil
	}
	s, err := here(ctx)
	if err != nil {
		return "", err
	}
	return s.find(ctx, progress)
}

// Build makes the program as Find does, but in the file target.
func Build(ctx context.Context, target string, progress io.Writer) error {
	s, err := here(ctx)
	if err != nil {
		return err
	}
	return s.build(ctx, target, progress)
}

// find is Find for one source.
func (s source) find(ctx context.Context, progress io.Writer) (string, error) {
	bin := s.bin
	if bin == "" {
		cache, err := os.UserCacheDir()
		if err != nil {
			return "", fmt.Errorf("no cache folder for the API server program: %w; set it, or name a program built elsewhere in %s", err, Env)
		}
		bin = filepath.Join(cache, "wherry", s.name())
	}
	target := filepath.Join(bin, executable("apiserver", runtime.GOOS))
	return target, s.build(ctx, target, progress)
}

// executable returns the file name that a program has on an operating system.
func executable(name, goos string) string {
	if goos == "windows" {
		return name + ".exe"
	}
	return name
}

// build downloads or compiles the program into target, unless it is there and up
// to date.
func (s source) build(ctx context.Context, target string, progress io.Writer) error {
	stamp, err := s.stamp()
	if err != nil || current(target, stamp) {
		return err
	}
	ctx, cancel := withinTest(ctx)
	defer cancel()
	folder := filepath.Dir(target)
	if err := os.MkdirAll(folder, 0o755); err != nil {
		return unwritable(folder, err)
	}
	unlock, err := lock(ctx, target+".lock", progress)
	if err != nil {
		return err
	}
	defer unlock()
	if current(target, stamp) {
		return nil // another process has made it meanwhile
	}
	// A download or build that is cut off must leave no program that looks whole.
	fresh := target + ".new"
	downloaded, err := s.downloadProgram(ctx, fresh, progress)
	if err == nil && !downloaded {
		err = s.compile(ctx, fresh, progress)
	}
	if err != nil {
		return err
	}
	return finish(fresh, target, stamp)
}

// compile compiles the program for this machine into target.
func (s source) compile(ctx context.Context, target string, progress io.Writer) error {
	if err := checkTime(); err != nil {
		return err
	}
	if _, err := exec.LookPath("go"); err != nil {
		return fmt.Errorf("the API server program must be built, and there is no go command: install Go, or name a program built elsewhere by %s in %s", buildAdvice, Env)
	}
	fmt.Fprintln(progress, "building the API server program; the first time this takes minutes")
	folder, remove, err := s.fetch(ctx, filepath.Dir(target))
	if err != nil {
		return err
	}
	defer remove()
	return compile(ctx, folder, target, thisMachine, progress)
}

// unwritable is the error for a folder that cannot be written to.
func unwritable(folder string, err error) error {
	return fmt.Errorf("keep the API server program in %s: %w; make that folder writable, choose another with %s, or name a program built elsewhere in %s", folder, err, cacheVariable(), Env)
}

// cacheVariable is what moves the user's cache folder.
func cacheVariable() string {
	switch runtime.GOOS {
	case "windows":
		return "LocalAppData"
	case "darwin":
		return "HOME"
	}
	return "XDG_CACHE_HOME"
}
