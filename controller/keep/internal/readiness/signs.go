// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package readiness

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/client"
)

// A status with neither Ready nor Available needs another sign that the object is ready, because
// the absence of a known failure proves nothing. The signs are phases, flags, and conditions whose
// type ends in one of signSuffixes. Measure any change to these lists with BenchmarkArgoCDExamples.
var (
	goodPhases = []string{
		"ready", "running", "healthy", "available", "active", "bound",
		"succeeded", "successful", "success", "completed", "complete", "deployed",
	}
	signSuffixes = []string{
		"Ready", "Available", "Healthy", "Programmed", "Synced", "Synchronized", "Valid", "Succeeded", "Complete", "Completed",
	}
)

const (
	useNoStatus  = "the operator must pass it with keep.NoStatus"
	useReadyWhen = "; if that is normal for its kind, the operator must pass it with keep.ReadyWhen"
)

var (
	unseen       = pending("no controller has reported on it yet; if its kind never gets a status, %s", useNoStatus)
	noConditions = pending("it has no conditions yet; if its kind never gets any, %s", useNoStatus)

	// Many healthy objects never have a sign, so this verdict must not stop their owners' work.
	noSign = pending("its status does not say whether it is ready; " +
		"if it never does, the operator must pass it with keep.ReadyWhen or keep.NoStatus").asGuess()
)

// signs is what a status says about readiness, apart from Ready and Available.
type signs struct {
	hasGood     bool
	hasOutdated bool     // a condition would be a sign if it described the current generation
	against     []string // each describes one sign against readiness
}

func (s *signs) add(isGood bool, description string) {
	if isGood {
		s.hasGood = true
	} else {
		s.against = append(s.against, description)
	}
}

// judgeBySigns returns the verdict for a custom resource that has neither Ready nor Available.
func (p *progress) judgeBySigns(kind schema.GroupKind, obj client.Object) verdict {
	s, guess := p.signs(), p.guessFailure()
	hasSign := s.hasGood || len(s.against) > 0
	switch {
	case !hasSign && len(p.Status.Conditions) == 0 && expectsConditions(obj):
		return noConditions
	case p.isUnseen(obj):
		return unseen
	case len(s.against) > 0:
		// A failure explains more than another sign does, and is normal for no kind.
		return verdict{cause: cmp.Or(guess.cause, slices.Min(s.against)+useReadyWhen)}
	case !guess.isReady():
		return guess
	case s.hasGood:
		return ready
	case s.hasOutdated:
		return notSeen
	case p.isRoute(kind):
		return p.requireOfOneParent().asGuess()
	}
	return noSign
}

// signs collects the signs in the status.
func (p *progress) signs() (s signs) {
	for name, value := range p.phases() {
		if value != "" {
			description := withExplanation(fmt.Sprintf("its %s is %s", name, value), p.Status.Message)
			s.add(slices.Contains(goodPhases, strings.ToLower(value)), description)
		}
	}

	flags := map[string]flagField{"ready": p.Status.Ready, "readyToUse": p.Status.ReadyToUse, "healthy": p.Status.Healthy}
	for name, field := range flags {
		if field == "true" || field == "false" {
			s.add(field == "true", fmt.Sprintf("it has %s: %s", name, field))
		}
	}

	for _, c := range p.Status.Conditions {
		switch {
		case !c.isSign() || c.isPaused():
			continue
		case c.isOlderThan(p.Metadata.Generation):
			s.hasOutdated = true
		case c.isTrue() || !p.contradicts(c):
			s.add(c.isTrue(), c.describe())
		}
	}
	return s
}

// phases returns the fields in which a status can name its phase, by their names.
func (p *progress) phases() map[string]string {
	return map[string]string{"phase": p.Status.Phase, "state": p.Status.State, "status": p.Status.Status}
}

// isSign reports whether c says something about readiness, whatever its value.
func (c condition) isSign() bool {
	return c.Status != "" && (c.Type == "ready" || endsInGoodWord(c.Type, signSuffixes))
}

// A flagField holds a field such as status.ready as lowercase text without quotes, because some
// kinds use a string for it. Others store a count there, which is no sign.
type flagField string

func (f *flagField) UnmarshalJSON(data []byte) error {
	*f = flagField(strings.ToLower(strings.Trim(string(data), `"`)))
	return nil
}
