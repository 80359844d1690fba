// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package nodes

import (
	"fmt"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// Annotation on a pod or node lists how it misbehaves, such as "not-ready:10s,slow-stop".
const Annotation = "wherry.dev/simulate"

// The behaviours of pods and, last, that of nodes.
const (
	notReady       = "not-ready"
	imagePullError = "image-pull-error"
	crash          = "crash"
	outOfMemory    = "out-of-memory"
	fail           = "fail"
	complete       = "complete"
	slowStop       = "slow-stop"
	unreachable    = "unreachable"
)

var podBehaviours = []string{notReady, imagePullError, crash, outOfMemory, fail, complete, slowStop}

// behaviours are what an annotation asks for. The time of each is zero if none was given.
type behaviours map[string]time.Duration

// parseBehaviours reads the annotation of a pod or node, which may ask for these behaviours.
func parseBehaviours(o metav1.Object, known ...string) (behaviours, error) {
	text, ok := o.GetAnnotations()[Annotation]
	if !ok {
		return nil, nil
	}
	out := behaviours{}
	for part := range strings.SplitSeq(text, ",") {
		name, after, timed := strings.Cut(strings.TrimSpace(part), ":")
		if !slices.Contains(known, name) {
			return nil, fmt.Errorf("annotation %s: %q is none of %s", Annotation, name, strings.Join(known, ", "))
		}
		out[name] = 0
		if !timed {
			continue
		}
		d, err := time.ParseDuration(after)
		if err != nil || d <= 0 {
			return nil, fmt.Errorf("annotation %s: %q is not a time such as %s:10s", Annotation, part, name)
		}
		out[name] = d
	}
	return out, nil
}

// clock reports which times have passed, and when the next one will.
type clock struct {
	now  time.Time
	next time.Duration // until the first time that has not passed; zero if all have
}

// passed reports whether a duration has passed since a timestamp. Timestamps are in whole seconds, so it may take up to a
// second longer.
func (c *clock) passed(since metav1.Time, d time.Duration) bool {
	if d == 0 {
		return true
	}
	left := since.Add(d + time.Second).Sub(c.now)
	if left <= 0 {
		return true
	}
	if c.next == 0 || left < c.next {
		c.next = left
	}
	return false
}

func (c *clock) timestamp() metav1.Time { return metav1.NewTime(c.now.Truncate(time.Second)) }
