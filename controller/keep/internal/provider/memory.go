// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package provider

import (
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/cache"
)

// externalMemory has what External has done within the past hour but could not store in the object.
// Losing an entry costs only another write, another log line, or a wait of up to CreateWait. It is
// global because programs build a new External in each reconcile.
var externalMemory = cache.NewLRUExpireCache(10_000)

// A topic says what an entry of externalMemory is about.
type topic int

const (
	writtenValue     topic = iota // the value that the annotation was last given
	reportedValue                 // the value of the annotation that the log has last warned about
	acceptedDeletion              // the forgetToken of a resource whose deletion the provider has accepted
)

type memoryKey struct {
	object    types.UID
	condition string
	topic     topic
}

func (r resourceRecord) remember(about topic, value string) {
	if uid := r.obj.GetUID(); uid != "" { // the objects of a fake client may have none
		externalMemory.Add(memoryKey{uid, r.name, about}, value, time.Hour)
	}
}

func (r resourceRecord) recalls(about topic, value string) bool {
	last, _ := externalMemory.Get(memoryKey{r.obj.GetUID(), r.name, about})
	return last == value
}

func (r resourceRecord) dropMemory(about topic) {
	externalMemory.Remove(memoryKey{r.obj.GetUID(), r.name, about})
}

// setDeletionAccepted changes the condition in the object, which Status writes later. It also remembers
// the change, so that a conflict does not make the deletion of a new resource wait for CreateWait.
func (r resourceRecord) setDeletionAccepted() {
	r.clearConditionMessage()
	r.remember(acceptedDeletion, r.forgetToken()) // the token changes with each new resource
}

// restoreDeletionAccepted repeats the change of setDeletionAccepted, in case it was not written.
func (r resourceRecord) restoreDeletionAccepted() {
	condition := r.condition()
	if condition != nil && condition.Status == metav1.ConditionFalse && r.recalls(acceptedDeletion, r.forgetToken()) {
		r.clearConditionMessage()
	}
}

// dropAcceptedDeletion keeps restoreDeletionAccepted from taking an earlier deletion for the next one.
func (r resourceRecord) dropAcceptedDeletion() { r.dropMemory(acceptedDeletion) }
