// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package debugpage

import (
	"fmt"
	"net/http"
	"strings"
	"time"
)

// notFound returns the answer for a page that only explains what is missing.
func notFound(view *document) (data map[string]string, _ *document, status int) {
	message := strings.TrimPrefix(strings.Join(view.sections[0].facts, " "), "! ")
	return map[string]string{"error": message}, view, http.StatusNotFound
}

// unknownObject returns the page of an object that c has no record of. The page cannot tell a
// dropped object from one that never ran, because a list of the dropped ones would grow forever.
func (o *Overview) unknownObject(now time.Time, c Controller, name string, q query) *document {
	reason := "It has not reconciled this object since it started."
	if c.Dropped > 0 {
		reason = "If it has reconciled this object, the record was dropped, and the next run begins a new one. " + c.droppedFact()
	}

	facts := []string{fmt.Sprintf("! Controller %s has no record of %q.", c.Name, name), reason}
	if c.Workers == 0 {
		facts = append(facts, c.notStartedFact())
	}
	sections := []section{{facts: append(facts, c.mayBeQueuedFacts()...)}}

	// A kind that cannot be watched may be why the object's event has not come.
	if problems := o.withOnly(c).problems(now, q, true); len(problems.rows) > 0 {
		sections = append(sections, problems)
	}
	return &document{
		title:    c.Name + " " + name,
		up:       q.link(Path + c.Name),
		updated:  now,
		query:    q,
		sections: sections,
	}
}

// unknownController returns the page of a controller that does not exist. It lists those that do.
func (o *Overview) unknownController(now time.Time, name string, q query) *document {
	s := section{
		facts:   []string{fmt.Sprintf("! No controller has the name %q.", name)},
		columns: []column{{title: "Controller", width: textWidth}},
	}
	for _, c := range o.Controllers {
		s.rows = append(s.rows, row{cells: []string{plain(c.Name)}, link: q.link(Path + c.Name)})
	}
	return &document{title: "Controller " + name, up: q.link(Path), updated: now, query: q, sections: []section{s}}
}

// droppedFact says how many records of objects c has dropped.
func (c *Controller) droppedFact() string {
	fact := "The page has reached its limit for this controller, and has dropped " + counted(c.Dropped, "record")
	if c.DroppedFailing > 0 {
		fact += ", including those of " + counted(c.DroppedFailing, "failing object")
	}
	return fact + "."
}
