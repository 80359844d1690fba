// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package operatortest

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/test/internal/deadline"
	"github.com/wherry-dev/wherry/test/internal/warnings"
	"github.com/wherry-dev/wherry/test/operatortest/internal/project"
	"github.com/wherry-dev/wherry/test/operatortest/internal/release"
	"github.com/wherry-dev/wherry/test/operatortest/internal/subject"
	"github.com/wherry-dev/wherry/test/operatortest/internal/written"
)

// LatestTag returns the latest release of the project in dir, for [Options.Release]. That is the
// highest semantic version, such as v1.2.3, among the git tags of the current commit and its
// ancestors. For a project in a subdirectory of its repository, tags such as operator/v1.2.3 that
// name this directory take precedence.
//
// If there is no such tag, or it is older than the project, LatestTag skips the test. It also does so,
// with a warning, outside a git repository and in a shallow clone without a tag. A project's make
// test prints the reason in each case.
func LatestTag(t testing.TB, dir string) string {
	t.Helper()
	tag, err := release.LatestTag(t.Context(), dir)
	switch {
	case errors.Is(err, release.ErrNoTag):
		skipAloud(t, fmt.Sprintf("%s is waiting for the first release: %v.", t.Name(), err))
	case err != nil:
		skipAloud(t, fmt.Sprintf("Warning: %s is skipped, because %v", t.Name(), err))
	}
	return tag
}

// skipAloud skips the test, and has a project's make test print the reason.
func skipAloud(t testing.TB, reason string) {
	t.Helper()
	warnings.Add(t, reason+"\n")
	t.Skip(reason)
}

// CreateSamples creates the objects in config/samples of [Options.Release], as a user of that release
// would, and waits until the operator has finished with them. It returns one of them to pass to
// [Operator.CheckUpgrade], which checks the others too. The working tree's samples would not do,
// because they may have kinds and fields that the release lacks.
//
// The files are read without their kustomization, and the namespace defaults to "default". An object
// that exists already is left as it is. Because nobody can repair a release, a rejected sample causes
// only a warning, and the test is skipped if the release reconciles no sample.
func (o *Operator) CreateSamples(t testing.TB) client.Object {
	t.Helper()
	o.requireEarlierRelease(t)
	ctx, cancel := deadline.WithGrace(t.Context(), deadline.Never)
	defer cancel()

	// Prefer an object that shows a reconcile, because some kinds only hold data for others.
	var chosen client.Object
	showsReconcile := false
	for _, sample := range o.createSamples(t) {
		target := *o.target
		target.Object = written.Key{GroupVersionKind: sample.GroupVersionKind(), NamespacedName: client.ObjectKeyFromObject(sample)}
		now, err := subject.AwaitNew(ctx, target)
		if err != nil {
			o.report.fatal(t, fmt.Errorf("wait for the sample %s: %w", target.Object, err))
		}
		if now.IsGone() || showsReconcile {
			continue
		}
		if showsReconcile = now.ShowsEarlierReconcile(); showsReconcile || now.Reconciled {
			chosen = now.Obj
		}
	}

	if chosen == nil {
		skipAloud(t, fmt.Sprintf("%s is waiting for a release that reconciles an object in config/samples, which %s does not.",
			t.Name(), o.release.Revision))
	}
	return chosen
}

// createSamples creates the release's samples. It returns those of the project's own kinds, or else
// all of them.
func (o *Operator) createSamples(t testing.TB) []*unstructured.Unstructured {
	t.Helper()
	samples, problems := project.ReadSamples(o.release.Dir)
	slices.SortStableFunc(samples, func(a, b *unstructured.Unstructured) int { return o.rank(a) - o.rank(b) })

	var own, others []*unstructured.Unstructured
	for _, sample := range samples {
		sample.SetNamespace(cmp.Or(sample.GetNamespace(), "default")) // the server drops it for a cluster-scoped kind
		switch err := o.Create(t.Context(), sample); {
		case apierrors.IsAlreadyExists(err): // for example in another API version
		case err != nil:
			problems = append(problems, fmt.Errorf("%s: %w", project.Describe(sample), err))
		case o.rank(sample) >= storedVersionRank:
			own = append(own, sample)
		default:
			others = append(others, sample)
		}
	}

	for _, err := range problems {
		o.report.warnOfTypos(fmt.Sprintf("Warning: the upgrade is tested without a sample of %s: %v\n", o.release.Revision, err))
	}
	if len(own) > 0 {
		return own
	}
	return others
}

// Samples are created in this order, so that each finds what it is likely to need.
const (
	namespaceRank = iota
	foreignKindRank
	storedVersionRank
	otherVersionRank
)

func (o *Operator) rank(sample *unstructured.Unstructured) int {
	kind := sample.GroupVersionKind()
	versions := o.running.Versions(kind.GroupKind())
	for _, version := range versions {
		if version.Storage && version.Name == kind.Version {
			return storedVersionRank
		}
	}

	switch {
	case len(versions) > 0:
		return otherVersionRank
	case kind.Kind == "Namespace":
		return namespaceRank
	}
	return foreignKindRank
}
