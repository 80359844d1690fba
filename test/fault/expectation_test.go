// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fault

import (
	"cmp"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/util/cert"
	"sigs.k8s.io/yaml"
)

// listingOf reads objects such as "pods web spec: {x: 1}", separated by semicolons. $A and $B differ between runs, $H is the hash of $A,
// and $E has $A in base64.
func listingOf(t *testing.T, text string, run int) listing {
	t.Helper()
	a := strings.Repeat("bcd"[run:run+1], 5)
	text = strings.NewReplacer("$A", a, "$B", strings.Repeat("xwz"[run:run+1], 5), "$H", fmt.Sprintf("h%x", sha256.Sum256([]byte(a)))).Replace(text)
	text = strings.ReplaceAll(text, "$E", base64.StdEncoding.EncodeToString([]byte("user:"+a)))
	l := listing{}
	for line := range strings.SplitSeq(text, ";") {
		parts := strings.SplitN(strings.TrimSpace(line)+" ", " ", 3)
		var object unstructured.Unstructured
		if err := yaml.Unmarshal([]byte("{"+parts[2]+"}"), &object.Object); err != nil {
			t.Fatal(err)
		}
		object.SetName(parts[1])
		l[parts[0]] = append(l[parts[0]], object)
	}
	return l
}

const generated = " metadata: {generateName: j-}"

// comparisons have the objects before a step (default: as after it), after it without a fault, and with one (default: the same).
var comparisons = []struct {
	name, before, clean, faulty, ignore string
	moment                              moment
	want                                string // the first difference
}{
	{name: "address of a new pod", clean: "pods p status: {podIP: 10.0.0.1}; apps a status: {url: '10.0.0.1:80'}",
		faulty: "pods p status: {podIP: 10.0.0.12}; apps a status: {url: '10.0.0.12:80'}"},
	{name: "address of the old pod", clean: "pods p status: {podIP: 10.0.0.1}; apps a status: {ip: 10.0.0.1}",
		faulty: "pods p status: {podIP: 10.0.0.2}; apps a status: {ip: 10.0.0.1}", want: `apps a: .status.ip is "10.0.0.1", want "<address of pods p>"`},
	{name: "node and token of a new pod", clean: "pods p spec: {nodeName: a, volumes: [{name: kube-api-access-$A}]}",
		faulty: "pods p spec: {nodeName: b, volumes: [{name: kube-api-access-$B}]}"},
	{name: "derived names", clean: "apps j-$A" + generated + "; maps j-$A-config; pods j-$A-$B metadata: {generateName: j-$A-}"},
	{name: "made-up name", clean: "maps a-$A; maps a-fixed; apps a status: {map: a-$A}"},
	{name: "made-up name twice", clean: "maps a-$A; maps a-fixed", faulty: "maps a-$A; maps a-$B; maps a-fixed", want: "maps a-*: found 2, want 1"},
	{name: "siblings", clean: "pods j-$A" + generated + ", a: $A, b: 1; pods j-$B" + generated + ", a: $B, b: 2",
		faulty: "pods j-$A" + generated + ", a: $A, b: 2; pods j-$B" + generated + ", a: $B, b: 1"},
	{name: "name of a kind that is not compared", clean: "others j-$A" + generated + "; apps a status: {leader: j-$A}",
		faulty: "others j-$A" + generated + "; apps a status: {leader: nobody}", want: `apps a: .status.leader is "nobody", want "j-*"`},
	{name: "order of lists", clean: "apps a ports: [{port: 1}, {port: 2}], finalizers: [a, b]", faulty: "apps a ports: [{port: 2}, {port: 1}], finalizers: [b, a]"},
	{name: "order of arguments", clean: "apps a args: [a, b]", faulty: "apps a args: [b, a]", want: `apps a: .args[0] is "b", want "a"`},
	{name: "random keys", clean: "apps a status: {members: {$A: up}, disks: [{name: $B}]}"},
	{name: "times", clean: fmt.Sprintf("apps a status: {a: '2026-01-02T03:04:05Z', b: '%d', c: took 1s, d: 20260102-030405}", time.Now().Unix()),
		faulty: fmt.Sprintf("apps a status: {a: '2026-01-03T03:04:06Z', b: '%d', c: took 2.5ms, d: 20260102-030406}", time.Now().Unix()+9)},
	{name: "traces in a status", clean: "apps a status: {conditions: [{type: Ready, status: 'True', reason: Created, message: new}]}",
		faulty: "apps a status: {retries: 1, conditions: [{type: Degraded, status: 'False'}, {type: Ready, status: 'True', reason: Found, message: 'in default: old'}]}"},
	{name: "error left in a condition", clean: "apps a status: {conditions: [{type: Ready, message: ok}]}",
		faulty: "apps a status: {conditions: [{type: Ready, message: 'fault: x'}]}", want: `apps a: .status.conditions[Ready].message is "fault: x", want "ok"`},
	{name: "condition left behind", clean: "apps a", faulty: "apps a status: {conditions: [{type: Degraded, status: 'True', reason: X}]}",
		want: `apps a: .status.conditions[Degraded].status is "True", want ""`},
	{name: "cause first", clean: "apps a status: {x: 1}; pods p", faulty: "apps a status: {x: 2}", want: "pods p is missing"},
	{name: "random values", clean: "maps a x: $A, z: $B; maps b x: $A, url: 'me:$A@db', hash: $H, auth: Basic $E"},
	{name: "random value missing", clean: "maps a x: $A", faulty: "maps a", want: `maps a: .x is missing, want "bbbbb"`},
	{name: "other copy", clean: "maps a x: $A; maps b x: $A", faulty: "maps a x: $A; maps b x: $B", before: "apps a", want: "maps a: .x is not the same as maps b: .x"},
	{name: "other part", clean: "maps a x: $A, url: $A@db", faulty: "maps a x: $A, url: $B@db", before: "apps a", want: "maps a: .url does not contain maps a: .x"},
	{name: "other encoded part", clean: `maps a x: $A, conf: '{"auth":"$E"}'`, faulty: `maps a x: $B, conf: '{"auth":"$E"}'`, before: "apps a",
		want: "maps a: .conf does not contain the base64 encoding of maps a: .x"},
	{name: "other hash", clean: "maps a x: $A, sum: $H", faulty: "maps a x: $B, sum: $H", before: "apps a", want: "maps a: .sum does not contain the hash of maps a: .x"},
	{name: "stale text around a password", before: "apps a", clean: "maps a x: $A, conf: blue $A", faulty: "maps a x: $A, conf: red $A",
		want: `maps a: .conf is "red <random>", want "blue <random>"`},
	{name: "new key", clean: "maps a x: $A", faulty: "maps a x: $B", want: "maps a: .x changed, but does not in a run without faults"},
	{name: "rotation", before: "maps a x: $A", clean: "maps a x: $B"},
	{name: "no rotation", before: "maps a x: $A", clean: "maps a x: $B", faulty: "maps a x: $A", want: "maps a: .x did not change, but does in a run without faults"},
	{name: "new object", clean: "pods p metadata: {uid: $A}", faulty: "pods p metadata: {uid: $B}",
		want: "pods p: .metadata.uid changed: the object was recreated, which does not happen in a run without faults"},
	{name: "ID of a new disk", clean: "apps a disk: d-1", faulty: "apps a disk: d-2", moment: moment{recreated: true}},
	{name: "ID of a second disk", clean: "apps a disk: d-1", faulty: "apps a disk: d-2", want: `apps a: .disk is "d-2", want "d-1"`},
	{name: "skipped revision", before: "maps r1", clean: "maps r2; apps a was: paused", faulty: "maps r1; apps a", moment: moment{skipped: true}},
	{name: "skipped deletion", before: "pods a; pods b", clean: "pods a", faulty: "pods a; pods b", moment: moment{skipped: true}, want: "pods b exists, but should not"},
	{name: "ignored field", clean: "apps a s: {x: 1}, sx: 1", faulty: "apps a s: {x: 2}, sx: 2", ignore: ".s", want: `apps a: .sx is "2", want "1"`},
	{name: "ignored field of a resource", clean: "apps a x: $A", faulty: "apps a x: $B", ignore: "apps: .x"},
	{name: "ignored object", clean: "apps a; maps a; maps ab", faulty: "apps a", ignore: "maps a", want: "maps ab is missing"},
}

func TestDifferences(t *testing.T) {
	for _, c := range comparisons {
		t.Run(c.name, func(t *testing.T) {
			e, before := newExpectation([]string{c.ignore}), cmp.Or(c.before, c.clean)
			e.written = []string{"apps", "maps", "pods"}
			e.add([]listing{listingOf(t, before, 0), listingOf(t, c.clean, 0)})
			listed := slices.Concat(e.written, e.runs[0][1].mentioned(e.written))
			e.add([]listing{listingOf(t, before, 1).only(listed), listingOf(t, c.clean, 1).only(listed)})
			if err := e.disagreement(); err != nil {
				t.Fatal(err)
			}
			c.moment.step, c.moment.before = 1, listingOf(t, before, 2)
			got := list(e.differences(c.moment, listingOf(t, cmp.Or(c.faulty, c.clean), 2).only(listed), e.written))
			if first, _, _ := strings.Cut(strings.TrimSpace(got), "\n"); first != c.want {
				t.Errorf("got\n%s\nwant first %q", got, c.want)
			}
		})
	}
}

func TestCertificates(t *testing.T) {
	var leaf, authority, key [2]string
	for i := range 2 {
		chain, private, err := cert.GenerateSelfSignedCertKey("web", nil, nil)
		if err != nil {
			t.Fatal(err)
		}
		parts := strings.SplitAfter(string(chain), "END CERTIFICATE-----\n")
		leaf[i], authority[i], key[i] = parts[0], parts[1], string(private)
	}
	for i, want := range []bool{true, false} {
		if signed, fits := isSignedBy(leaf[0], authority[i]), fitsKey(leaf[0], key[i]); signed != want || fits != want {
			t.Errorf("signed %v and fits %v, want %v", signed, fits, want)
		}
	}
}

func TestExcerpts(t *testing.T) {
	same := strings.Repeat("x", 500)
	if want, got := excerpts(same+"red"+same, same+"blue"); len(want) > 110 || !strings.Contains(want, "red") || !strings.HasSuffix(got, "blue") {
		t.Errorf("got %q and %q", want, got)
	}
}
