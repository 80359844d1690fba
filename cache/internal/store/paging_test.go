// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package store

import (
	"encoding/base64"
	"fmt"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	toolscache "k8s.io/client-go/tools/cache"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/internal/expect"
)

// The second page of a List creates a cursor: the sorted keys of the query, with which later reads
// avoid a scan of the store. These tests page through 300 objects with the keys n0/00, n0/01 and so
// on. Selectors like "y!=9" match all of them, and serve to give a query a cursor of its own.

const storedObjects = 300

// secondPageOptions reads a first page of two objects, and returns the options for the next page.
func (f *fixture) secondPageOptions(fieldSelector string) client.ListOptions {
	opts := selectors{fields: fieldSelector}.listOptions()
	opts.Limit = 2
	must(f.readPage(opts))
	return *opts
}

// lastPageUsedCursor reports whether the last page fetched only a few objects.
func (f *fixture) lastPageUsedCursor() bool { return f.indexer.fetched < 10 }

func TestEachCursorFollowsChanges(t *testing.T) {
	f, objects := newPopulatedFixture()
	// readPage advances only the loop's copy of the options, so both loops start at page two.
	queries := []client.ListOptions{f.secondPageOptions(""), f.secondPageOptions("y!=9")}
	for _, opts := range queries {
		expect.Equal(t, "page before the changes", must(f.readPage(&opts)), []string{"n0/02", "n0/03"})
	}

	expect.ErrorIs(t, "delete n0/02", f.indexer.Delete(objects[2]), nil)
	f.put(objects[3])              // an update, which must not duplicate n0/03
	f.put(configMap("n0/03a", "")) // a new object on the second page
	f.put(configMap("n0/00a", "")) // a new object before it

	for _, opts := range queries {
		expect.Equal(t, "page after the changes", must(f.readPage(&opts)), []string{"n0/03", "n0/03a"})
		expect.Equal(t, "the page used a cursor", f.lastPageUsedCursor(), true)

		opts.Limit = 0
		rest := must(f.readPage(&opts))
		expect.Equal(t, "objects from n0/04 on", len(rest), storedObjects-4)
	}
}

// A cursor needs an index that tells it of changes. Without one, each page scans the store.
func TestPagesNeedNoCursor(t *testing.T) {
	f, _ := newPopulatedFixture()
	noValues := func(any) ([]string, error) { return nil, nil }
	expect.ErrorIs(t, "taking the name of the index", f.indexer.AddIndexers(toolscache.Indexers{cursorIndex: noValues}), nil)
	opts := f.secondPageOptions("")

	expect.Equal(t, "second page", must(f.readPage(&opts)), []string{"n0/02", "n0/03"})
	f.put(configMap("n0/03a", ""))
	expect.Equal(t, "third page", must(f.readPage(&opts)), []string{"n0/03a", "n0/04"})
	expect.Equal(t, "the page used a cursor", f.lastPageUsedCursor(), false)
}

// A cursor fetches objects one by one, so the store may change in the middle of a page. Find must
// then retry. It must scan the store if the changes go on, or if it has no version to detect them.
func TestPageShowsOneMoment(t *testing.T) {
	tests := map[string]struct {
		changes        int // during the read
		withoutVersion bool
		wantScan       bool
	}{
		"few changes":                       {changes: 2},
		"constant changes":                  {changes: 100, wantScan: true},
		"constant changes without versions": {changes: 100, withoutVersion: true, wantScan: true},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			f, _ := newPopulatedFixture()
			opts := f.secondPageOptions("")
			query := must(f.store.NewQuery(&opts, apiutil.Typed))
			must(f.store.Find(query)) // creates the cursor

			// The two objects of the page always change together, to the same data.
			changesLeft := tc.changes
			changeBoth := func() {
				if changesLeft >= 0 {
					data := fmt.Sprint("x=", changesLeft)
					f.put(configMap("n0/02", data), configMap("n0/03", data))
					changesLeft--
				}
				if tc.withoutVersion {
					f.indexer.Bookmark("")
				}
			}
			changeBoth()
			f.indexer.afterGet = changeBoth
			f.indexer.fetched = 0

			page, _ := query.Page(must(f.store.Find(query)))

			first, second := page[0].Object.(*corev1.ConfigMap), page[1].Object.(*corev1.ConfigMap)
			expect.Equal(t, "data of the two objects", first.Data, second.Data)
			expect.Equal(t, "the store was scanned", f.indexer.fetched >= storedObjects, tc.wantScan)
		})
	}
}

func TestLaterPageReportsAFailedIndex(t *testing.T) {
	f, _ := newPopulatedFixture()
	withCursor := f.secondPageOptions("y!=8")
	withoutCursor := f.secondPageOptions("y!=9")
	must(f.readPage(&withCursor)) // creates the cursor

	f.put(configMap("n0/04", "y=panic")) // makes the index function of y panic

	_, err := f.readPage(&withCursor)
	expect.Contains(t, "error with a cursor", fmt.Sprint(err), "fails for n0/04")
	_, err = f.readPage(&withoutCursor)
	expect.Contains(t, "error without a cursor", fmt.Sprint(err), "fails for n0/04")
}

// At most maxCursors queries have a cursor. ForgetHints drops those unused since its previous call.
func TestCursorsAreLimitedAndDropped(t *testing.T) {
	f, _ := newPopulatedFixture()
	runQueries := func() (cursorsReused int) {
		for n := range maxCursors + 1 {
			opts := f.secondPageOptions(fmt.Sprint("y!=v", n))
			expect.Equal(t, "second page", must(f.readPage(&opts)), []string{"n0/02", "n0/03"})
			if f.lastPageUsedCursor() {
				cursorsReused++
			}
		}
		return cursorsReused
	}

	expect.Equal(t, "cursors reused in the first run", runQueries(), 0)

	f.store.ForgetHints()
	expect.Equal(t, "cursors reused after one ForgetHints", runQueries(), maxCursors)

	f.store.ForgetHints()
	f.store.ForgetHints()
	expect.Equal(t, "cursors reused after two in a row", runQueries(), 0)
}

// A cursor collects changes until its next page, so an abandoned one must not grow without bound.
func TestCursorIsDroppedAfterManyChanges(t *testing.T) {
	f, objects := newPopulatedFixture()
	opts := f.secondPageOptions("")
	must(f.readPage(&opts)) // creates the cursor

	for range maxCursorChanges {
		must(f.store.cursors.objectChanged(objects[0]))
	}
	expect.Equal(t, "cursors at the limit", len(f.store.cursors.byQuery), 1)

	must(f.store.cursors.objectChanged(objects[0]))
	expect.Equal(t, "cursors after one more change", len(f.store.cursors.byQuery), 0)
}

func TestForeignContinueTokenIsRefused(t *testing.T) {
	f, _ := newPopulatedFixture()
	tokens := map[string]string{
		"an API server's token": base64.RawURLEncoding.EncodeToString([]byte(`{"rv":7}`)),
		"invalid base64":        f.secondPageOptions("").Continue + "!",
	}
	for name, token := range tokens {
		_, err := f.store.NewQuery(&client.ListOptions{Continue: token}, apiutil.Typed)

		if !apierrors.IsBadRequest(err) {
			t.Errorf("%s: got error %v, want BadRequest", name, err)
		}
	}
}
