// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package history

import (
	"hash/crc32"
	"slices"
	"strings"

	"github.com/wherry-dev/wherry/internal/manager/debugpage"
)

// A worth says how much a run tells somebody who is debugging.
type worth int

const (
	echo         worth = iota // caused by a timer, the start or the controller's own writes
	news                      // caused by somebody else's status or follow-up, or by another source
	relatedEdit               // somebody else created, changed or deleted a related object
	failure                   // it returned an error, other than a conflict
	childrenEdit              // it created or deleted an object
	objectEdit                // somebody else created, changed or deleted the reconciled object
	worths                    // the number of values
)

func (w worth) isEdit() bool { return w == objectEdit || w == relatedEdit }

// worthOf returns the worth of a run of the named object.
func worthOf(run *debugpage.Run, object string) worth {
	w := echo
	if run.Error != "" && run.Result != "conflict" {
		w = failure
	}
	for _, write := range run.Writes {
		createsOrDeletes := write.Created || slices.Contains([]string{"create", "delete", "deletecollection"}, write.Verb)
		if createsOrDeletes && write.Error == "" && write.Kind != "Event" {
			w = childrenEdit
		}
	}
	for _, cause := range run.Causes {
		w = max(w, worthOfCause(cause, object))
	}
	return w
}

func worthOfCause(c debugpage.Cause, object string) worth {
	isChange := c.Event == "created" || c.Event == "updated" || c.Event == "deleted"
	isStatus := len(c.Fields) > 0 && !slices.ContainsFunc(c.Fields, func(path string) bool { return !inStatus(path) })

	switch {
	case isUntraceable(c):
		return news
	case !isChange || c.Own == c.Count:
		return echo
	case isStatus || isFollowUp(c):
		return news
	case c.Object == object:
		return objectEdit
	}
	return relatedEdit
}

// isFollowUp reports whether c is a step that Kubernetes routinely takes after a creation or a
// deletion: it binds a pod or a claim, or ends a grace period.
func isFollowUp(c debugpage.Cause) bool {
	bindsPod := c.Kind == "Pod" && slices.Contains(c.Fields, "spec.nodeName")
	bindsClaim := c.Kind == "PersistentVolumeClaim" && slices.Contains(c.Fields, "spec.volumeName")
	endsGracePeriod := slices.Equal(c.Fields, []string{debugpage.DeletionGracePeriod})
	return bindsPod || bindsClaim || endsGracePeriod
}

// markEdits sets Edit in the causes that are edits. It returns a checksum of their events, kinds and
// fields, which does not depend on the number or the names of the edited objects.
func markEdits(causes []debugpage.Cause, object string) uint32 {
	var edits []string
	for i, c := range causes {
		if worthOfCause(c, object).isEdit() {
			causes[i].Edit = true
			edits = append(edits, c.Event+separator+c.Kind+separator+strings.Join(c.Fields, separator))
		}
	}

	slices.Sort(edits)
	return crc32.ChecksumIEEE([]byte(strings.Join(slices.Compact(edits), "\n")))
}
