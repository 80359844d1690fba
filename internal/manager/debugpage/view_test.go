// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package debugpage_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/internal/manager/debugpage"
)

// Most of these tests build a page with pageOf, which lists objects under a single controller, and
// read it with words, which returns the plain-text page with its whitespace collapsed.
const (
	overviewPath   = ""
	controllerPath = "a" // the controller that pageOf creates
)

// The HTML matches the golden files in testdata. The later subtests cover markup of other pages.
func TestHTML(t *testing.T) {
	goldenTests := []struct{ name, path, file string }{
		{name: "overview", path: overviewPath, file: "overview.html.txt"},
		{name: "failing object", path: "replicaset/default/big", file: "error.html.txt"},
	}
	for _, tc := range goldenTests {
		t.Run(tc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				got := getHTML(samplePage(), tc.path)

				compareWithGoldenFile(t, tc.file, normalizeHTML(got))
			})
		})
	}

	t.Run("a reconcile loop is styled as a problem", func(t *testing.T) {
		const loopingObject = "replicaset/default/clock"

		got := getHTML(samplePage(), loopingObject)

		contains(t, got, `<p class="problem">In a loop`)
	})

	t.Run("a search without results says so and links back", func(t *testing.T) {
		got := getHTML(samplePage(), "replicaset?q=none")

		contains(t, got, "No recorded object", `"/debug/controllers/?q=none">Back`)
	})

	// The page needs a stable ID to keep a <details> element open when it refreshes itself.
	t.Run("collapsed details are identified by the start of their run", func(t *testing.T) {
		object := failing("default/web", "timeout")

		got := getHTML(pageOf(object), controllerPath+"/default/web")

		contains(t, got, fmt.Sprintf(`<details id="%d`, object.Runs[0].Start.UnixNano()))
	})
}

func TestFormatWinsOverAccept(t *testing.T) {
	const plainText = "text/plain; charset=utf-8"
	tests := []struct{ name, query, accept, wantType string }{
		{name: "text over HTML", query: "?format=text", accept: "text/html", wantType: plainText},
		{name: "text over JSON", query: "?format=text", accept: "application/json", wantType: plainText},
		{name: "JSON over HTML", query: "?format=json", accept: "text/html", wantType: "application/json"},
	}
	for _, tc := range tests {
		t.Run(tc.name, func(t *testing.T) {
			response := get(pageOf(), tc.query, tc.accept)

			expect.Equal(t, "response headers", response.Header(), http.Header{
				"Content-Type":           {tc.wantType},
				"Cache-Control":          {"no-store"},
				"X-Content-Type-Options": {"nosniff"},
			})
		})
	}
}

// Each shard has its own controllers and cache. The overview shows totals for the whole process.
func TestShardsAreSummed(t *testing.T) {
	earliest := time.Unix(1, 0).UTC()
	middle := time.Unix(2, 0).UTC()
	latest := time.Unix(3, 0).UTC()
	mainCache := []cache.KindContents{
		{Kind: "Pod", Objects: 1, Bytes: 10, SkippedWrites: 100, LastEvent: earliest, Synced: true, Unreadable: "pod-a"},
	}
	shard0Cache := []cache.KindContents{
		{Kind: "Pod", Objects: 2, Bytes: 20, SkippedWrites: 200, LastEvent: latest, Error: "forbidden"},
	}
	shard1Cache := []cache.KindContents{
		{Kind: "Pod", Form: "metadata"},
		{Kind: "Node"},
		{Kind: "Pod", Objects: 4, Bytes: 40, SkippedWrites: 400, LastEvent: middle, Synced: true, Unreadable: "pod-b"},
	}
	shardPage := func(contents []cache.KindContents, objectName string) *debugpage.Page {
		const priority = 5
		return newPage(debugpage.Process{Cache: contents}, debugpage.Controller{
			Name:    "sharded",
			Workers: 1,
			Delayed: 2,
			Ready:   map[int]int{priority: 3},
			Objects: []debugpage.Object{{Name: objectName}},
		})
	}
	page := newPage(debugpage.Process{Cache: mainCache})
	page.ShowShards(func() []debugpage.Shard {
		return []debugpage.Shard{
			{Number: 0, Owner: "this-replica", Self: true, Page: shardPage(shard0Cache, "zebra")},
			{Number: 1, Owner: "other-replica", Page: shardPage(shard1Cache, "ant")},
		}
	})

	t.Run("shards are listed by owner", func(t *testing.T) {
		got := words(page, overviewPath)

		containsInSequence(t, got, "other-replica", "1 (warms up here)")
		lacks(t, got, "no owner")
	})

	t.Run("controllers with the same name are merged", func(t *testing.T) {
		got := words(page, overviewPath)

		contains(t, got, "0 of 2 workers busy. Queue: 4 delayed, 6 ready with priority 5.")
		const lastColumnHeading = "STATE"
		containsInSequence(t, got, lastColumnHeading, "ant", "zebra")
	})

	t.Run("cache entries with the same kind and form are merged", func(t *testing.T) {
		response := get(page, overviewPath, "application/json")

		var got debugpage.Overview
		if err := json.Unmarshal(response.Body.Bytes(), &got); err != nil {
			t.Fatalf("decoding the overview: %v", err)
		}
		expect.Equal(t, "cache contents", got.Cache, []cache.KindContents{
			{
				Kind:          "Pod",
				Objects:       1 + 2 + 4,
				Bytes:         10 + 20 + 40,
				SkippedWrites: 100 + 200 + 400,
				LastEvent:     latest,
				Synced:        false, // because shard 0 has not synced
				Error:         "forbidden",
				Unreadable:    "pod-a\npod-b",
			},
			{Kind: "Pod", Form: "metadata"},
			{Kind: "Node"},
		})
	})
}

// reporterWithHints is a controller that reports two hints.
type reporterWithHints struct{ reporter }

func (*reporterWithHints) Hints() []string { return []string{"polls", "sleeps"} }

// The overview shows the leader, the state of the cache, and the hints of the controllers.
func TestFactsAboutTheProcess(t *testing.T) {
	t.Run("unknown leader", func(t *testing.T) {
		page := newPage(debugpage.Process{Leader: &debugpage.Leader{}})

		got := words(page, overviewPath)

		contains(t, got, "Leader: not known.")
	})

	t.Run("known leader", func(t *testing.T) {
		page := newPage(debugpage.Process{Leader: &debugpage.Leader{Identity: "host-2"}})

		got := words(page, overviewPath)

		contains(t, got, "Leader: another process, host-2.")
	})

	t.Run("size and health of the cache", func(t *testing.T) {
		page := newPage(debugpage.Process{Cache: []cache.KindContents{
			{Bytes: 1_000, Synced: false},
			{Bytes: 1_000_000, Synced: true, Error: "broken"},
		}})

		got := words(page, overviewPath)

		const skippedWrites, lastEvent = "0", "none"
		containsInSequence(t, got, "1.0 kB", skippedWrites, lastEvent, "waits for the first list")
		containsInSequence(t, got, "1.0 MB", skippedWrites, lastEvent, "broken")
	})

	t.Run("two instances of a controller show each hint once", func(t *testing.T) {
		instance := reporter{state: debugpage.Controller{Name: "web", Workers: 1}}
		page := newPage(debugpage.Process{})
		page.Show(&reporterWithHints{instance}, true)
		page.Show(&reporterWithHints{instance}, true)

		got := words(page, overviewPath)

		const previousLine, nextHeading = "Queue: 0 delayed.", "CACHE"
		containsInSequence(t, got, previousLine, "Hint: it polls.", "Hint: it sleeps.", nextHeading)
	})
}

func TestOrderOfObjects(t *testing.T) {
	tests := []struct {
		name  string
		query string
		want  []string
	}{
		{
			name: "objects that need attention come first by default",
			want: []string{"ns/spinning", "ns/running", "ns/failed", "ns/delayed", "ns/busy", "ns/aged"},
		},
		{
			name:  "sorting by runs uses the recent ones, not their total",
			query: "?sort=runs",
			want:  []string{"ns/busy", "ns/delayed", "ns/failed", "ns/running", "ns/spinning", "ns/aged"},
		},
	}
	objectName := regexp.MustCompile(`ns/\w+`)
	for _, tc := range tests {
		t.Run(tc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				// Ties are broken by name, so these names sort against the default order.
				now := time.Now()
				objects := []debugpage.Object{
					{Name: "ns/aged", Runs: []debugpage.Run{{Start: now.Add(-time.Hour), Last: now.Add(-time.Hour), Count: 100}}},
					{Name: "ns/busy", Runs: []debugpage.Run{{Start: now, Count: 5}}},
					{Name: "ns/delayed", Runs: []debugpage.Run{{Start: now, Count: 4, Waiting: "Busy: try later"}}},
					{Name: "ns/failed", Runs: []debugpage.Run{{Start: now, Count: 3, Result: "error", Error: "timeout"}}},
					{Name: "ns/running", Runs: []debugpage.Run{{Start: now, Count: 2}}, RunningSince: now},
					{Name: "ns/spinning", Runs: []debugpage.Run{{Start: now, Count: 1}}, Loop: "it changes its own status"},
				}
				for i, o := range objects {
					objects[i].Total = debugpage.RunCount{Runs: o.Runs[0].Count, Since: o.Runs[0].Start}
					if o.Runs[0].Start.Equal(now) {
						objects[i].Recent = objects[i].Total
					}
				}

				got := words(pageOf(objects...), controllerPath+tc.query)

				// Skip the summary above the table, which repeats some of the names.
				_, table, _ := strings.Cut(got, "LAST RUN")
				expect.Equal(t, "order of objects", objectName.FindAllString(table, -1), tc.want)
			})
		})
	}
}

// The summary is the pair of tables at the top of a page, PROBLEMS and WAITING. Each row shows an
// object, its controller, its state and a message.
func TestSummaryCoversAllControllers(t *testing.T) {
	const (
		hangThreshold = 30 * time.Second // a reconcile that runs this long is a problem
		maxRows       = 8                // a longer table is truncated
	)

	// withPage runs a subtest on a fake clock, with a page whose second controller has all objects.
	withPage := func(name string, test func(*testing.T, *debugpage.Page)) {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				now := time.Now()
				objects := []debugpage.Object{
					{Name: "due", NextRun: now},
					{Name: "hangs", RunningSince: now.Add(-hangThreshold)},
					{
						Name:         "retried",
						RunningSince: now.Add(-hangThreshold + time.Second),
						Runs:         []debugpage.Run{{Result: "error", Error: "timeout"}},
					},
					{Name: "stopped", Runs: []debugpage.Run{{Result: "stopped", Error: "cancelled"}}},
				}
				for i := range maxRows + 1 {
					objects = append(objects, debugpage.Object{
						Name:         fmt.Sprintf("waiter?%d", i), // the "?" needs escaping in a link
						RunningSince: now,
						Runs:         []debugpage.Run{{Waiting: "Busy: try later"}},
					})
				}
				first := debugpage.Controller{Name: "first"}
				second := debugpage.Controller{Name: "second", Workers: 20, Objects: objects}
				test(t, newPage(debugpage.Process{}, first, second))
			})
		})
	}

	withPage("hanging and failed runs are problems, but stopped runs are not", func(t *testing.T, page *debugpage.Page) {
		got := words(page, overviewPath)

		const nextHeading = "WAITING" // a row for "stopped" would come just before it
		containsInSequence(t, got, "hangs", "second", "running for 30s")
		containsInSequence(t, got, "retried", "second", "error", "timeout", nextHeading)
	})

	withPage("a long table ends with a link to the remaining rows", func(t *testing.T, page *debugpage.Page) {
		got := words(page, overviewPath)

		containsInSequence(t, got, "waiter?7", "second", "waiting: Busy", "try later", "and 1 more: ?all=1")
	})

	withPage("all=1 shows the remaining rows", func(t *testing.T, page *debugpage.Page) {
		got := words(page, "second?all=1")

		containsInSequence(t, got, "waiter?8", "second", "waiting")
		containsInSequence(t, got, "due", "waits for a worker")
	})

	withPage("object names are escaped in links", func(t *testing.T, page *debugpage.Page) {
		got := getHTML(page, overviewPath)

		const nextCell = `<td data-column="In">` // only the summary has this column
		contains(t, got, `href="/debug/controllers/second/waiter%3F0">waiter?0</a>`+nextCell)
	})

	withPage("a search for a failed object shows its problem", func(t *testing.T, page *debugpage.Page) {
		got := words(page, "?q=retried")

		contains(t, got, "PROBLEMS")
	})

	withPage("a search for a healthy object says nothing about problems", func(t *testing.T, page *debugpage.Page) {
		got := words(page, "?q=due")

		lacks(t, got, "No problems", "PROBLEMS", "No recorded object")
	})

	withPage("a search also filters the JSON output", func(t *testing.T, page *debugpage.Page) {
		overview := words(page, "?q=due&format=json")
		controller := words(page, "second?q=due&format=json")

		lacks(t, overview, "retried")
		lacks(t, controller, "retried")
	})
}

// An object's page merges consecutive runs into one row if they had the same writes and the same
// outcome. Whenever it hides something in this way, it links to the full list.
func TestOnlyRunsThatEndedAlikeAreOne(t *testing.T) {
	const (
		objectPath   = controllerPath + "/web"
		fullListLink = "Unfold all"
	)

	tests := []struct {
		name string
		run  debugpage.Run
	}{
		{name: "a run with another result is not merged", run: debugpage.Run{Result: "conflict"}},
		{name: "a run that failed is not merged", run: debugpage.Run{Error: "timeout"}},
		{name: "a run that waits is not merged", run: debugpage.Run{Waiting: "Busy: try later"}},
		{name: "a notable run is not merged", run: debugpage.Run{Notable: true}},
		{name: "a run with other writes is not merged", run: debugpage.Run{Writes: []debugpage.Write{{}}}},
	}
	for _, tc := range tests {
		t.Run(tc.name, func(t *testing.T) {
			var empty debugpage.Run
			page := pageOf(debugpage.Object{Name: "web", Runs: []debugpage.Run{empty, tc.run, empty}})

			got := words(page, objectPath)

			lacks(t, got, fullListLink)
		})
	}

	t.Run("runs with different causes are merged", func(t *testing.T) {
		halfMinute := func(n int) time.Time { return time.Date(1970, time.January, 1, 0, 0, 30*n, 0, time.UTC) }
		page := pageOf(debugpage.Object{Name: "web", Runs: []debugpage.Run{
			run(halfMinute(0), 0*time.Second, "done", []debugpage.Cause{{Event: "created", Kind: "Pod", Object: "p"}}),
			run(halfMinute(1), 1*time.Second, "done", []debugpage.Cause{{Event: "created", Kind: "Pod", Object: "q"}}),
			run(halfMinute(2), 2*time.Second, "done", []debugpage.Cause{{Event: "created", Kind: "Job", Object: "p"}}),
			run(halfMinute(3), 0*time.Second, "done", []debugpage.Cause{{Event: "deleted", Kind: "Pod", Object: "p"}}),
		}})

		got := words(page, objectPath)

		const firstStart, longestDuration = "00:00", "2s"
		containsInSequence(t, got,
			firstStart, longestDuration, "created Pod p, q", "done",
			"created Job p",
			"deleted Pod p",
			"and 3 more runs like this one, the last at Jan 1 00:01",
			fullListLink,
		)
	})

	t.Run("routine runs with the same write are merged", func(t *testing.T) {
		after := func(pod string) debugpage.Run {
			status := debugpage.Write{Verb: "patch", Kind: "Site", SubResource: "status", Object: "web", Count: 1}
			return run(time.Now(), 0, "done", []debugpage.Cause{{Event: "updated", Kind: "Pod", Object: pod}}, status)
		}
		page := pageOf(debugpage.Object{Name: "web", Runs: []debugpage.Run{after("p"), after("q")}})

		got := words(page, objectPath)

		containsInSequence(t, got, "updated Pod p, q", "patch Site/status", "done", "and 1 more run like this one")
	})

	t.Run("the full list does not link to itself", func(t *testing.T) {
		page := pageOf(failing("web", "timeout"))

		got := words(page, objectPath+"?all=1")

		lacks(t, got, fullListLink)
	})
}

// To save space, the causes of a run share a line if they differ only in the object's name.
func TestOnlyEqualEventsOfOtherObjectsAreJoined(t *testing.T) {
	const reconciledObject = "default/web"
	tests := []struct {
		name      string
		causes    []debugpage.Cause
		wantLines []string
	}{
		{
			name: "single events share a line",
			causes: []debugpage.Cause{
				{Kind: "Pod", Object: "default/p", Count: 1},
				{Kind: "Pod", Object: "staging/q", Count: 1},
			},
			wantLines: []string{"Pod p, staging/q"},
		},
		{
			name: "events that were repeated equally often share a line",
			causes: []debugpage.Cause{
				{Kind: "Pod", Object: "default/p", Count: 2},
				{Kind: "Pod", Object: "default/q", Count: 2},
			},
			wantLines: []string{"Pod p, q ×2 each"},
		},
		{
			name: "the reconciled object gets its own line, without its name",
			causes: []debugpage.Cause{
				{Kind: "Pod", Object: "default/p", Count: 1},
				{Kind: "Pod", Object: reconciledObject, Count: 1},
			},
			wantLines: []string{"Pod p", "Pod"},
		},
		{
			name: "unnamed objects get their own lines",
			causes: []debugpage.Cause{
				{Kind: "Pod", Count: 1},
				{Kind: "Pod", Object: "default/p", Count: 1},
				{Kind: "Pod", Count: 1},
			},
			wantLines: []string{"other Pod (names dropped)", "Pod p", "other Pod (names dropped)"},
		},
		{
			name:      "events partly caused by the controller are marked",
			causes:    []debugpage.Cause{{Kind: "Pod", Object: "default/p", Count: 2, Own: 1}},
			wantLines: []string{"Pod p (own write and others) ×2"},
		},
	}
	for _, tc := range tests {
		t.Run(tc.name, func(t *testing.T) {
			page := pageOf(debugpage.Object{Name: reconciledObject, Runs: []debugpage.Run{{Causes: tc.causes}}})

			got := words(page, controllerPath+"/"+reconciledObject)

			// The causes are all that follows the duration of the run.
			_, gotCauses, _ := strings.Cut(got, "<1ms ")
			expect.Equal(t, "causes", gotCauses, strings.Join(tc.wantLines, " "))
		})
	}
}

// newPage returns a page that shows the given process and controllers.
func newPage(process debugpage.Process, controllers ...debugpage.Controller) *debugpage.Page {
	page := debugpage.New(func() debugpage.Process { return process })
	for _, c := range controllers {
		page.Show(&reporter{state: c}, true)
	}
	return page
}

func getHTML(page *debugpage.Page, path string) string {
	return get(page, path, "text/html").Body.String()
}

// normalizeHTML empties the style and script elements and starts each block on a new line, which
// keeps the golden files short and their diffs readable.
func normalizeHTML(html string) string {
	styleOrScript := regexp.MustCompile(`(?s)(<style>|<script>).+?(</style>|</script>)`)
	blockStart := regexp.MustCompile(`<(tr|h2|p|table|header|form)\b`)

	html = styleOrScript.ReplaceAllString(html, "$1$2")
	return blockStart.ReplaceAllString(html, "\n$0") + "\n"
}

// compareWithGoldenFile checks got against a file in testdata. The -update flag rewrites the file.
func compareWithGoldenFile(t *testing.T, name, got string) {
	t.Helper()
	path := filepath.Join("testdata", name)
	if *update {
		if err := os.WriteFile(path, []byte(got), 0o600); err != nil {
			t.Fatalf("updating the golden file: %v", err)
		}
	}

	want, err := os.ReadFile(path)
	if err != nil {
		t.Fatalf("reading the golden file: %v", err)
	}
	expect.Equal(t, path, got, string(want))
}

// containsInSequence checks that got has the given table cells or lines, with nothing in between.
func containsInSequence(t *testing.T, got string, parts ...string) {
	t.Helper()
	contains(t, got, strings.Join(parts, " "))
}

// lacks checks that got contains none of the unwanted strings.
func lacks(t *testing.T, got string, unwanted ...string) {
	t.Helper()
	for _, text := range unwanted {
		if strings.Contains(got, text) {
			t.Errorf("the page unexpectedly contains %q:\n%s", text, got)
		}
	}
}
