// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package leaderelection

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"

	"k8s.io/client-go/rest"
)

func TestNamespaceOfThePodIsTheDefault(t *testing.T) {
	defer func(file string) { namespaceFile = file }(namespaceFile)
	t.Chdir(t.TempDir())
	err := errors.Join(os.WriteFile("set", []byte("pod\n"), 0o600), os.WriteFile("blank", []byte("\n"), 0o600))
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ file, option, want string }{
		{"set", "", "pod/x"}, {"set", "own", "own/x"}, {"blank", "", "blank is empty"}, {".", "", "find the namespace"},
		{"missing", "", "not running in-cluster"},
	} {
		namespaceFile = c.file
		options := Options{LeaderElection: true, LeaderElectionID: "x", LeaderElectionNamespace: c.option}
		lock, err := NewResourceLock(&rest.Config{}, nil, options)
		got := fmt.Sprint(err)
		if err == nil {
			got = lock.Describe()
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

func TestBadConfigGivesNoLock(t *testing.T) {
	config := &rest.Config{TLSClientConfig: rest.TLSClientConfig{CAData: []byte("junk")}}
	lock, err := NewResourceLock(config, nil, Options{LeaderElection: true, LeaderElectionID: "x", LeaderElectionNamespace: "n"})
	if lock != nil || err == nil {
		t.Errorf("got %v and %v", lock, err)
	}
}
