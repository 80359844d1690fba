// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package debugpage_test

import (
	"encoding/json"
	"flag"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"testing/synctest"
	"time"
	"unicode/utf8"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/internal/manager/debugpage"
)

var update = flag.Bool("update", false, "write the text files of testdata")

func TestMain(m *testing.M) {
	time.Local = time.UTC // the page shows local times
	os.Exit(m.Run())
}

// reporter is a controller with a fixed state.
type reporter struct{ state debugpage.Controller }

func (r *reporter) State() debugpage.Controller { return r.state }

func run(start time.Time, took time.Duration, result string, causes []debugpage.Cause, writes ...debugpage.Write) debugpage.Run {
	return debugpage.Run{Start: start, Last: start, Count: 1, Took: metav1.Duration{Duration: took}, Result: result, Causes: causes, Writes: writes}
}

// samplePage shows a controller with one object of each sort, and one that waits.
func samplePage() *debugpage.Page {
	now := time.Now()
	scaled := []debugpage.Cause{{Event: "updated", Kind: "ReplicaSet", Object: "default/web", Fields: []string{"spec.replicas"}, Count: 1}}
	failed := run(now.Add(-time.Minute), 2300*time.Millisecond, "error", []debugpage.Cause{{Event: "retry", Count: 1}, {Event: "others", Count: 3}},
		debugpage.Write{Verb: "create", Kind: "Pod", Object: "default/web-x7k2p", Error: "Forbidden", Count: 1})
	failed.Error = `pods "web-x7k2p" is forbidden: <script>alert(1)</script> ` + strings.Repeat("quota ", 20)
	loop := run(now.Add(-9*time.Second), 3*time.Millisecond, "done",
		[]debugpage.Cause{{Event: "updated", Kind: "ReplicaSet", Object: "default/clock", Fields: []string{"metadata.annotations[example.com/last-applied-configuration]", "status.lastChecked"}, Count: 1, Own: 1}},
		debugpage.Write{Verb: "update", Kind: "ReplicaSet", SubResource: "status", Object: "default/clock", Count: 1})
	loop.Count, loop.Last = 3612, now.Add(-time.Millisecond)
	web := []debugpage.Run{
		run(now.Add(-50*time.Hour), time.Microsecond, "requeue after 10h0m0s", []debugpage.Cause{{Event: "start", Kind: "ReplicaSet", Object: "default/web", Count: 1}}),
		run(now.Add(-3*time.Second), 12*time.Millisecond, "done", scaled, debugpage.Write{Verb: "create", Kind: "Pod", Object: "default/web-b", Count: 1}, debugpage.Write{Verb: "create", Kind: "Pod", Count: 7}),
		run(now.Add(-2*time.Second), time.Millisecond, "conflict", []debugpage.Cause{
			{Event: "created", Kind: "Pod", Object: "default/web-b", Count: 1, Own: 1}, {Event: "updated", Kind: "Pod", Object: "default/web-a", Fields: []string{"status.phase"}, Count: 1, By: "kubelet"},
		}, debugpage.Write{Verb: "update", Kind: "ReplicaSet", SubResource: "status", Object: "default/web", Error: "Conflict", Count: 1}),
	}
	page := debugpage.New(func() debugpage.Process {
		return debugpage.Process{Leader: &debugpage.Leader{Identity: "host-1_5f3a", Self: true}, Cache: []cache.KindContents{
			{Kind: "Pod", Form: "typed", Synced: true, Packed: true, Objects: 20000, Bytes: 61e6, SkippedWrites: 12, Unreadable: "default/a: no number\ndefault/b: no number", LastEvent: now.Add(-3 * time.Second)},
			{Kind: "Secret", Form: "metadata", Error: `secrets is forbidden: User "web" cannot list resource "secrets"`},
		}}
	})
	page.Show(&reporter{debugpage.Controller{Name: "waiting"}}, true)
	page.Show(&reporter{debugpage.Controller{Name: "replicaset", Workers: 5, Ready: map[int]int{0: 2, -100: 40}, Delayed: 1, Objects: []debugpage.Object{
		{Name: "default/big", Runs: []debugpage.Run{failed}, Recent: debugpage.RunCount{Runs: 1, Since: failed.Start}, NextRun: now.Add(time.Minute)},
		{Name: "default/clock", Runs: []debugpage.Run{loop}, Recent: debugpage.RunCount{Runs: loop.Count, Since: loop.Start},
			Loop: "the controller changes status.lastChecked. Remedy: compare before you write."},
		{Name: "default/slow", RunningSince: now.Add(-3 * time.Minute), Goroutine: "57"},
		{Name: "default/web", Runs: web, Recent: debugpage.RunCount{Runs: 2, Since: now.Add(-4 * time.Minute)}},
	}}}, true)
	return page
}

func get(page http.Handler, path, accept string) *httptest.ResponseRecorder {
	req := httptest.NewRequest(http.MethodGet, debugpage.Path+path, nil)
	req.Header.Set("Accept", accept)
	w := httptest.NewRecorder()
	page.ServeHTTP(w, req)
	return w
}

// TestText compares the text for curl with the files of testdata.
func TestText(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		page := samplePage()
		for file, path := range map[string]string{"overview": "", "controller": "replicaset?sort=slowest", "object": "replicaset/default/web", "loop": "replicaset/default/clock", "error": "replicaset/default/big/"} {
			got := get(page, path, "*/*").Body.String()
			for line := range strings.Lines(got) {
				if n := utf8.RuneCountInString(strings.TrimSuffix(line, "\n")); n > 100 {
					t.Errorf("%s: a line has %d characters: %s", file, n, line)
				}
			}
			file = filepath.Join("testdata", file+".txt")
			if *update {
				if err := os.WriteFile(file, []byte(got), 0o600); err != nil {
					t.Fatal(err)
				}
			}
			if want, err := os.ReadFile(file); err != nil || string(want) != got {
				t.Errorf("%s: %v, got\n%s", file, err, got)
			}
		}
	})
}

// TestFormats checks that browsers get HTML without markup from values, and that
// JSON has the data of the page.
func TestFormats(t *testing.T) {
	page := samplePage()
	for _, path := range []string{"", "replicaset", "replicaset/default/big"} {
		w := get(page, path, "text/html,application/xhtml+xml,*/*;q=0.8")
		if body := w.Body.String(); !strings.HasPrefix(w.Header().Get("Content-Type"), "text/html") || strings.Contains(body, "<script>alert") || !strings.Contains(body, "default/big") {
			t.Errorf("%s: %v %s", path, w.Header(), body)
		}
	}
	for path, accept := range map[string]string{"replicaset/default/web?format=json": "text/html", "replicaset/default/web": "application/json"} {
		var got debugpage.Object
		if err := json.Unmarshal(get(page, path, accept).Body.Bytes(), &got); err != nil || len(got.Runs) != 3 || !reflect.DeepEqual(got.Runs[1].Causes[0].Fields, []string{"spec.replicas"}) {
			t.Errorf("%s: %v %+v", path, err, got)
		}
	}
	var all debugpage.Overview
	if err := json.Unmarshal(get(page, "", "application/json").Body.Bytes(), &all); err != nil || len(all.Controllers) != 2 || len(all.Cache) != 2 || !all.Leader.Self {
		t.Errorf("%v %+v", err, all)
	}
}

// TestNotFound checks that an unknown path says what there is.
func TestNotFound(t *testing.T) {
	page := samplePage()
	for path, want := range map[string]string{"pod": "\"pod\".\n\nCONTROLLER\nreplicaset\nwaiting", "replicaset/default/none": `no record of "default/none"`} {
		if w := get(page, path, "*/*"); w.Code != http.StatusNotFound || !strings.Contains(w.Body.String(), want) {
			t.Errorf("%s: %d %s", path, w.Code, w.Body)
		}
	}
}

// words returns the text of a page with single spaces between its words.
func words(page http.Handler, path string) string {
	return strings.Join(strings.Fields(get(page, path, "*/*").Body.String()), " ")
}

func contains(t *testing.T, got string, wants ...string) {
	t.Helper()
	for _, want := range wants {
		if !strings.Contains(got, want) {
			t.Errorf("the page lacks %q:\n%s", want, got)
		}
	}
}

// pageOf returns a page with the controller "a", and 3 pods in its cache.
func pageOf(objects ...debugpage.Object) *debugpage.Page {
	page := debugpage.New(func() debugpage.Process {
		return debugpage.Process{Cache: []cache.KindContents{{Kind: "Pod", Form: "typed", Synced: true, Objects: 3, Bytes: 1400}}}
	})
	page.Show(&reporter{debugpage.Controller{Name: "a", Workers: 1, Ready: map[int]int{0: 2}, Objects: objects}}, true)
	return page
}

func TestShards(t *testing.T) {
	page := debugpage.New(func() debugpage.Process { return debugpage.Process{} })
	page.ShowShards(func() []debugpage.Shard {
		return []debugpage.Shard{
			{Number: 0, Owner: "one", Self: true, Page: pageOf(debugpage.Object{Name: "x/web"})},
			{Number: 1, Owner: "two"},
			{Number: 2, Owner: "one", Self: true, Page: pageOf(debugpage.Object{Name: "y/web"})},
			{Number: 3},
		}
	})
	contains(t, words(page, ""), "one (this process) 0, 2 two 1 nobody 3", "0 of 2 workers", "4 ready", "x/web y/web", "Pod 6 ", "shard 3 shards no owner")
	contains(t, words(page, "a/y/web"), "a y/web State")
}

func failing(name, text string) debugpage.Object {
	r := run(time.Now(), 0, "error", []debugpage.Cause{{Event: "updated", Kind: "Pod", Object: name + "-0", Fields: []string{"a", "b", "c", "d", name}, Count: 1}})
	r.Error = text
	return debugpage.Object{Name: name, Runs: []debugpage.Run{r}}
}

func TestProblemsComeFirst(t *testing.T) {
	top, _, _ := strings.Cut(words(samplePage(), ""), "REPLICASET")
	contains(t, top, `"web-x7k2p" is forbidden`, "status.lastChecked", "running for 3m", "secrets is forbidden", "default/b: no number")
	conflict := failing("x/busy", "the object has been modified")
	conflict.Runs[0].Result, conflict.RunningSince = "conflict", time.Now()
	contains(t, words(pageOf(conflict), ""), "No problems", "1.4 kB")
}

// TestMore checks that all that the page leaves out can be opened.
func TestMore(t *testing.T) {
	objects := []debugpage.Object{{Name: "z/stuck", RunningSince: time.Now().Add(-time.Hour)}}
	for _, name := range "abcdefghijklmnopqrst" {
		objects = append(objects, failing("x/"+string(name), "broken-"+string(name)))
	}
	page := pageOf(objects...)
	contains(t, get(page, "", "text/html").Body.String(), ` href="/debug/controllers/a">and 13 more</a>`, ` href="?all=1">and 13 more</a>`)
	contains(t, words(page, "?all=1"), "broken-t")
	contains(t, words(page, "a/x/a"), "and 3 more fields broken-a Unfold all runs, names and fields: ?all=1")
	contains(t, words(page, "a/x/a?all=1"), "and 3 more fields: c, d, x/a")
	contains(t, get(page, "a/x/a", "text/html").Body.String(), ">and 3 more fields</summary>c, d, x/a</details>")
}

func TestSearch(t *testing.T) {
	page := samplePage()
	for _, path := range []string{"?q=CLOCK", "replicaset?q=+default/cl", "?q=clock&format=json"} {
		if got := words(page, path); !strings.Contains(got, "default/clock") || strings.Contains(got, "default/big") {
			t.Errorf("%s: %s", path, got)
		}
	}
	contains(t, words(page, "?q=%22nothing"), "1 of 5 workers busy", "No recorded object")
	contains(t, get(page, "?q=%22%3Ea", "text/html").Body.String(), `value="&#34;&gt;a"`)
	contains(t, get(page, "?q=web", "text/html").Body.String(), `href="?q=web&amp;sort=runs#controller:replicaset:1"`)
}

func TestControlCharacters(t *testing.T) {
	const evil = "\x1b[2J\r\u009b\u202e\x7f"
	page := pageOf(failing("x"+evil, "no"+evil+"\nSTATE: fine"))
	page.Show(&reporter{debugpage.Controller{Name: "b" + evil}}, true)
	for _, path := range []string{"", "a", "a/x" + url.PathEscape(evil), "missing", "?format=json"} {
		for _, accept := range []string{"*/*", "text/html"} {
			if got := get(page, path, accept).Body.String(); strings.ContainsAny(got, "\x1b\r\u009b\u202e\x7f") || strings.Contains(got, "\nSTATE") || !strings.Contains(got, `\u001b[2J`) {
				t.Errorf("%q, %s: %.300q", path, accept, got)
			}
		}
	}
	var got debugpage.Controller
	if err := json.Unmarshal(get(page, "a", "application/json").Body.Bytes(), &got); err != nil || got.Objects[0].Name != "x"+evil {
		t.Errorf("%v %+v", err, got)
	}
}

// stoppingReporter is a controller that leaves the page while it is asked for its state.
type stoppingReporter struct{ page *debugpage.Page }

func (r *stoppingReporter) State() debugpage.Controller {
	r.page.Show(r, false)
	return debugpage.Controller{Name: "stopping"}
}

// A controller holds its own lock when it leaves the page, and needs that lock to answer. So the page must not hold its lock while it asks.
func TestControllerStopsDuringARequest(t *testing.T) {
	page := debugpage.New(func() debugpage.Process { return debugpage.Process{} })
	page.Show(&stoppingReporter{page}, true)
	answer, done := httptest.NewRecorder(), make(chan struct{})
	go func() {
		defer close(done)
		page.ServeHTTP(answer, httptest.NewRequest(http.MethodGet, debugpage.Path, nil))
	}()
	select {
	case <-done:
	case <-time.After(20 * time.Second):
		t.Fatal("the page and the controller wait for each other")
	}
	if !strings.Contains(answer.Body.String(), "STOPPING") {
		t.Errorf("the page lacks the controller:\n%s", answer.Body)
	}
}
