// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package debugpage

import (
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// Controller is the state of a controller.
type Controller struct {
	Name    string      `json:"name"`
	Workers int         `json:"workers"`         // 0 until the controller has started
	Ready   map[int]int `json:"ready,omitempty"` // number of keys that wait for a worker, by priority
	Delayed int         `json:"delayed"`         // number of keys that are not due yet
	Objects []Object    `json:"objects"`

	Dropped        int `json:"dropped,omitempty"`        // records of objects that had to make room for others
	DroppedFailing int `json:"droppedFailing,omitempty"` // those of them whose latest run had failed

	// Until the controller has started, these say how far it has come.
	Unsynced []string `json:"unsynced,omitempty"` // the sources that it waits for
	Warm     bool     `json:"warm,omitempty"`     // all its sources have synced

	WatchErrors []WatchError `json:"watchErrors,omitempty"`

	// MoreQueued counts the queued objects that match a search, but that Objects has no room for.
	MoreQueued int `json:"moreQueued,omitempty"`

	hints  []string        // see extension.Hinter
	queues []QueueSearcher // one for each shard
}

// WatchError says why a controller cannot begin to watch a kind, such as a missing CRD.
type WatchError struct {
	Kind  string `json:"kind"` // the Go type, with the kind if it is unstructured
	Error string `json:"error"`
}

// Object is an object that a controller has reconciled, with its latest runs.
type Object struct {
	Name         string    `json:"name"`           // "namespace/name"
	Loop         string    `json:"loop,omitempty"` // why the object is reconciled in a loop, if it is
	RunningSince time.Time `json:"runningSince,omitzero"`
	NextRun      time.Time `json:"nextRun,omitzero"`
	Runs         []Run     `json:"runs"` // oldest first

	// Goroutine is the number that stack traces show for the goroutine of the current run, if there is one.
	Goroutine string `json:"goroutine,omitempty"`

	// RunningCauses are the causes of the current run, which is not in Runs until it has ended.
	RunningCauses []Cause `json:"runningCauses,omitempty"`

	// Total counts all runs since the record began, and Recent those of the last few minutes. Both
	// include the runs that were dropped.
	Total  RunCount `json:"total,omitzero"`
	Recent RunCount `json:"recent,omitzero"`

	// MayLackRuns is set if the controller had dropped records before this one began.
	MayLackRuns bool `json:"mayLackRuns,omitempty"`

	deleted bool // see extension.AbsenceChecker
}

// RunCount is the number of runs since a point in time.
type RunCount struct {
	Runs  int       `json:"runs"`
	Since time.Time `json:"since"`
}

// Run is one reconcile, or several in a row that were alike.
type Run struct {
	Start  time.Time       `json:"start"`
	Took   metav1.Duration `json:"took"` // the longest, if there are several
	Causes []Cause         `json:"causes"`
	Writes []Write         `json:"writes,omitempty"`
	Result string          `json:"result"` // such as "done" or "conflict"
	Error  string          `json:"error,omitempty"`
	Count  int             `json:"count"`
	Last   time.Time       `json:"last"` // when the last of them started

	// Waiting has the reason and the message of a keep.Waiting, such as "SecretMissing: Secret db does not exist".
	// Under keep.Status, it also names the finalizers that a deleted object still has.
	Waiting string `json:"waiting,omitempty"`

	// Reason is that of the keep.Waiting or keep.Stalled in Error, if there is one.
	Reason string `json:"reason,omitempty"`

	// Notable is set if the run failed, created or deleted something, or followed a change that
	// somebody else made outside a status. The page never folds such a run into another.
	Notable bool `json:"notable,omitempty"`

	DroppedBefore int `json:"droppedBefore,omitempty"` // runs just before this one that are not kept
	DroppedWrites int `json:"droppedWrites,omitempty"` // writes that Writes has no room for
}

// Cause is an event that caused a run, or several alike.
type Cause struct {
	Event  string   `json:"event"`
	Kind   string   `json:"kind,omitempty"`
	Object string   `json:"object,omitempty"` // empty for the rest, if there are many
	Fields []string `json:"fields,omitempty"` // that an update changed
	Count  int      `json:"count"`
	Own    int      `json:"own,omitempty"` // how many of the events come from writes of the controller itself
	By     string   `json:"by,omitempty"`  // another controller of the program that made the change

	// Edit is set if somebody else created or deleted the object, or changed it outside its status.
	// The routine follow-ups of Kubernetes, such as scheduling a pod, are not edits.
	Edit bool `json:"edit,omitempty"`

	DroppedFields int `json:"droppedFields,omitempty"` // changed fields that Fields has no room for
}

// The fields that a request for a deletion sets if the object cannot be removed at once.
const (
	DeletionTimestamp   = "metadata.deletionTimestamp"
	DeletionGracePeriod = "metadata.deletionGracePeriodSeconds"
)

// Write is a write of a reconciler, or several alike.
type Write struct {
	Verb        string `json:"verb"`
	Kind        string `json:"kind"`
	SubResource string `json:"subResource,omitempty"`
	Object      string `json:"object,omitempty"` // empty for the rest, if there are many; "*" stands for an unknown part
	Error       string `json:"error,omitempty"`
	Count       int    `json:"count"`
	Created     bool   `json:"created,omitempty"` // by an apply
}
