// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package program

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// prebuild builds the program for this machine as others download it. It returns
// the folder that envPrebuilt may name, and the one below it with the files.
func prebuild(t *testing.T, s source) (dir, folder string) {
	t.Helper()
	dir = t.TempDir()
	folder, err := s.buildFor(t.Context(), dir, []string{runtime.GOOS + "/" + runtime.GOARCH}, io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	return dir, folder
}

// serve serves a folder of programs, and has the code under test download from it.
func serve(t *testing.T, handler http.Handler) *httptest.Server {
	t.Helper()
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	t.Setenv(envPrebuilt, server.URL)
	return server
}

func TestDownload(t *testing.T) {
	alone(t)
	dir, _ := prebuild(t, tree(t, "one"))
	address := serve(t, http.FileServer(http.Dir(dir))).URL
	limit(t, time.Since(started)+time.Minute) // not enough for a build
	t.Setenv("PATH", "")                      // nor is there a Go
	for _, place := range []string{address, address + "/", dir} {
		t.Setenv(envPrebuilt, place)
		s := tree(t, "one") // the same source, somewhere else
		_, says, told := found(t, s)
		if says != "one yes" || !strings.Contains(told, downloading+" "+strings.TrimSuffix(place, "/")) {
			t.Errorf("%s: it says %q, and told %q", place, says, told)
		}
		if _, _, told := found(t, s); told != "" {
			t.Errorf("%s: the second time it told %q", place, told)
		}
	}
}

func TestDownloadPublished(t *testing.T) {
	alone(t)
	publish(t, "v0.9.0", files("nine"))
	dir, _ := prebuild(t, source{version: "v0.9.0"})
	t.Setenv(envPrebuilt, dir)
	t.Setenv("GOPROXY", "off")
	t.Setenv("PATH", "")
	if _, says, _ := found(t, source{version: "v0.9.0"}); says != "nine yes" {
		t.Errorf("it says %q", says)
	}
	if path, err := (source{version: "v0.9.1"}).find(t.Context(), io.Discard); err == nil {
		t.Errorf("another version was found: %s", path)
	}
}

func TestChangedSourceIsNotDownloaded(t *testing.T) {
	alone(t)
	s := tree(t, "one")
	dir, _ := prebuild(t, s)
	t.Setenv(envPrebuilt, dir)
	found(t, s)
	write(t, s.folder, files("two"))
	if _, says, told := found(t, s); says != "two yes" || !strings.Contains(told, building) {
		t.Errorf("after a change it says %q, and told %q", says, told)
	}
}

// TestNothingToDownload checks that there may be no program to download, or no way
// to it: that is reported, and is no error.
func TestNothingToDownload(t *testing.T) {
	alone(t)
	s := tree(t, "one")
	dir, _ := prebuild(t, s)
	programs := http.FileServer(http.Dir(dir))
	program := prebuiltName(runtime.GOOS, runtime.GOARCH)
	// instead answers requests for one file in another way.
	instead := func(name string, answer http.HandlerFunc) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if strings.HasSuffix(r.URL.Path, "/"+name) {
				answer(w, r)
				return
			}
			programs.ServeHTTP(w, r)
		})
	}
	for name, c := range map[string]struct {
		handler http.Handler
		told    string
	}{
		"no list of checksums": {instead(checksums, http.NotFound), checksums + ": 404"},
		"no program":           {instead(program, http.NotFound), program + ": 404"},
		"a program that is not listed": {instead(checksums, func(w http.ResponseWriter, _ *http.Request) {
			fmt.Fprintln(w, "12ab  something-else")
		}), "does not list " + program},
		"a server that refuses": {instead(program, func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(http.StatusForbidden)
		}), "403"},
	} {
		t.Run(name, func(t *testing.T) {
			serve(t, c.handler)
			var told bytes.Buffer
			target := filepath.Join(t.TempDir(), "apiserver")
			if done, err := s.downloadProgram(t.Context(), target, &told); done || err != nil || !strings.Contains(told.String(), c.told) {
				t.Errorf("%v, %v; it told %q, not %q", done, err, told.String(), c.told)
			}
		})
	}
}

// TestBuildWithoutNetwork builds the program because the server is not reached.
func TestBuildWithoutNetwork(t *testing.T) {
	alone(t)
	serve(t, http.NotFoundHandler()).Close()
	if _, says, told := found(t, tree(t, "one")); says != "one yes" || !strings.Contains(told, building) || !strings.Contains(told, checksums+": dial") {
		t.Errorf("it says %q, and told %q", says, told)
	}
}

func TestWrongChecksum(t *testing.T) {
	alone(t)
	s := tree(t, "one")
	dir, folder := prebuild(t, s)
	serve(t, http.FileServer(http.Dir(dir)))
	name := filepath.Join(folder, prebuiltName(runtime.GOOS, runtime.GOARCH))
	right, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	wrong := append(bytes.Clone(right), 0)
	if err := os.WriteFile(name, wrong, 0o600); err != nil {
		t.Fatal(err)
	}
	var told bytes.Buffer
	path, err := s.find(t.Context(), &told)
	if !errors.Is(err, errChecksum) || strings.Contains(told.String(), building) {
		t.Fatalf("error %v; it told %q", err, told.String())
	}
	for _, want := range []string{filepath.Base(name), fmt.Sprintf("%x", sha256.Sum256(right)), fmt.Sprintf("%x", sha256.Sum256(wrong)), envPrebuilt} {
		if !strings.Contains(err.Error(), want) {
			t.Errorf("error %q does not say %q", err, want)
		}
	}
	if _, err := os.Stat(path); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("%s is there: %v", path, err)
	}
	if err := os.WriteFile(name, right, 0o600); err != nil {
		t.Fatal(err)
	}
	if _, says, _ := found(t, s); says != "one yes" {
		t.Errorf("with the right file it says %q", says)
	}
}

func TestWhereToDownload(t *testing.T) {
	address := serve(t, http.NotFoundHandler()).URL
	unrecorded, checkout := source{version: "v1.2.3"}, tree(t, "one")
	published := unrecorded
	published.release = release{Address: address + "/releases", Tag: "v1.2.3", Checksums: map[string]string{thisBinary: "12ab"}}
	target := filepath.Join(t.TempDir(), "apiserver")
	for _, c := range []struct {
		s            source
		value, where string
	}{
		{published, "", address + "/releases/v1.2.3/"},
		{published, "off", ""},
		{published, address + "/wherry/", address + "/wherry/v1.2.3/"},
		{unrecorded, "", ""},
		{source{version: laterCommit}, "", ""}, // from a private git host
		{checkout, "", ""},
		{checkout, "off", ""},
	} {
		t.Setenv(envPrebuilt, c.value)
		var told strings.Builder
		_, err := c.s.downloadProgram(t.Context(), target, &told)
		if err != nil || (told.Len() == 0) != (c.where == "") || !strings.Contains(told.String(), c.where) {
			t.Errorf("%+v with %q: %q, %v; want %q", c.s, c.value, &told, err, c.where)
		}
	}
	t.Setenv(envPrebuilt, "some/folder")
	if _, err := published.downloadProgram(t.Context(), target, io.Discard); err == nil || !strings.Contains(err.Error(), "absolute path") {
		t.Errorf("a relative path: %v", err)
	}
}

// stalls is a server that sends a little, again in time, and then nothing more.
type stalls struct{}

func (stalls) RoundTrip(req *http.Request) (*http.Response, error) {
	body, w := io.Pipe()
	go func() {
		for range 3 {
			time.Sleep(stallLimit - time.Second)
			fmt.Fprint(w, "something")
		}
		<-req.Context().Done()
		w.CloseWithError(req.Context().Err())
	}()
	return &http.Response{StatusCode: http.StatusOK, Body: body, Request: req}, nil
}

func TestStalledDownload(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := &prebuilt{url: "http://example.com", client: &http.Client{Transport: stalls{}}}
		begun := time.Now()
		_, err := p.read(t.Context(), checksums, io.Discard)
		if err == nil || !strings.Contains(err.Error(), "nothing was received for 1m0s") {
			t.Errorf("error %v", err)
		}
		if took, want := time.Since(begun), 3*(stallLimit-time.Second)+stallLimit; took != want {
			t.Errorf("it took %v, want %v", took, want)
		}
	})
}

func TestDownloadIsCancelled(t *testing.T) {
	alone(t)
	ctx, cancel := context.WithCancelCause(t.Context())
	serve(t, http.HandlerFunc(func(http.ResponseWriter, *http.Request) { cancel(errors.New("enough")) }))
	var told bytes.Buffer
	if _, err := tree(t, "one").find(ctx, &told); err == nil || !strings.Contains(err.Error(), "enough") || strings.Contains(told.String(), building) {
		t.Errorf("error %v; it told %q", err, told.String())
	}
}

func TestBuildForErrors(t *testing.T) {
	alone(t)
	s := tree(t, "one")
	for _, c := range []struct {
		platforms []string
		want      string
	}{
		{nil, "no platform"},
		{[]string{"linux/amd64,darwin/arm64"}, "spaces between them"},
		{[]string{"linux"}, "linux/amd64"},
		{[]string{"linux/nothing"}, "linux/nothing"},
	} {
		if folder, err := s.buildFor(t.Context(), t.TempDir(), c.platforms, io.Discard); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%q: %s, error %v does not say %q", c.platforms, folder, err, c.want)
		}
	}
}
