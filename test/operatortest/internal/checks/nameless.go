// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package checks

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"

	apimeta "k8s.io/apimachinery/pkg/api/meta"

	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/test/operatortest/internal/subject"
)

// namelessWrite matches the errors that package keep and the client return for a child without a
// name or a namespace. It does not match a get with an empty name, which only means that an
// optional reference is unset.
var namelessWrite = regexp.MustCompile(
	`the child has no name|has no namespace: set one` +
		`|\b(apply|create|patch) \S+ "[^"]*": (resource name may not be empty|an empty namespace may not be set)`,
)

// terminalPrefix is what reconcile.TerminalError puts before the text of an error.
var terminalPrefix = reconcile.TerminalError(errors.New("")).Error()

// A namelessVerdict tells whether a variant left a child without a name or a namespace.
type namelessVerdict int

const (
	notNameless     namelessVerdict = iota // no evidence that the variant caused a nameless child
	staysNameless                          // the operator's error about the child persists
	mayStayNameless                        // the error is not retried, and the status shows no outcome
	gotNameLater                           // the variant caused the error, but it stopped recurring
)

// A namelessFinding is a verdict with its evidence. The zero value is notNameless.
type namelessFinding struct {
	verdict namelessVerdict
	text    string // the operator's error, for staysNameless and mayStayNameless
}

// checkChildrenHaveNames returns an error if the variant leaves a child without a name or a
// namespace. This needs a separate check, because the request is never sent and so never reaches
// the audit log. earlierFailures is the number of errors logged before the variant was created.
func (c *specCheck) checkChildrenHaveNames(ctx context.Context, now subject.Reaction, earlierFailures int) error {
	finding, err := c.findNameless(ctx, now, earlierFailures)
	if err != nil {
		return err
	}

	switch finding.verdict {
	case staysNameless:
		return fmt.Errorf("a child is invalid: %s", finding.text)
	case mayStayNameless:
		c.report.Warnf("may lack a child if an optional field is left out: %s", finding.text)
	case gotNameLater:
		c.toleratesNameless = true
	}
	return nil
}

// findNameless looks for an error about a nameless child, first in the status and then in the log.
func (c *specCheck) findNameless(ctx context.Context, now subject.Reaction, earlierFailures int) (namelessFinding, error) {
	sampleHasIt := namelessWrite.MatchString(c.Sample.Status().String()) || namelessWrite.MatchString(c.Sample.LastingError)
	if sampleHasIt {
		return namelessFinding{}, nil // this variant is not the cause
	}

	// keep.Status reports such an error in a condition.
	stalled := apimeta.FindStatusCondition(now.Status().Conditions, "Stalled")
	if now.Status().IsTrue("Stalled") && namelessWrite.MatchString(stalled.Message) {
		return namelessFinding{verdict: staysNameless, text: stalled.Message}, nil
	}

	// Other operators only return the error. Wait for the log, which lags behind the metrics.
	if now.Failed {
		isLogged := func(subject.Snapshot) bool { return namelessWrite.MatchString(c.Failures().Latest) }
		if _, err := c.WaitAtMost(ctx, subject.ShortWait, "a reconcile has failed", isLogged); err != nil {
			return namelessFinding{}, err
		}
	}

	logged := c.Failures().Latest
	switch {
	case !namelessWrite.MatchString(logged):
		return namelessFinding{}, nil
	case strings.Contains(logged, terminalPrefix):
		return c.judgeTerminalError(ctx, earlierFailures)
	default:
		return c.judgeRetriedError(ctx, now)
	}
}

// judgeTerminalError judges a nameless-child error that the operator does not retry. Because a
// later event may still supply the name, it gives the object LongWait to become ready.
func (c *specCheck) judgeTerminalError(ctx context.Context, earlierFailures int) (namelessFinding, error) {
	sample := c.Sample.Status()
	isReady := func(now subject.Snapshot) bool { return now.IsReady(sample) }
	last, err := c.WaitAtMost(ctx, subject.LongWait, "a reconcile has failed", isReady)
	if err != nil {
		return namelessFinding{}, subject.IgnoreTolerable(err) // a wait that was cut short proves nothing
	}

	latest := c.Failures()
	isOfThisVariant := latest.Count != earlierFailures
	canExpectReadiness := sample.ShowsProgress() && !sample.IsKnownUnready() && !c.staysUnready
	switch {
	case !isOfThisVariant, !namelessWrite.MatchString(latest.Latest):
		return namelessFinding{}, nil
	case !canExpectReadiness:
		return namelessFinding{verdict: mayStayNameless, text: latest.Latest}, nil
	case isReady(last):
		return namelessFinding{}, nil
	default:
		return namelessFinding{verdict: staysNameless, text: latest.Latest}, nil
	}
}

// judgeRetriedError judges a nameless-child error that the operator retries. The error counts only
// if it persists, because the name may come from a status that is filled in a moment later.
func (c *specCheck) judgeRetriedError(ctx context.Context, now subject.Reaction) (namelessFinding, error) {
	lasting, err := c.LastingError(ctx, now.Snapshot)
	if err != nil {
		return namelessFinding{}, err
	}
	if lasting != "" {
		return findingForLasting(lasting), nil
	}
	if c.toleratesNameless {
		return namelessFinding{}, nil
	}

	// LastingError may have seen another object's success, so watch this object's own errors.
	keepsFailing, err := c.failsTwiceMore(ctx)
	if err != nil {
		return namelessFinding{}, err
	}

	// As with LastingError, an error without any text does not count.
	latest := c.Failures().Latest
	switch {
	case keepsFailing && latest != "":
		return findingForLasting(latest), nil
	case now.Failed:
		return namelessFinding{verdict: gotNameLater}, nil
	default:
		return namelessFinding{}, nil // the logged error was an earlier variant's
	}
}

// findingForLasting returns the finding for an object whose reconciles keep failing with the given
// error, which by now may no longer be about a nameless child.
func findingForLasting(text string) namelessFinding {
	if !namelessWrite.MatchString(text) {
		return namelessFinding{}
	}
	return namelessFinding{verdict: staysNameless, text: text}
}

// failsTwiceMore reports whether a reconcile of the object fails during LongWait, and again
// afterwards. It reports false if WaitTimeout cuts a wait short. It is slower than LastingError,
// but is not fooled by another object's success or by a slow first retry.
func (c *specCheck) failsTwiceMore(ctx context.Context) (bool, error) {
	const problem = "its reconciles keep failing"

	atStart := c.Failures().Count
	if err := c.Pause(ctx, subject.LongWait, problem); err != nil {
		return false, subject.IgnoreTolerable(err)
	}
	afterPause := c.Failures().Count
	if afterPause == atStart {
		return false, nil
	}

	// The backoff doubles, so the next retry can take as long as all earlier waits combined.
	hasFailedAgain := func(subject.Snapshot) bool { return c.Failures().Count > afterPause }
	last, err := c.WaitAtMost(ctx, 3*subject.LongWait, problem, hasFailedAgain)
	if err != nil {
		return false, subject.IgnoreTolerable(err)
	}
	return hasFailedAgain(last), nil
}
