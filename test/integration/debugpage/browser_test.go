// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package debugpage_test checks the reports of loops, what the debug page says about the ReplicaSet
// example, and how the page behaves in a real browser.
package debugpage_test

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/go-logr/logr/funcr"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/controller/builder"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/manager"
	metricsserver "github.com/wherry-dev/wherry/manager/metrics/server"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// patience is how long anything may take, on a machine that does other things.
const patience = time.Minute

var addressInLog = regexp.MustCompile(`"url"="(http://127\.0\.0\.1:\d+/debug/controllers/)"`)

// start starts a manager with two controllers and returns the address of its
// debug page, as the log shows it. The controller "clock" is in a loop.
func start(t *testing.T) string {
	server := servertest.New()
	for i := range 30 {
		server.Put(&corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: fmt.Sprintf("settings-%d", i)}})
	}
	server.Put(&corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "web"}})
	address := make(chan string, 1)
	mgr, err := manager.New(server.Config(), manager.Options{
		Metrics: metricsserver.Options{BindAddress: "0"}, PprofBindAddress: "127.0.0.1:0",
		MapperProvider: func(*rest.Config, *http.Client) (meta.RESTMapper, error) { return server.Mapper(), nil },
		Logger: funcr.New(func(_, line string) {
			if found := addressInLog.FindStringSubmatch(line); found != nil {
				address <- found[1]
			}
		}, funcr.Options{}),
	})
	must(t, err)
	must(t, corev1.AddToScheme(mgr.GetScheme()))
	c := mgr.GetClient()
	must(t, builder.ControllerManagedBy(mgr).For(&corev1.Pod{}).Named("clock").Complete(reconcile.Func(
		func(ctx context.Context, req reconcile.Request) (reconcile.Result, error) {
			pod := &corev1.Pod{}
			if err := c.Get(ctx, req.NamespacedName, pod); err != nil {
				return reconcile.Result{}, client.IgnoreNotFound(err)
			}
			time.Sleep(20 * time.Millisecond)
			pod.Status.Message = time.Now().String()
			return reconcile.Result{}, c.Status().Update(ctx, pod)
		})))
	must(t, builder.ControllerManagedBy(mgr).For(&corev1.ConfigMap{}).Complete(reconcile.Func(
		func(_ context.Context, req reconcile.Request) (reconcile.Result, error) {
			if req.Name == "settings-7" {
				return reconcile.Result{}, fmt.Errorf("parse %s: <b>no port</b>", req.Name)
			}
			return reconcile.Result{RequeueAfter: 10 * time.Hour}, nil
		})))
	ctx, stop := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- mgr.Start(ctx) }()
	t.Cleanup(func() {
		stop()
		must(t, <-ended)
	})
	return <-address
}

var must = harness.Must

func get(t *testing.T, url string) string {
	t.Helper()
	recorder := &strings.Builder{}
	answer, err := http.Get(url)
	must(t, err)
	defer answer.Body.Close()
	must(t, answer.Write(recorder))
	return recorder.String()
}

// browse runs Chromium and returns what it prints.
func browse(t *testing.T, browser string, args ...string) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	cmd := exec.CommandContext(ctx, browser, append(chromiumFlags(t), args...)...)
	cmd.WaitDelay = time.Second
	var complaint strings.Builder // such as "No usable sandbox"
	cmd.Stderr = &complaint
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s %q: %v\n%s", browser, args, err, &complaint)
	}
	return string(out)
}

// probe shows the debug page in a frame, scrolls it, waits for the page to
// refresh itself, and reports where it is then.
const probe = `<!doctype html><iframe src="/debug/controllers/configmap" width=800 height=300></iframe><p id=result>waiting</p><script>
document.querySelector('iframe').onload=e=>{
  const page=e.target.contentWindow,first=page.document.querySelector('main')
  page.scrollTo(0,200)
  page.document.querySelector('input').value='typed'
  const wait=setInterval(()=>{
    if(page.document.querySelector('main')===first)return
    clearInterval(wait)
    result.textContent='refreshed at '+page.scrollY+' '+page.document.querySelector('input').value
  },100)
}</script>`

func TestPageInBrowser(t *testing.T) {
	browser := findChromium(t)
	address := start(t)
	for begun := time.Now(); !strings.Contains(get(t, address), "in a loop"); time.Sleep(time.Second) {
		if time.Since(begun) > patience {
			t.Fatal("the page shows no loop")
		}
	}
	const dump, time5s = "--dump-dom", "--virtual-time-budget=5000"
	for path, wants := range map[string][]string{
		"":                             {`href="/debug/controllers/clock">clock</a></h2>`, `class="problem"`, "changes status.message of Pod default/web in each run", "and 22 more", "&lt;b&gt;no port", "ConfigMap"},
		"clock/default/web":            {"updated Pod: status.message (own write)", "update Pod/status", "more runs like this one", "In a loop"},
		"configmap/default/settings-7": {"&lt;b&gt;no port&lt;/b&gt;"},
	} {
		page := browse(t, browser, dump, address+path)
		for _, want := range wants {
			if !strings.Contains(page, want) {
				t.Errorf("%s lacks %q:\n%s", path, want, page)
			}
		}
	}

	target, err := url.Parse(address)
	must(t, err)
	target.Path = ""
	mux := http.NewServeMux()
	mux.Handle("/debug/", httputil.NewSingleHostReverseProxy(target))
	mux.HandleFunc("/probe", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, probe) })
	own := httptest.NewServer(mux)
	defer own.Close()
	if page := browse(t, browser, dump, time5s, own.URL+"/probe"); !strings.Contains(page, "refreshed at 200 typed") {
		t.Errorf("the page was not refreshed in place: %s", page)
	}
	screenshots(t, browser, address)
}

// screenshots saves pictures for a human to look at, if go test has -artifacts.
func screenshots(t *testing.T, browser, address string) {
	if !wantsArtifacts() {
		return
	}
	for name, path := range map[string]string{"overview": "", "object": "clock/default/web"} {
		for device, size := range map[string]string{"desktop": "1200,900", "phone": "390,1200"} {
			browse(t, browser, "--window-size="+size, "--screenshot="+filepath.Join(t.ArtifactDir(), name+"-"+device+".png"), address+path)
		}
	}
}
