// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package record

import (
	"slices"
	"strings"

	"github.com/wherry-dev/wherry/controller/keep/internal/names"
	"github.com/wherry-dev/wherry/controller/keep/internal/outcome"
)

// This file reports lost children to a person. The message ends with a kubectl command that gives them
// up, by setting an annotation of the owner to one token for each loss, separated by dots.

// giveUpToken returns the token that fits the loss of c, and no later one. Each child has its own, so
// that the annotation still fits once some of them have been created.
func (r *Record) giveUpToken(c *Child) string {
	return names.ShortHash(r.key.uid + r.key.set + c.hash + r.entries[c.hash].uidHash)
}

// giveUpTokens are the sorted tokens of the annotation.
type giveUpTokens []string

func parseGiveUpTokens(annotation string) giveUpTokens {
	tokens := strings.Split(annotation, ".")
	slices.Sort(tokens)
	return tokens
}

func (t giveUpTokens) contains(token string) bool {
	_, found := slices.BinarySearch(t, token)
	return found
}

// maxListed limits the bytes that a message spends on lost children, so that its command still
// fits into a condition. Any further children are named once those have been dealt with.
const maxListed = 30_000

// Loss returns the Stalled error for one or more children whose verdict is Lost.
// claims describes the PVCs of the call's StatefulSets, which giving up a password does not empty.
func (r *Record) Loss(lost []*Child, claims []string) error {
	var problems, tokens []string
	choice := "give it up and start afresh"
	for size := 0; size < maxListed && len(tokens) < len(lost); {
		c := lost[len(tokens)]
		problem := c.String() + " is missing"
		switch {
		case c.state == terminating:
			problem = c.String() + " is being deleted"
		case c.origin.MayBeEmpty:
			problem = c.String() + " was lost, and a StatefulSet seems to have made an empty one in its place"
			choice = "give it up and go on with what is there now"
		}
		problems, tokens = append(problems, problem), append(tokens, r.giveUpToken(c))
		size += len(problem) + len(", ") + len(r.giveUpToken(c)) + len(".")
	}

	if len(claims) > 0 && slices.ContainsFunc(lost, isPassword) {
		choice = "give it up, which leaves any data for the old password in the PVCs " + strings.Join(claims, ", ") +
			" (delete them too to start afresh, or reset the password in the application)"
	}

	command := names.Target{Kind: r.owner.Kind, Key: r.owner.Key}.GiveUp(strings.Join(tokens, "."))
	return outcome.Stalled(names.ReasonDataMissing, "%s; a running pod may have the only copy, so save that first, and restore "+
		"what is lost under its old name, or %s: %s", strings.Join(problems, ", "), choice, command)
}
