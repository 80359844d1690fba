// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package envtest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/test/envtest/program"
)

const loopback = "127.0.0.1"

// ListenAddr is the address of a server.
type ListenAddr struct {
	// Address is the host.
	Address string
	// Port is the port number.
	Port string
}

// HostPort returns host:port.
func (l *ListenAddr) HostPort() string { return net.JoinHostPort(l.Address, l.Port) }

// URL returns a URL on the server.
func (l *ListenAddr) URL(scheme, path string) *url.URL {
	return &url.URL{Scheme: scheme, Host: l.HostPort(), Path: path}
}

// SecureServing contains the address and the authentication of the server.
type SecureServing struct {
	// ListenAddr is the address of the server. Start sets empty fields, and uses the same values after a restart. The embedded
	// server listens only on loopback addresses.
	ListenAddr
	// CA contains the certificates that clients need to verify the server, in PEM format. Start sets it.
	CA []byte
	// Authn creates users. If it is nil, Start sets it to one that uses client certificates.
	Authn
}

// APIServer contains the settings of the server.
type APIServer struct {
	// URL is the URL of the server. Start sets it.
	//
	// Deprecated: use SecureServing. If you set URL, Start returns an error, because that would mean a port without encryption.
	URL *url.URL

	// SecurePort is the port of the server. If it is zero, the port in SecureServing or a free one is used. Start sets it.
	//
	// Deprecated: use SecureServing.
	SecurePort int

	// SecureServing contains the address and the authentication.
	SecureServing

	// InsecureServing is the address of a port without encryption.
	//
	// Deprecated: Kubernetes has no such port since version 1.24. If you set it, Start returns an error.
	InsecureServing *ListenAddr

	// Path is the program of a real kube-apiserver. If it is empty, the variables TEST_ASSET_KUBE_APISERVER and KUBEBUILDER_ASSETS
	// are used. If there is no such program, the embedded server is used. Otherwise Start sets Path to the program.
	Path string

	// Args are arguments of kube-apiserver. Each is a template for this struct. If there are any, only authorization-mode and
	// service-cluster-ip-range have defaults.
	//
	// Deprecated: use Configure.
	Args []string

	// CertDir is the working folder, with certificates and the kubeconfigs of AuthenticatedUser.Kubectl. If it is empty, a
	// temporary folder is created, which Stop removes.
	CertDir string

	// EtcdURL is the URL of the etcd for a real kube-apiserver. ControlPlane.Start sets it. The embedded server does not need it.
	EtcdURL *url.URL

	// StartTimeout is the time limit until the server is ready. It does not include building the program of the embedded server.
	// StopTimeout is the time limit for stopping the server, after which it is killed. The default of both is 20 s.
	StartTimeout, StopTimeout time.Duration

	// Out and Err receive the output of the server. If they are nil, it is discarded. The embedded server uses only Err.
	Out, Err io.Writer

	args    *Arguments
	assets  string   // the folder to search for the program
	data    string   // the data folder of the embedded server, or empty
	without []string // Environment.WithoutControllers
	cluster bool     // Environment.Cluster
	made    string   // a temporary working folder that Stop must remove, or empty
	chosen  string   // the port that Start has chosen, or empty
	// ownURL and ownAuthn are true if Start has set URL and Authn.
	ownURL, ownAuthn bool
	admin            *rest.Config
	run              *process
	users            *certificates // of a real kube-apiserver, or nil
}

// Configure returns the flags of kube-apiserver, which can be changed before Start. Other flags keep their defaults. The embedded
// server ignores flags for storage, certificates and addresses, and logs this. It refuses some others. An unknown flag is an error
// of Start.
func (s *APIServer) Configure() *Arguments {
	if s.args == nil {
		s.args = EmptyArguments()
	}
	return s.args
}

// Start starts the server and waits until it is ready. It uses a real kube-apiserver if one is configured and exists, and otherwise
// the embedded server. If it fails, it stops the server. ControlPlane.Start also starts the storage.
func (s *APIServer) Start() error {
	if s.run != nil {
		return errors.New("envtest: this API server runs already; call Stop before Start")
	}
	if s.InsecureServing != nil || s.URL != nil && !s.ownURL {
		return errors.New("envtest: APIServer.URL and InsecureServing mean a port without encryption, which kube-apiserver no longer has: do not set them, and use SecureServing")
	}
	path, err := findBinary(apiServerName, s.Path, s.assets)
	if err != nil {
		return err
	}
	if path != "" && s.cluster {
		by := named(apiServerName, s.Path, s.assets).by
		return fmt.Errorf("the cluster of Environment.Cluster runs in the embedded API server only, and %s was named by %s: "+
			"leave %s empty for this test, or leave out Cluster", path, by, by)
	}
	s.logChoice()
	start := s.startEmbedded
	if path != "" {
		s.Path = path
		start = func() error { return s.startBinary(path) }
	}
	if err := start(); err != nil {
		stopped := s.Stop() // after this, its output is complete
		return errors.Join(fmt.Errorf("envtest: %w", err), stopped)
	}
	s.URL, s.ownURL = s.SecureServing.URL("https", ""), true
	return nil
}

// startEmbedded starts the embedded server.
func (s *APIServer) startEmbedded() error {
	if s.Address != "" && s.Address != loopback && s.Address != "localhost" {
		return fmt.Errorf("the embedded API server listens on %s only, and SecureServing.Address is %s: leave it out, or name a real kube-apiserver and etcd", loopback, s.Address)
	}
	if err := s.prepare(func() (Authn, error) { return &issued{}, nil }); err != nil {
		return err
	}
	args, err := s.embeddedLine()
	if err != nil {
		return err
	}
	path, err := program.Find(context.Background(), os.Stderr)
	if err != nil {
		return err
	}
	if s.run, s.admin, err = startEmbedded(path, args, s.Err, orDefault(s.StartTimeout, defaultTimeout)); err != nil {
		return err
	}
	at, err := url.Parse(s.admin.Host)
	if err != nil {
		return fmt.Errorf("the API server's address: %w", err)
	}
	if s.Address, s.CA = at.Hostname(), s.admin.CAData; s.Port != at.Port() {
		s.Port, s.chosen = at.Port(), at.Port()
	}
	s.SecurePort, _ = strconv.Atoi(s.Port)
	if i, ok := s.Authn.(*issued); ok {
		i.admin = s.admin
	}
	return nil
}

// embeddedLine returns the command line of the embedded server's program.
func (s *APIServer) embeddedLine() ([]string, error) {
	out := []string{"--exit-on-stdin-eof", "--ready-json", "--storage", "memory"}
	if s.data != "" {
		out = []string{"--exit-on-stdin-eof", "--ready-json", "--storage", "relaxed", "--data-dir", s.data}
	}
	flags, words, err := s.flags(defaultFlags)
	if err != nil {
		return nil, err
	}
	if len(words) > 0 {
		return nil, fmt.Errorf("the embedded API server takes arguments of the form --name=value only, and APIServer.Args has %q", words)
	}
	port, address := s.Port, loopback
	for _, f := range flags {
		if len(f.values) == 0 {
			continue
		}
		switch last := f.values[len(f.values)-1]; f.name {
		case "secure-port":
			if last != "" {
				port = last
			}
		case "bind-address":
			address = last
		}
	}
	if address != loopback && address != "localhost" && address != "" {
		return nil, fmt.Errorf("the embedded API server listens on %s only, and its flag bind-address is %s: leave it out, or name a real kube-apiserver and etcd", loopback, address)
	}
	if port != "" {
		out = append(out, "--port", port)
	}
	if s.cluster {
		out = append(out, "--cluster")
	}
	if names := s.withoutControllers(); names != "" {
		out = append(out, "--without", names)
	}
	args, passedOver := embedded(flags, "secure-port", "bind-address")
	if s.Path != "" {
		passedOver = append(passedOver, "APIServer.Path")
	}
	if s.EtcdURL != nil && !slices.Contains(passedOver, "etcd-servers") {
		passedOver = append(passedOver, "APIServer.EtcdURL")
	}
	if s.Err != nil && !slices.Contains(args, "--v") {
		args = append(args, "--v", "0") // the output is used
	}
	if len(passedOver) > 0 {
		logger.Info("ignoring settings that have no effect on the embedded API server", "settings", passedOver)
	}
	return append(out, args...), nil
}

// flags returns the flags of kube-apiserver, and other arguments.
func (s *APIServer) flags(defaults map[string][]string) ([]flagValues, []string, error) {
	if len(s.Args) == 0 {
		return s.Configure().values(s.withoutRangeInCluster(defaults)), nil, nil
	}
	words, err := render(s.Args, s)
	if err != nil {
		return nil, nil, err
	}
	flags, rest := s.Configure().take(words)
	return flags.values(s.withoutRangeInCluster(minimalFlags)), rest, nil
}

// withoutRangeInCluster lets a simulated cluster choose the addresses of its Services, because
// controller-runtime's default range may belong to real hosts.
func (s *APIServer) withoutRangeInCluster(defaults map[string][]string) map[string][]string {
	if s.cluster {
		defaults = maps.Clone(defaults)
		delete(defaults, "service-cluster-ip-range")
	}
	return defaults
}

// prepare sets the port and Authn before the command line is created.
func (s *APIServer) prepare(authn func() (Authn, error)) error {
	if s.SecurePort != 0 {
		if port := strconv.Itoa(s.SecurePort); port != s.chosen {
			s.Port = port
		}
	}
	if s.chosen != "" && s.Port == s.chosen && tryPort(loopback, s.Port) != nil {
		s.Port, s.SecurePort, s.chosen = "", 0, "" // another process uses it now
	}
	if s.Authn == nil {
		made, err := authn()
		if err != nil {
			return err
		}
		s.Authn, s.ownAuthn = made, true
	}
	if _, own := s.Authn.(*issued); !own {
		dir, err := s.workDir()
		if err != nil {
			return err
		}
		if err := s.Authn.Configure(dir, s.Configure()); err != nil {
			return fmt.Errorf("authentication: %w", err)
		}
	}
	if err := s.Authn.Start(); err != nil {
		return fmt.Errorf("authentication: %w", err)
	}
	return nil
}

// workDir returns CertDir. If it is empty, it creates a temporary folder.
func (s *APIServer) workDir() (string, error) {
	if s.CertDir == "" {
		dir, err := os.MkdirTemp("", "envtest-apiserver-")
		if err != nil {
			return "", fmt.Errorf("make a working folder: %w", err)
		}
		s.CertDir, s.made = dir, dir
	}
	return s.CertDir, nil
}

// The files of a real kube-apiserver in its working folder.
const (
	servingCert = "apiserver.crt" // the default name of kube-apiserver
	servingKey  = "apiserver.key"
	servingCA   = "apiserver-ca.crt"
	accountKey  = "sa-signer.key"
	accountCert = "sa-signer.crt"
)

// startBinary starts a real kube-apiserver.
func (s *APIServer) startBinary(path string) error {
	if s.EtcdURL == nil {
		return fmt.Errorf("%s needs an etcd: set APIServer.EtcdURL, or start it by ControlPlane.Start", path)
	}
	if err := s.prepare(s.certificateAuthn); err != nil {
		return err
	}
	dir, err := s.workDir()
	if err != nil {
		return err
	}
	if s.Address == "" {
		s.Address = loopback
	}
	if s.Port == "" {
		port, err := freePort(s.Address)
		if err != nil {
			return err
		}
		s.Port = strconv.Itoa(port)
		s.chosen = s.Port
	}
	s.SecurePort, _ = strconv.Atoi(s.Port)
	if err := s.certify(dir); err != nil {
		return fmt.Errorf("write certificates: %w", err)
	}
	defaults := s.binaryFlags()
	if hasFlag(path, endWatchesFlag, orDefault(s.StartTimeout, defaultTimeout)) {
		defaults[endWatchesFlag] = []string{"1s"}
	}
	flags, words, err := s.flags(defaults)
	if err != nil {
		return err
	}
	if s.run, err = startBinary(path, append(line(flags), words...), s.Out, s.Err); err != nil {
		return err
	}
	trusting, err := rest.HTTPClientFor(&rest.Config{TLSClientConfig: rest.TLSClientConfig{CAData: s.CA}})
	if err != nil {
		return err
	}
	healthy := func(ctx context.Context) error { return probe(ctx, trusting, s.SecureServing.URL("https", "/healthz")) }
	return s.run.await(healthy, orDefault(s.StartTimeout, defaultTimeout))
}

// certificateAuthn returns the Authn of a real kube-apiserver. It is the same for every start, so that users stay valid.
func (s *APIServer) certificateAuthn() (Authn, error) {
	var err error
	if s.users == nil {
		s.users, err = newCertificates()
	}
	return s.users, err
}

// binaryFlags returns the default flags of a real kube-apiserver.
func (s *APIServer) binaryFlags() map[string][]string {
	flags := maps.Clone(defaultFlags)
	for name, value := range map[string]string{
		"bind-address":                     s.Address,
		"cert-dir":                         s.CertDir,
		"etcd-servers":                     s.EtcdURL.String(),
		"secure-port":                      s.Port,
		"service-account-issuer":           s.SecureServing.URL("https", "/").String(),
		"service-account-key-file":         filepath.Join(s.CertDir, accountCert),
		"service-account-signing-key-file": filepath.Join(s.CertDir, accountKey),
	} {
		flags[name] = []string{value}
	}
	return flags
}

// certify writes the serving certificate and the signing keys of a real kube-apiserver to the working folder, and sets CA. It uses
// existing files.
func (s *APIServer) certify(dir string) error {
	have, err := os.ReadFile(filepath.Join(dir, servingCert))
	switch {
	case err == nil:
		s.CA = have
		if ca, err := os.ReadFile(filepath.Join(dir, servingCA)); err == nil {
			s.CA = ca
		}
		return nil
	case !errors.Is(err, fs.ErrNotExist):
		return err
	}
	ca, err := newAuthority()
	if err != nil {
		return err
	}
	cert, key, err := ca.serving("localhost", loopback, s.Address)
	if err != nil {
		return err
	}
	// The key of the authority also signs service account tokens.
	signer, err := keyPEM(ca.key)
	if err != nil {
		return err
	}
	s.CA = ca.bundle()
	for name, content := range map[string][]byte{
		servingCert: cert, servingKey: key, servingCA: s.CA, accountCert: s.CA, accountKey: signer,
	} {
		if err := os.WriteFile(filepath.Join(dir, name), content, 0o600); err != nil {
			return err
		}
	}
	return nil
}

// Stop stops the server, waits for it, and removes the working folder if it is temporary. It does nothing if no server is running.
func (s *APIServer) Stop() error {
	var errs []error
	if s.run != nil {
		if err := s.run.stop(orDefault(s.StopTimeout, defaultTimeout)); err != nil {
			errs = append(errs, fmt.Errorf("envtest: %w", err))
		}
		if s.Authn != nil {
			errs = append(errs, s.Authn.Stop())
		}
		s.run, s.admin = nil, nil
	}
	if s.ownAuthn {
		s.Authn, s.ownAuthn = nil, false
	}
	if s.ownURL {
		s.URL, s.ownURL = nil, false
	}
	if s.made != "" {
		errs = append(errs, os.RemoveAll(s.made))
		s.CertDir, s.made = "", ""
	}
	return errors.Join(errs...)
}
