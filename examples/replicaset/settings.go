// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"crypto/tls"
	"flag"
	"fmt"
	"net"
	"net/url"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client/log/zap"
	"github.com/wherry-dev/wherry/examples/replicaset/podwebhook"
	"github.com/wherry-dev/wherry/manager/metrics/filters"
	metricsserver "github.com/wherry-dev/wherry/manager/metrics/server"
	"github.com/wherry-dev/wherry/webhook"
	"github.com/wherry-dev/wherry/webhook/local"
)

const (
	leaseName = "replicaset.example.com"
	loopback  = "127.0.0.1"
	// webhooksOff is the port that disables the webhook server.
	webhooksOff = -1
)

// settings contains the flags. Common flags have the same names as in kubebuilder's scaffold.
type settings struct {
	force, sample bool

	metricsAddress                       string
	metricsSecure                        bool
	metricsCert, metricsName, metricsKey string
	probeAddress, pprofAddress           string
	leaderElect                          bool
	leaseNamespace                       string
	shards                               int
	webhookPort                          int
	webhookCert, webhookName, webhookKey string
	http2                                bool
	logs                                 zap.Options
}

func newSettings(set *flag.FlagSet, args []string) (*settings, error) {
	s := &settings{}
	set.BoolVar(&s.force, "force", false, "Run even if the cluster seems to have another ReplicaSet controller.")
	set.BoolVar(&s.sample, "sample", false, "Create the ReplicaSet default/web if it does not exist, and print what to try with it.")
	set.StringVar(&s.metricsAddress, "metrics-bind-address", "0", "`ADDRESS` of the metrics server, such as 127.0.0.1:8443. 0 disables it.")
	set.BoolVar(&s.metricsSecure, "metrics-secure", true, "Serve metrics over HTTPS, only to users who are allowed to get /metrics.")
	set.StringVar(&s.metricsCert, "metrics-cert-path", "", "`DIRECTORY` of the metrics server's certificate. Without it, the server creates a self-signed one.")
	set.StringVar(&s.metricsName, "metrics-cert-name", "tls.crt", "`FILE` name of the metrics server's certificate.")
	set.StringVar(&s.metricsKey, "metrics-cert-key", "tls.key", "`FILE` name of the metrics server's key.")
	set.StringVar(&s.probeAddress, "health-probe-bind-address", "0", "`ADDRESS` for /healthz and /readyz, such as :8081. 0 disables them.")
	set.StringVar(&s.pprofAddress, "pprof-bind-address", loopback+":0", "`ADDRESS` of /debug/controllers/ and profiles. Port 0 is any free port. 0 disables them.")
	set.BoolVar(&s.leaderElect, "leader-elect", false, "Run the controller in only one of several replicas.")
	set.StringVar(&s.leaseNamespace, "leader-election-namespace", "default", "`NAMESPACE` of the lease.")
	set.IntVar(&s.shards, "shards", 0, "`NUMBER` of shards that the replicas divide among themselves. 0 means that one replica does all the work.")
	set.IntVar(&s.webhookPort, "webhook-port", 0, "`PORT` of the webhook server. 0 means 9443 with a certificate and any free port without one. -1 disables the webhooks.")
	set.StringVar(&s.webhookCert, "webhook-cert-path", "", "`DIRECTORY` of the webhook server's certificate, for a cluster that has its own webhook configurations. "+
		"Without it, the program configures an API server on this machine to call its webhooks.")
	set.StringVar(&s.webhookName, "webhook-cert-name", "tls.crt", "`FILE` name of the webhook server's certificate.")
	set.StringVar(&s.webhookKey, "webhook-cert-key", "tls.key", "`FILE` name of the webhook server's key.")
	set.BoolVar(&s.http2, "enable-http2", false, "Enable HTTP/2 for metrics and webhooks.")
	s.logs.BindFlags(set)
	if err := set.Parse(args); err != nil {
		return nil, err
	}
	if set.NArg() > 0 {
		return nil, fmt.Errorf("unexpected argument %q: it takes flags only (see -help)", set.Arg(0))
	}
	if s.webhookPort < webhooksOff || s.webhookPort > 65535 {
		return nil, fmt.Errorf("--webhook-port %d is not a port: use a number up to 65535, 0 for the default, or -1 for no webhooks", s.webhookPort)
	}
	if s.shards < 0 {
		return nil, fmt.Errorf("--shards %d is not a number of shards: use a positive number, or 0 for no shards", s.shards)
	}
	return s, nil
}

// manager returns the manager's options.
func (s *settings) manager() ctrl.Options {
	o := ctrl.Options{
		Metrics: metricsserver.Options{
			BindAddress: s.metricsAddress, SecureServing: s.metricsSecure,
			CertDir: s.metricsCert, CertName: s.metricsName, KeyName: s.metricsKey, TLSOpts: s.tls(),
		},
		HealthProbeBindAddress: s.probeAddress, PprofBindAddress: s.pprofAddress,
		LeaderElection: s.leaderElect, LeaderElectionID: leaseName, LeaderElectionNamespace: s.leaseNamespace,
		LeaderElectionReleaseOnCancel: true, // the process ends after the manager
	}
	if s.metricsSecure {
		o.Metrics.FilterProvider = filters.WithAuthenticationAndAuthorization
	}
	return o
}

func (s *settings) tls() []func(*tls.Config) {
	if !s.http2 {
		return nil // disabled by default
	}
	return []func(*tls.Config){func(c *tls.Config) { c.NextProtos = []string{"h2", "http/1.1"} }}
}

// webhooks returns the webhook server, or nil if webhooks are disabled. With a certificate, the cluster must have its own webhook
// configurations. Without one, the returned configurations make an API server on this machine call the webhooks.
func (s *settings) webhooks(host string) (webhook.Server, *local.Webhooks, error) {
	o := webhook.Options{Port: s.webhookPort, CertDir: s.webhookCert, CertName: s.webhookName, KeyName: s.webhookKey, TLSOpts: s.tls()}
	switch {
	case s.webhookPort == webhooksOff:
		return nil, nil, nil
	case s.webhookCert != "":
		return webhook.NewServer(o), nil, nil
	case !onThisMachine(host):
		ctrl.Log.Info("No webhooks: the API server is on another machine, and there is no --webhook-cert-path", "host", host)
		return nil, nil, nil
	}
	own, err := webhook.NewSelfSigned()
	if err != nil {
		return nil, nil, err
	}
	if o.Port == 0 {
		if o.Port, err = freePort(); err != nil {
			return nil, nil, err
		}
	}
	o.Host, o.TLSOpts = loopback, append(o.TLSOpts, own.TLS)
	server := webhook.NewServer(o)
	return server, &local.Webhooks{
		Server: server, Address: net.JoinHostPort(loopback, fmt.Sprint(o.Port)), CABundle: own.CABundle,
		Configurations: podwebhook.Configurations("default", "replicaset"),
	}, nil
}

// onThisMachine reports whether host is a loopback address. An API server there can probably reach our webhooks.
func onThisMachine(host string) bool {
	at, err := url.Parse(host)
	if err != nil || at.Host == "" {
		at = &url.URL{Host: host}
	}
	return at.Hostname() == "localhost" || net.ParseIP(at.Hostname()).IsLoopback()
}

// freePort returns a port that is free now. If another program takes it first, the webhook server returns an error.
func freePort() (int, error) {
	l, err := net.Listen("tcp", net.JoinHostPort(loopback, "0"))
	if err != nil {
		return 0, fmt.Errorf("find a port for the webhooks: %w", err)
	}
	defer l.Close()
	return l.Addr().(*net.TCPAddr).Port, nil
}
