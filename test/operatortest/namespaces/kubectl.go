// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/test/operatortest/internal/shell"
)

// commandLimit is longer than kubectl's own wait for a deletion, whose error says more.
const commandLimit = 6 * time.Minute

// kubectl is the Makefile's command for the cluster. Running it, instead of a client of our own,
// gives the same context and credentials as the other lines of the Makefile have.
type kubectl []string

// read returns the output of a command. It drops warnings, such as those about deprecated kinds.
func (k kubectl) read(ctx context.Context, args ...string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, commandLimit)
	defer cancel()

	var complaint strings.Builder
	cmd := k.command(ctx, args)
	cmd.Stderr = &complaint
	out, err := cmd.Output()
	if err == nil {
		return out, nil
	}

	// A user who may not list one kind usually gets dozens of such lines.
	for line := range strings.Lines(complaint.String()) {
		if !strings.HasPrefix(line, "Warning:") {
			return nil, fmt.Errorf("kubectl %s: %s", args[0], strings.TrimSpace(line))
		}
	}
	return nil, fmt.Errorf("kubectl %s: %w", args[0], err)
}

// write runs a command that changes the cluster, and lets the user see all its output.
func (k kubectl) write(ctx context.Context, input []byte, args ...string) error {
	ctx, cancel := context.WithTimeout(ctx, commandLimit)
	defer cancel()

	cmd := k.command(ctx, args)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = bytes.NewReader(input), os.Stdout, os.Stderr
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("kubectl %s: %w", args[0], err)
	}
	return nil
}

func (k kubectl) command(ctx context.Context, args []string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, k[0], slices.Concat(k[1:], args)...)
	cmd.WaitDelay = 2 * time.Second // a credential plugin can keep the output open
	return cmd
}

var plainWord = regexp.MustCompile(`^[\w./-][\w./=-]*$`)

// line returns a command for the user to paste.
func (k kubectl) line(args ...string) string {
	words := slices.Concat(k, args)
	for i, word := range words {
		if !plainWord.MatchString(word) {
			words[i] = shell.Quote(word)
		}
	}
	return strings.Join(words, " ")
}

// namespace returns nil if the namespace does not exist.
func (k kubectl) namespace(ctx context.Context, name string) (*object, error) {
	out, err := k.read(ctx, "get", "namespace", name, "--ignore-not-found", "--show-managed-fields", "--output=json")
	if err != nil || len(out) == 0 {
		return nil, err
	}

	stored := &object{}
	return stored, stored.UnmarshalJSON(out)
}

// contents returns all that would be deleted with a namespace, and the kinds that it has listed.
func (k kubectl) contents(ctx context.Context, namespace string) ([]object, map[schema.GroupKind]bool, error) {
	table, err := k.read(ctx, "api-resources", "--namespaced", "--verbs=list,delete", "--no-headers")
	if err != nil {
		return nil, nil, err
	}

	var resources []string
	kinds := map[schema.GroupKind]bool{}
	for row := range strings.Lines(string(table)) {
		cells := strings.Fields(row) // NAME [SHORTNAMES] APIVERSION NAMESPACED KIND
		last := len(cells) - 1
		if last < 3 || cells[last-1] != "true" {
			return nil, nil, fmt.Errorf("kubectl api-resources has printed the unknown row %q", row)
		}

		kind := schema.FromAPIVersionAndKind(cells[last-2], cells[last])
		if kind.Kind == "Event" && (kind.Group == "" || kind.Group == "events.k8s.io") {
			continue
		}
		kinds[kind.GroupKind()] = true
		resources = append(resources, cells[0]+"."+kind.Version+"."+kind.Group)
	}

	out, err := k.read(ctx, "get", strings.Join(resources, ","), "--namespace", namespace, "--output=json")
	if err != nil {
		return nil, nil, err
	}
	var list unstructured.UnstructuredList
	err = list.UnmarshalJSON(out)
	return list.Items, kinds, err
}
