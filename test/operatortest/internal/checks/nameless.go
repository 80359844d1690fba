// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package checks

import (
	"context"
	"errors"
	"regexp"
	"strings"

	apimeta "k8s.io/apimachinery/pkg/api/meta"

	"github.com/wherry-dev/wherry/controller/reconcile"
)

// namelessWrite matches the errors of package keep and of the client for a child without a name or
// a namespace. It does not match a get with an empty name, which only means that an optional
// reference is not set.
var namelessWrite = regexp.MustCompile(
	`the child has no name|has no namespace: set one` +
		`|\b(apply|create|patch) \S+ "[^"]*": (resource name may not be empty|an empty namespace may not be set)`,
)

// namelessChild returns the operator's error about a child without a name or a namespace, or "" if
// there is none. The request for such a child is never sent, so the audit log does not have it.
func (c *specCheck) namelessChild(ctx context.Context, now reaction, earlierFailures int) (string, error) {
	if namelessWrite.MatchString(c.sample.status().String()) || namelessWrite.MatchString(c.sample.lastingError) {
		return "", nil // this variant is not the cause
	}

	// keep.Status reports such an error in a condition.
	stalled := apimeta.FindStatusCondition(now.status().conditions, "Stalled")
	if now.status().isTrue("Stalled") && namelessWrite.MatchString(stalled.Message) {
		return stalled.Message, nil
	}

	// Another operator only returns the error. The metrics count it before the log has it.
	isLogged := func(snapshot) bool { return namelessWrite.MatchString(c.failures().Latest) }
	if now.failed {
		if _, err := c.waitAtMost(ctx, shortWait, "a reconcile has failed", isLogged); err != nil {
			return "", err
		}
	}
	if !isLogged(now.snapshot) {
		return "", nil
	}

	if strings.Contains(c.failures().Latest, terminalPrefix) {
		return c.unresolvedTerminalError(ctx, earlierFailures)
	}

	// The error must last, because the name may come from a status that is filled in a moment later.
	lasting, err := c.lastingError(ctx, now.snapshot)
	if err == nil && lasting == "" && !c.toleratesNameless {
		lasting, err = c.recurringError(ctx)
		c.toleratesNameless = lasting == "" && now.failed // otherwise the error was an earlier variant's
	}
	if err != nil || !namelessWrite.MatchString(lasting) {
		return "", err
	}
	return lasting, nil
}

// terminalPrefix is what reconcile.TerminalError puts before the text of an error.
var terminalPrefix = reconcile.TerminalError(errors.New("")).Error()

// unresolvedTerminalError returns the object's latest error, which is not retried, unless an event
// makes the object ready within longWait. It only warns if readiness cannot be expected or seen.
func (c *specCheck) unresolvedTerminalError(ctx context.Context, earlierFailures int) (string, error) {
	sample := c.sample.status()
	last, err := c.waitAtMost(ctx, longWait, "a reconcile has failed", func(now snapshot) bool { return now.isReady(sample) })
	latest := c.failures()
	if err != nil || latest.Count == earlierFailures || !namelessWrite.MatchString(latest.Latest) {
		return "", ignoreTolerable(err)
	}

	if !sample.showsProgress() || sample.isKnownUnready() || c.staysUnready {
		c.report.warnf("may lack a child if an optional field is left out: %s", latest.Latest)
		return "", nil
	}
	if last.isReady(sample) {
		return "", nil
	}
	return latest.Latest, nil
}

// recurringError returns the object's latest error if a reconcile fails during longWait, and again
// after that. Otherwise it returns "". It is slower than lastingError, but neither the success of
// another object nor a slow first retry can hide the error from it.
func (o observer) recurringError(ctx context.Context) (string, error) {
	const problem = "its reconciles keep failing"

	first := o.failures()
	if err := o.pause(ctx, longWait, problem); err != nil {
		return "", ignoreTolerable(err)
	}
	second := o.failures()
	if second.Count == first.Count {
		return "", nil
	}

	// The backoff doubles, so the next retry can take as long as all waits before it.
	hasFailedAgain := func(snapshot) bool { return o.failures().Count > second.Count }
	last, err := o.waitAtMost(ctx, 3*longWait, problem, hasFailedAgain)
	if err != nil || !hasFailedAgain(last) {
		return "", ignoreTolerable(err)
	}
	return o.failures().Latest, nil
}
