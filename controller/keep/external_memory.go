// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep

import (
	"time"

	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/cache"
)

// externalMemory holds what External has done within the past hour but could not store in the object.
// Losing an entry costs only another write, another log line, or a wait of up to CreateWait.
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
