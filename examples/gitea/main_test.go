// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/examples/gitea/api"
	"github.com/wherry-dev/wherry/internal/kubetools"
	"github.com/wherry-dev/wherry/test/envtest"
)

// The tests share a real Gitea, an API server, and the example's program, which calls Gitea through
// a proxy. Each test has its own namespace and its own user in Gitea.

const (
	// envOperator makes the test binary run the example, so that a test can kill it.
	envOperator = "WHERRY_TEST_GITEA_OPERATOR"

	createWait = 5 * time.Second
	pageSize   = 3 // of Gitea's lists
	patience   = time.Minute
)

var (
	workDir  string        // has Gitea's files, the kubeconfig and the operator's log
	giteaURL string        // bypasses the proxy
	proxyURL string        // for the operator
	live     client.Client // has no cache
	operator *exec.Cmd

	fixtures sync.Map // maps a header Authorization to the *fixture that has the token
)

func TestMain(m *testing.M) {
	if os.Getenv(envOperator) != "" {
		go func() {
			_, _ = io.Copy(io.Discard, os.Stdin) // ends with the tests, even if they panic
			os.Exit(0)
		}()
		options.CreateWait = createWait
		main()
		return
	}

	// The tests mostly wait, so run four at once. A -parallel flag overrides this.
	if err := errors.Join(flag.Set("test.parallel", "4"), runTests(m)); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func runTests(m *testing.M) (err error) {
	workDir, err = os.MkdirTemp("", "wherry-gitea-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(workDir)) }()

	stopGitea, err := startGitea()
	if err != nil {
		return fmt.Errorf("start Gitea, which must be in PATH unless micromamba is: %w", err)
	}
	defer stopGitea()
	proxy := httptest.NewServer(http.HandlerFunc(serveProxy))
	defer proxy.Close()
	proxyURL = proxy.URL

	env := &envtest.Environment{CRDDirectoryPaths: []string{"api/crds.yaml"}, ErrorIfCRDPathMissing: true}
	config, err := env.Start()
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, env.Stop()) }()
	scheme := apiutil.DefaultScheme()
	if err := errors.Join(api.AddToScheme(scheme), os.WriteFile(inWorkDir("kubeconfig"), env.KubeConfig, 0o600)); err != nil {
		return err
	}
	if live, err = client.New(config, client.Options{Scheme: scheme}); err != nil {
		return err
	}

	if err := startOperator(); err != nil {
		return err
	}
	defer killOperator()
	m.Run()
	return nil
}

func inWorkDir(name string) string { return filepath.Join(workDir, name) }

// giteaSettings keeps Gitea on loopback and makes its pages small. CI may run as root, which Gitea
// accepts only with the first setting.
const giteaSettings = `I_AM_BEING_UNSAFE_RUNNING_AS_ROOT = true
[server]
HTTP_ADDR = 127.0.0.1
HTTP_PORT = %d
OFFLINE_MODE = true
DISABLE_SSH = true
[database]
DB_TYPE = sqlite3
SQLITE_JOURNAL_MODE = WAL
SQLITE_TIMEOUT = 60000
[security]
INSTALL_LOCK = true
[api]
MAX_RESPONSE_ITEMS = %d
[cron.update_checker]
ENABLED = false
[log]
LEVEL = Error
`

// startGitea installs Gitea if it is missing, and waits until it answers.
func startGitea() (stop func(), err error) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	giteaURL = "http://" + listener.Addr().String()
	settings := fmt.Appendf(nil, giteaSettings, listener.Addr().(*net.TCPAddr).Port, pageSize)
	if err := errors.Join(kubetools.Gitea(), os.WriteFile(inWorkDir("app.ini"), settings, 0o600)); err != nil {
		return nil, err
	}
	if _, err := runGitea("migrate"); err != nil {
		return nil, err
	}

	// The shell stops Gitea when its input closes, even if the tests panic.
	server := exec.Command("sh", "-c", `gitea --work-path "$0" --config "$0/app.ini" web & read _; kill -9 $!; wait`, workDir)
	var output strings.Builder
	server.Stdout, server.Stderr = &output, &output
	input, err := server.StdinPipe()
	if err := errors.Join(err, listener.Close()); err != nil {
		return nil, err
	}
	if err := server.Start(); err != nil {
		return nil, err
	}
	stop = func() { _, _ = input.Close(), server.Wait() }

	answers := func(context.Context) (bool, error) {
		res, err := (&http.Client{Timeout: patience}).Get(giteaURL + "/api/healthz")
		return err == nil && res.Body.Close() == nil && res.StatusCode == http.StatusOK, nil
	}
	if err := wait.PollUntilContextTimeout(context.Background(), 100*time.Millisecond, 2*patience, true, answers); err != nil {
		stop()
		return nil, fmt.Errorf("%w\n%s", err, &output)
	}
	return stop, nil
}

// runGitea runs a command of Gitea, and returns its standard output.
func runGitea(args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 2*patience)
	defer cancel()
	cmd := exec.CommandContext(ctx, "gitea", append([]string{"--work-path", workDir, "--config", inWorkDir("app.ini")}, args...)...)
	var output, complaints strings.Builder
	cmd.Stdout, cmd.Stderr = &output, &complaints
	if err := cmd.Run(); err != nil {
		return "", fmt.Errorf("%s: %w\n%s%s", cmd, err, &output, &complaints)
	}
	return output.String(), nil
}

func startOperator() error {
	log, err := os.OpenFile(inWorkDir("operator.log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	operator = exec.Command(os.Args[0], "--provider-url="+proxyURL, "--cluster-name=test", "--provider-poll=2s")
	operator.Env = append(os.Environ(), envOperator+"=true", "KUBECONFIG="+inWorkDir("kubeconfig"))
	operator.Stdout, operator.Stderr = log, log
	if _, err := operator.StdinPipe(); err != nil {
		return err
	}
	return errors.Join(operator.Start(), log.Close())
}

func killOperator() { _, _ = operator.Process.Kill(), operator.Wait() }

// serveProxy passes a request of the operator to Gitea, through the test that it belongs to.
func serveProxy(w http.ResponseWriter, req *http.Request) {
	target, _ := url.Parse(giteaURL)
	forward := func(w http.ResponseWriter) {
		// Gitea must get the request even if the operator has died since it sent it.
		ctx, cancel := context.WithTimeout(context.WithoutCancel(req.Context()), patience)
		defer cancel()
		httputil.NewSingleHostReverseProxy(target).ServeHTTP(w, req.WithContext(ctx))
	}

	if f, ok := fixtures.Load(req.Header.Get("Authorization")); ok {
		f.(*fixture).serve(w, req, forward)
		return
	}
	forward(w)
}
