// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/internal/expect"
)

// The client reports each write and its outcome to the cache. The less that reveals, the more
// the next read must ask the server. These tests report a write of the ConfigMap a/m, which has the
// label node=n1, while the watch is paused. They check the cost of the next read: how long it waits
// on the fake clock, and which lists it requests.

// The resourceVersions of a/m.
const (
	cachedVersion = "22"
	serverVersion = "23"
)

// The list requests that a read may send.
const (
	listOfObject    = "namespace=a metadata.name=m"
	listOfNode1     = "namespace=a node=n1"
	listOfNode2     = "namespace=a node=n2"
	listOfNamespace = "namespace=a"
)

var (
	// askAtOnce is the cost if the cache does not know which event to wait for.
	askAtOnce = cost{Lists: []string{listOfObject}}
	// waitThenAsk is the cost if it does.
	waitThenAsk = cost{Wait: eventWait, Lists: []string{listOfObject}}
	// askThenDownload is the cost if the first response shows that the cache is behind.
	askThenDownload = cost{Wait: downloadWait, Lists: []string{listOfObject, listOfNamespace}}
)

// readCosts has the cost of three reads, each as the first one after the write.
type readCosts struct {
	get       cost // of a/m
	indexList cost // selects a/m by a field index, which the server does not have
	otherList cost // selects by the label node=n2, and so does not include a/m
}

var (
	costsOfNoChange = readCosts{get: noCost, indexList: noCost, otherList: noCost}
	costsOfDeletion = readCosts{get: waitThenAsk, indexList: askThenDownload, otherList: noCost}
)

type outcomeCase struct {
	write   client.Write
	outcome client.Outcome
	want    readCosts
}

// run measures each read with a cache of its own, because a read may reuse an earlier response.
func (tc outcomeCase) run(t *testing.T) {
	inA := client.InNamespace("a")
	runCase(t, "Get", func(t *testing.T) {
		r := tc.startAndReportWrite(t)
		got := r.costOf(func() { r.get("a", "m") })
		expect.Equal(t, "cost", got, tc.want.get)
	})
	runCase(t, "List by an index", func(t *testing.T) {
		r := tc.startAndReportWrite(t)
		got := r.costOf(func() { r.list(inA, client.MatchingFields{"node": "n1"}) })
		expect.Equal(t, "cost", got, tc.want.indexList)
	})
	runCase(t, "List of other objects", func(t *testing.T) {
		r := tc.startAndReportWrite(t)
		got := r.costOf(func() { r.list(inA, client.MatchingLabels{"node": "n2"}) })
		expect.Equal(t, "cost", got, tc.want.otherList)
	})
}

func (tc outcomeCase) startAndReportWrite(t *testing.T) *rig {
	const unrelated = 11 // just enough to make listing the namespace a last resort
	r, _ := startWithUnrelatedObjects(t, cache.Options{}, unrelated)
	r.server.Put(configMapOnNode("m", "n1"))
	synctest.Wait()
	r.server.Hold("configmaps")
	if got := r.server.Put(configMapOnNode("m", "n1")).GetResourceVersion(); got != serverVersion {
		t.Fatalf("the server has version %s of a/m, but the cases assume %s", got, serverVersion)
	}

	tc.write.GroupVersionKind = configMapKind
	tc.write.Namespace = "a"
	tc.outcome.Sent = true
	finishWrite := r.cache.(client.WriteObserver).ObserveWrite(tc.write)
	finishWrite(tc.outcome)

	r.wantListFromMemory(nil, client.InNamespace("b")) // other namespaces are never affected
	return r
}

// returnedObject is the outcome of a write whose response is a/m.
func returnedObject(resourceVersion string) client.Outcome {
	obj := configMapOnNode("m", "n1")
	obj.ResourceVersion = resourceVersion
	return client.Outcome{Object: obj}
}

// returnedList is the outcome of a DeleteAllOf that returns a/m with these JSON metadata fields.
func returnedList(metadata ...string) client.Outcome {
	const list = `{"kind":"ConfigMapList","items":[` +
		`{"metadata":{"namespace":"a","name":"m","labels":{"node":"n1"},%s}}]}`
	return client.Outcome{Body: fmt.Appendf(nil, list, strings.Join(metadata, ","))}
}

// failedWith is the outcome of a write that may have had an effect although it failed.
func failedWith(status int) client.Outcome {
	return client.Outcome{Err: errBroken, Unknown: true, StatusCode: status}
}

var noResponse = client.Outcome{Err: errBroken, Unknown: true}

func TestCostOfReadsAfterAWriteOfOneObject(t *testing.T) {
	update := client.Write{Verb: client.VerbUpdate, Name: "m"}
	updateStatus := client.Write{Verb: client.VerbUpdate, Name: "m", SubResource: "status"}
	eviction := client.Write{Verb: client.VerbCreate, Name: "m", SubResource: "eviction"}
	deletion := client.Write{Verb: client.VerbDelete, Name: "m"}

	download := cost{Wait: downloadWait, Lists: []string{listOfNamespace}}
	knownState := readCosts{get: waitThenAsk, indexList: download, otherList: noCost}
	unknownState := readCosts{get: askAtOnce, indexList: askThenDownload, otherList: askAtOnce}

	tests := map[string]outcomeCase{
		"update":     {write: update, outcome: returnedObject(serverVersion), want: knownState},
		"status":     {write: updateStatus, outcome: returnedObject(serverVersion), want: knownState},
		"no change":  {write: update, outcome: returnedObject(cachedVersion), want: costsOfNoChange},
		"no version": {write: update, outcome: returnedObject(""), want: unknownState},
		"version is not a number": {
			write:   update,
			outcome: returnedObject("v23"),
			want:    readCosts{get: waitThenAsk, indexList: askThenDownload, otherList: noCost},
		},
		"scale, which returns the version but no labels": {
			write: client.Write{Verb: client.VerbUpdate, Name: "m", SubResource: "scale"},
			outcome: client.Outcome{
				Object:      &metav1.ObjectMeta{ResourceVersion: serverVersion},
				ContentType: "application/json",
				Body:        []byte(`{}`),
			},
			want: readCosts{get: waitThenAsk, indexList: askThenDownload, otherList: waitThenAsk},
		},
		"eviction": {write: eviction, outcome: client.Outcome{}, want: unknownState},
		"deletion": {write: deletion, outcome: client.Outcome{}, want: costsOfDeletion},
		"deletion, with object": {
			write: deletion, outcome: returnedObject(cachedVersion), want: costsOfDeletion,
		},
		"deletion, no response": {write: deletion, outcome: noResponse, want: unknownState},
	}
	for name, tc := range tests {
		t.Run(name, tc.run)
	}
}

// DeleteAllOf and a Create with generateName do not name their objects. If the response does not
// either, the cache narrows its requests by the labels of the write where it can.
func TestCostOfReadsAfterAWriteWithoutAName(t *testing.T) {
	deleteAll := client.Write{Verb: client.VerbDeleteAllOf, List: &client.ListOptions{}}
	onNode1 := &client.ListOptions{LabelSelector: selector("node=n1")}
	deleteByLabel := client.Write{Verb: client.VerbDeleteAllOf, List: onNode1}
	const unchanged = `"resourceVersion":"` + cachedVersion + `"`
	const terminating = `"deletionTimestamp":"2000-01-01T00:00:00Z"`

	askByLabel := cost{Lists: []string{listOfNode1}}
	askByLabelThenDownload := cost{Wait: downloadWait, Lists: []string{listOfNode1, listOfNamespace}}
	unknown := readCosts{
		get:       askAtOnce,
		indexList: cost{Wait: downloadWait, Lists: []string{versionProbe, listOfNamespace}},
		otherList: cost{Lists: []string{listOfNode2}},
	}

	tests := map[string]outcomeCase{
		"deleted": {write: deleteByLabel, outcome: returnedList(unchanged), want: costsOfDeletion},
		"in a grace period": {
			write:   deleteByLabel,
			outcome: returnedList(terminating, unchanged, `"deletionGracePeriodSeconds":30`),
			want:    costsOfDeletion,
		},
		"already waiting for a finalizer": {
			write:   deleteByLabel,
			outcome: returnedList(terminating, unchanged, `"finalizers":["f"]`),
			want:    costsOfNoChange,
		},
		// A resourceVersion must be a string.
		"undecodable list": {write: deleteAll, outcome: returnedList(`"resourceVersion":22`), want: unknown},
		"a Status instead of a list": {
			write:   deleteAll,
			outcome: client.Outcome{StatusCode: http.StatusOK, Body: []byte(`{"kind":"Status"}`)},
			want:    unknown,
		},
		"refused": {
			write:   deleteByLabel,
			outcome: failedWith(http.StatusForbidden),
			want:    readCosts{get: askAtOnce, indexList: askByLabelThenDownload, otherList: askByLabel},
		},
		"timed out":   {write: deleteByLabel, outcome: failedWith(http.StatusGatewayTimeout), want: unknown},
		"no response": {write: deleteByLabel, outcome: noResponse, want: unknown},
		"create with labels": {
			write:   client.Write{Verb: client.VerbCreate, Object: configMapOnNode("", "n1")},
			outcome: noResponse,
			want:    readCosts{get: noCost, indexList: askByLabelThenDownload, otherList: askByLabel},
		},
		"create without labels": {
			write:   client.Write{Verb: client.VerbCreate, Object: cm("a", "")},
			outcome: noResponse,
			want:    readCosts{get: noCost, indexList: unknown.indexList, otherList: unknown.otherList},
		},
	}
	for name, tc := range tests {
		t.Run(name, tc.run)
	}
}
