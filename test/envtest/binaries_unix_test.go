// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

//go:build unix

package envtest_test

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"net/http/httputil"
	"net/url"
	"os"
	"os/signal"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/transport"

	"github.com/wherry-dev/wherry/test/envtest"
	"github.com/wherry-dev/wherry/test/envtest/program"
)

// The tests use this binary as a real control plane, with the names etcd and kube-apiserver. The fake etcd only reports that it is
// healthy. The fake kube-apiserver is a proxy for the embedded server that supports kube-apiserver's flags for addresses,
// certificates and users. Both record their arguments.
const (
	notesEnv  = "WHERRY_TEST_NOTES"  // the folder for the recorded arguments
	serverEnv = "WHERRY_TEST_SERVER" // the program of the embedded server
	helpEnv   = "WHERRY_TEST_HELP"   // what the programs print for --help
)

// flagOf returns the last value of a flag of this process.
func flagOf(name string) string {
	value := ""
	for _, arg := range os.Args[1:] {
		if v, ok := strings.CutPrefix(arg, "--"+name+"="); ok {
			value = v
		}
	}
	return value
}

func init() { asBinary = pretendBinary }

func pretendBinary() {
	if slices.Contains(os.Args, "--help") {
		fmt.Println(os.Getenv(helpEnv))
		return
	}
	name := strings.TrimSuffix(filepath.Base(os.Args[0]), ".exe")
	note := filepath.Join(os.Getenv(notesEnv), name)
	stop := make(chan os.Signal, 1)
	signal.Notify(stop, syscall.SIGTERM)
	err := errors.Join(os.WriteFile(note, []byte(strings.Join(os.Args[1:], "\n")), 0o600),
		os.WriteFile(note+".pid", []byte(strconv.Itoa(os.Getpid())), 0o600))
	if err == nil && name == "etcd" {
		err = pretendEtcd(stop)
	} else if err == nil {
		err = pretendServer(stop)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func pretendEtcd(stop chan os.Signal) error {
	at, err := url.Parse(flagOf("listen-client-urls"))
	if err != nil {
		return err
	}
	failed := make(chan error, 1)
	go func() {
		failed <- http.ListenAndServe(at.Host, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, `{"health":"true"}`) }))
	}()
	select {
	case err := <-failed:
		return err
	case <-stop:
	}
	signal.Reset(syscall.SIGTERM) // like a real etcd, which is terminated by the signal
	if err := syscall.Kill(os.Getpid(), syscall.SIGTERM); err != nil {
		return err
	}
	select {}
}

func pretendServer(stop chan os.Signal) error {
	if answer, err := http.Get(flagOf("etcd-servers") + "/health"); err != nil || answer.StatusCode != http.StatusOK {
		return fmt.Errorf("no etcd: %w", err)
	}
	if err := errors.Join(os.Unsetenv(pretend), os.Setenv(program.Env, os.Getenv(serverEnv))); err != nil {
		return err
	}
	env := &envtest.Environment{}
	cfg, err := env.Start()
	if err != nil {
		return err
	}
	behind, err := rest.TransportFor(cfg)
	if err != nil {
		return err
	}
	inner, err := url.Parse(cfg.Host)
	if err != nil {
		return err
	}
	ca, err := os.ReadFile(flagOf("client-ca-file"))
	if err != nil {
		return err
	}
	users := x509.NewCertPool()
	users.AppendCertsFromPEM(ca)
	proxy := &httputil.ReverseProxy{Transport: behind, FlushInterval: -1, Rewrite: func(r *httputil.ProxyRequest) {
		r.SetURL(inner)
		if certs := r.In.TLS.PeerCertificates; len(certs) > 0 {
			r.Out.Header.Set(transport.ImpersonateUserHeader, certs[0].Subject.CommonName)
			r.Out.Header[transport.ImpersonateGroupHeader] = append(slices.Clone(certs[0].Subject.Organization), "system:authenticated")
		}
	}}
	door := &http.Server{
		Addr: flagOf("bind-address") + ":" + flagOf("secure-port"),
		Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path != "/healthz" && len(r.TLS.PeerCertificates) == 0 {
				w.WriteHeader(http.StatusUnauthorized)
				return
			}
			proxy.ServeHTTP(w, r)
		}),
		TLSConfig: &tls.Config{ClientAuth: tls.VerifyClientCertIfGiven, ClientCAs: users, MinVersion: tls.VersionTLS12},
	}
	failed := make(chan error, 1)
	dir := flagOf("cert-dir")
	go func() {
		failed <- door.ListenAndServeTLS(filepath.Join(dir, "apiserver.crt"), filepath.Join(dir, "apiserver.key"))
	}()
	select {
	case err := <-failed:
		return err
	case <-stop:
	}
	return env.Stop()
}

// binaries creates a folder with a fake etcd and kube-apiserver, or with the named ones, and makes sure that the embedded server is
// not configured.
func binaries(t *testing.T, names ...string) (folder, notes string) {
	t.Helper()
	server, err := program.Find(t.Context(), os.Stderr)
	if err != nil {
		t.Fatal(err)
	}
	t.Setenv(serverEnv, server)
	t.Setenv(program.Env, "")
	t.Setenv(pretend, "binary")
	folder, notes = t.TempDir(), t.TempDir()
	t.Setenv(notesEnv, notes)
	for _, name := range names {
		if err := os.Symlink(self(t), filepath.Join(folder, name)); err != nil {
			t.Fatal(err)
		}
	}
	return folder, notes
}

// calledWith returns the recorded arguments of a program.
func calledWith(t *testing.T, notes, name string) []string {
	t.Helper()
	content, err := os.ReadFile(filepath.Join(notes, name))
	if err != nil {
		t.Fatal(err)
	}
	return strings.Split(string(content), "\n")
}

// alivePID reports whether a program is running. A process that has ended but was not waited for does not count. This happens in
// containers without an init process.
func alivePID(t *testing.T, notes, name string) bool {
	t.Helper()
	content, err := os.ReadFile(filepath.Join(notes, name+".pid"))
	if err != nil {
		t.Fatal(err)
	}
	pid, err := strconv.Atoi(string(content))
	if err != nil {
		t.Fatal(err)
	}
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if _, state, found := strings.Cut(string(stat), ") "); err == nil && found && state[0] == 'Z' {
		return false
	}
	return syscall.Kill(pid, 0) == nil
}

// TestBinaries checks that an existing etcd and kube-apiserver are used, with the required and the configured flags.
func TestBinaries(t *testing.T) {
	folder, notes := binaries(t, "etcd", "kube-apiserver")
	for name, set := range map[string]func(t *testing.T, env *envtest.Environment){
		"by the environment's folder": func(_ *testing.T, env *envtest.Environment) { env.BinaryAssetsDirectory = folder },
		"by KUBEBUILDER_ASSETS": func(t *testing.T, env *envtest.Environment) {
			t.Setenv("KUBEBUILDER_ASSETS", folder)
			env.BinaryAssetsDirectory = "/none"
		},
		"by TEST_ASSET": func(t *testing.T, _ *envtest.Environment) {
			t.Setenv("KUBEBUILDER_ASSETS", "/none")
			t.Setenv("TEST_ASSET_ETCD", filepath.Join(folder, "etcd"))
			t.Setenv("TEST_ASSET_KUBE_APISERVER", filepath.Join(folder, "kube-apiserver"))
		},
		"by field, and in PATH": func(t *testing.T, env *envtest.Environment) {
			t.Setenv("KUBEBUILDER_ASSETS", "/none")
			t.Setenv("PATH", folder)
			env.ControlPlane.Etcd = &envtest.Etcd{Path: "etcd"}
			env.ControlPlane.GetAPIServer().Path = filepath.Join(folder, "kube-apiserver")
		},
	} {
		t.Run(name, func(t *testing.T) {
			env := &envtest.Environment{CRDDirectoryPaths: []string{filepath.Join("testdata", "none")}}
			set(t, env)
			if env.ControlPlane.Etcd == nil {
				env.ControlPlane.Etcd = &envtest.Etcd{}
			}
			env.ControlPlane.Etcd.Configure().Set("quota-backend-bytes", "12345")
			env.ControlPlane.GetAPIServer().Configure().Append("disable-admission-plugins", "LimitRanger")
			cfg := start(t, env)
			nobody, err := env.AddUser(envtest.User{Name: "nobody"}, nil)
			if err != nil {
				t.Fatal(err)
			}
			if _, err := clientset(t, nobody.Config()).CoreV1().Secrets("").List(t.Context(), metav1.ListOptions{}); !apierrors.IsForbidden(err) || !strings.Contains(err.Error(), "nobody") {
				t.Errorf("list by a user without permissions: %v", err)
			}
			if _, err := clientset(t, cfg).CoreV1().Secrets("").List(t.Context(), metav1.ListOptions{}); err != nil {
				t.Error(err)
			}
			_, err = env.Snapshot(t.Context())
			says(t, err, "embedded")
			flagsAndEnd(t, env, notes)
		})
	}
}

// TestWatchesEndOnlyIfTheFlagExists checks the flag without which a stock server waits a minute for open watches. One before
// Kubernetes 1.27 would not start with it.
func TestWatchesEndOnlyIfTheFlagExists(t *testing.T) {
	const flag = "--shutdown-watch-termination-grace-period"
	folder, notes := binaries(t, "etcd", "kube-apiserver")
	for help, want := range map[string]bool{"  " + flag + " duration": true, "  --secure-port int": false} {
		t.Setenv(helpEnv, help)
		start(t, &envtest.Environment{BinaryAssetsDirectory: folder})
		if args := calledWith(t, notes, "kube-apiserver"); slices.Contains(args, flag+"=1s") != want {
			t.Errorf("with the help %q, kube-apiserver was started with %q", help, args)
		}
	}
}

func TestUsersOfBinariesSurviveARestart(t *testing.T) {
	folder, _ := binaries(t, "etcd", "kube-apiserver")
	env := &envtest.Environment{BinaryAssetsDirectory: folder}
	server := env.ControlPlane.GetAPIServer()
	server.CertDir = t.TempDir()
	cfg := start(t, env)
	if err := server.Stop(); err != nil {
		t.Fatal(err)
	}
	if err := server.Start(); err != nil {
		t.Fatal(err)
	}
	if _, err := clientset(t, cfg).CoreV1().Secrets("").List(t.Context(), metav1.ListOptions{}); err != nil {
		t.Error(err)
	}
}

// flagsAndEnd checks the arguments of etcd and kube-apiserver, and that Stop cleans up.
func flagsAndEnd(t *testing.T, env *envtest.Environment, notes string) {
	t.Helper()
	plane := &env.ControlPlane
	data, certs := plane.Etcd.DataDir, plane.APIServer.CertDir
	etcd, server := calledWith(t, notes, "etcd"), calledWith(t, notes, "kube-apiserver")
	for _, want := range []string{"--quota-backend-bytes=12345", "--data-dir=" + data, "--listen-client-urls=" + plane.Etcd.URL.String(), "--unsafe-no-fsync=true"} {
		if !slices.Contains(etcd, want) {
			t.Errorf("etcd was started without %s: %q", want, etcd)
		}
	}
	for _, want := range []string{
		"--disable-admission-plugins=ServiceAccount", "--disable-admission-plugins=LimitRanger", "--authorization-mode=RBAC",
		"--etcd-servers=" + plane.Etcd.URL.String(), "--secure-port=" + plane.APIServer.Port, "--cert-dir=" + certs,
		"--client-ca-file=" + filepath.Join(certs, "client-cert-auth-ca.crt"),
	} {
		if !slices.Contains(server, want) {
			t.Errorf("kube-apiserver was started without %s: %q", want, server)
		}
	}
	if filepath.Base(plane.Etcd.Path) != "etcd" || filepath.Base(plane.APIServer.Path) != "kube-apiserver" {
		t.Errorf("the paths of the programs are %q and %q", plane.Etcd.Path, plane.APIServer.Path)
	}
	if err := env.Stop(); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"etcd", "kube-apiserver"} {
		if alivePID(t, notes, name) {
			t.Errorf("%s is still running after Stop", name)
		}
	}
	for _, dir := range []string{data, certs} {
		if _, err := os.Stat(dir); dir == "" || err == nil {
			t.Errorf("the folder %q still exists", dir)
		}
	}
	if plane.APIServer.EtcdURL != nil || plane.Etcd.URL != nil {
		t.Errorf("after Stop: EtcdURL %v, URL %v", plane.APIServer.EtcdURL, plane.Etcd.URL)
	}
}

// TestBinariesThatFail checks that a failed start stops all programs.
func TestBinariesThatFail(t *testing.T) {
	for _, c := range []struct {
		name    string
		etcd    string // the behaviour of the fake etcd
		names   []string
		set     func(*envtest.Environment)
		want    []string
		running string // a program that was started and must not be running any more
	}{
		{"half of them", "binary", []string{"kube-apiserver"}, nil, []string{"kube-apiserver", "BinaryAssetsDirectory", "etcd", "neither"}, ""},
		{"the other half", "binary", []string{"etcd"}, nil, []string{"etcd", "BinaryAssetsDirectory", "kube-apiserver", "neither"}, ""},
		{"both dead", "dead", []string{"etcd", "kube-apiserver"}, nil, []string{"etcd ended before it was ready", "exit status 3", "no room on this disk"}, ""},
		{"both stuck", "stuck", []string{"etcd", "kube-apiserver"}, nil, []string{"etcd was not ready within 15s", "never mind"}, ""},
		{"a server that fails", "binary", []string{"etcd", "kube-apiserver"}, func(env *envtest.Environment) {
			env.ControlPlane.GetAPIServer().Configure().Set("bind-address", "no.such.host.invalid")
		}, []string{"kube-apiserver ended before it was ready", "no.such.host.invalid"}, "etcd"},
	} {
		t.Run(c.name, func(t *testing.T) {
			folder, notes := binaries(t, c.names...)
			t.Setenv(pretend, c.etcd)
			limit := timeout
			if c.etcd == "stuck" { // this one needs the whole timeout
				limit = slowStart
			}
			env := &envtest.Environment{BinaryAssetsDirectory: folder, ControlPlaneStartTimeout: limit}
			if c.set != nil {
				c.set(env)
			}
			_, err := env.Start()
			says(t, err, c.want...)
			if c.running != "" && alivePID(t, notes, c.running) {
				t.Errorf("%s was left running", c.running)
			}
		})
	}
}

// TestStuckServerPrintsItsGoroutines checks that the error contains the stack traces of a server that does not stop.
func TestStuckServerPrintsItsGoroutines(t *testing.T) {
	t.Setenv(program.Env, self(t))
	t.Setenv(pretend, "stuck")
	env := &envtest.Environment{ControlPlaneStartTimeout: slowStart, ControlPlaneStopTimeout: 100 * time.Millisecond}
	_, err := env.Start()
	says(t, err, "not ready within 15s", "never mind", "not stop within 100ms", "killed", "select (no cases)", "envtest_test.TestMain")
	if err := env.Stop(); err != nil {
		t.Errorf("Stop after a failed Start: %v", err)
	}
}

// TestCostOfAStart limits the CPU time of a server, which unlike the time on the clock does not depend on other programs. It is not
// parallel, so no other server ends meanwhile.
func TestCostOfAStart(t *testing.T) {
	used := func() time.Duration {
		var usage syscall.Rusage
		if err := syscall.Getrusage(syscall.RUSAGE_CHILDREN, &usage); err != nil {
			t.Fatal(err)
		}
		return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
	}
	if _, err := program.Find(t.Context(), os.Stderr); err != nil { // a build does not count
		t.Fatal(err)
	}
	before := used()
	t.Run("start and stop", func(t *testing.T) { start(t, &envtest.Environment{}) })
	const usual, reserve = 1300 * time.Millisecond, 10
	if cost := used() - before; cost > reserve*usual {
		t.Errorf("the server used %v of CPU time, want about %v", cost, usual)
	}
}

// TestConfiguredEmbeddedServer checks that the embedded server is used if its program is configured, even if the others exist.
func TestConfiguredEmbeddedServer(t *testing.T) {
	folder, notes := binaries(t, "etcd", "kube-apiserver")
	t.Setenv(program.Env, os.Getenv(serverEnv))
	before := logged.len()
	start(t, &envtest.Environment{BinaryAssetsDirectory: folder, DownloadBinaryAssets: true})
	if got := logged.since(before, "not kube-apiserver, because "+program.Env); len(got) != 1 || !strings.Contains(got[0], folder) {
		t.Errorf("logged %q, want one line with the server that is not used", logged.since(before, ""))
	}
	if left, _ := os.ReadDir(notes); len(left) > 0 {
		t.Errorf("%v ran", left)
	}
}

// TestBinariesEndWithTheirTest kills a test process while etcd and kube-apiserver are running.
func TestBinariesEndWithTheirTest(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("only Linux can stop a process with its parent")
	}
	folder, notes := binaries(t, "etcd", "kube-apiserver")
	t.Setenv("KUBEBUILDER_ASSETS", folder)
	t.Setenv(pretend, "orphan")
	kill(t)
	for _, name := range []string{"etcd", "kube-apiserver"} {
		eventually(t, name+" ends", func() error {
			if alivePID(t, notes, name) {
				return errors.New("it is still running after the test process")
			}
			return nil
		})
	}
}
