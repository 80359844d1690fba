// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package envtest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/client/config"
)

// Environment variables for settings that are not set in the Environment.
const (
	envExisting     = "USE_EXISTING_CLUSTER"
	envStartTimeout = "KUBEBUILDER_CONTROLPLANE_START_TIMEOUT"
	envStopTimeout  = "KUBEBUILDER_CONTROLPLANE_STOP_TIMEOUT"
	envAttach       = "KUBEBUILDER_ATTACH_CONTROL_PLANE_OUTPUT"
)

// StartTimeout and StopTimeout are time limits in seconds that test suites can use to start and stop an Environment. This package
// does not use them.
const (
	StartTimeout = 60
	StopTimeout  = 60
)

// The rate limits of the config that Start returns. They are high enough that tests are never throttled.
const (
	testQPS   = 1000
	testBurst = 2000
)

// namespaceWait is the time limit for the namespace default, which most tests need.
const namespaceWait = 5 * time.Second

// Environment is an API server for tests. The zero value can be started. Its methods are not safe for concurrent use.
type Environment struct {
	// ControlPlane is the server. Its fields can be set before Start.
	ControlPlane ControlPlane

	// Scheme is the default of CRDInstallOptions.Scheme. If it is nil, Start sets it to apiutil.DefaultScheme.
	//
	// To test a CRD with convertible Go types without serving its conversion webhook, leave those
	// types out of the scheme, so that the server converts nothing but apiVersion.
	Scheme *runtime.Scheme

	// Config is the config of a client with all permissions. Start sets it. If it is set before and there is an existing cluster,
	// it is used.
	Config *rest.Config

	// KubeConfig is Config as a kubeconfig. Start sets it.
	KubeConfig []byte

	// CRDInstallOptions contains more options for CRDs. Start completes them, so that they can be passed to InstallCRDs and
	// UninstallCRDs.
	CRDInstallOptions CRDInstallOptions

	// WebhookInstallOptions contains the webhook configurations to install. Start also sets the address and the certificate for the
	// webhook server of the manager under test.
	WebhookInstallOptions WebhookInstallOptions

	// ErrorIfCRDPathMissing makes a missing path an error.
	ErrorIfCRDPathMissing bool

	// CRDs are CustomResourceDefinitions to install, in addition to those in CRDInstallOptions and CRDDirectoryPaths. Start sets it
	// to all installed ones. It does not change the original objects.
	CRDs []*apiextensionsv1.CustomResourceDefinition

	// CRDDirectoryPaths are files and folders with CRDs to install, in addition to those in CRDInstallOptions.
	//
	// Relative paths start at the test's directory. A missing path is ignored unless
	// ErrorIfCRDPathMissing is set. Subdirectories are not read. Unknown fields and patches for
	// kustomize are ignored, and the log says so.
	CRDDirectoryPaths []string

	// DownloadBinaryAssets has no effect except for a log message. etcd and kube-apiserver are not downloaded, because the embedded
	// server does not need them. They are used only if they are configured and exist.
	DownloadBinaryAssets bool

	// DownloadBinaryAssetsVersion has no effect except for a log message. The version of Kubernetes is that of the embedded server.
	DownloadBinaryAssetsVersion string

	// DownloadBinaryAssetsIndexURL has no effect.
	DownloadBinaryAssetsIndexURL string

	// BinaryAssetsDirectory is a folder with programs. If it contains a real etcd and kube-apiserver, they are used. It can also
	// contain kubectl. The variables KUBEBUILDER_ASSETS, TEST_ASSET_KUBE_APISERVER, TEST_ASSET_ETCD and TEST_ASSET_KUBECTL have
	// priority, and so do the fields for single programs. If WHERRY_APISERVER is set, the embedded server is used in any case.
	BinaryAssetsDirectory string

	// Cluster has the embedded server run a small cluster: the scheduler, Kubernetes'
	// own controllers and a simulated node. Pods become ready, Deployments available,
	// and volume claims bound. See docs/simulated-cluster.md for how to make them misbehave.
	// Start fails if a setting names a real kube-apiserver, as kubebuilder's Makefile does with
	// KUBEBUILDER_ASSETS. An existing cluster is used as it is. controller-runtime has nothing like it.
	Cluster bool

	// WithoutControllers are controllers that the embedded server does not run: "namespace" (deletes terminating namespaces),
	// "garbagecollector" (deletes dependents of deleted owners), "serviceaccount", those of Cluster, such as "replicaset", or
	// "all". If it is nil, the variable WHERRY_WITHOUT_CONTROLLERS is used, with names separated by commas, and then
	// DefaultWithoutControllers. []string{} means none. A real kube-apiserver runs no controllers. controller-runtime has no such
	// field.
	WithoutControllers []string

	// UseExistingCluster uses an existing cluster instead of starting a server: that of Config, or of package client/config. If it
	// is nil, the variable USE_EXISTING_CLUSTER is used: only the word true, in any letter case, selects the existing cluster.
	// Start overwrites the cluster's CRDs and webhook configurations that have the names of yours.
	UseExistingCluster *bool

	// ControlPlaneStartTimeout is the time limit until the server is ready. If it is zero, the variable
	// KUBEBUILDER_CONTROLPLANE_START_TIMEOUT is used. The default is 20 s. Start waits as long for the CRDs, and at least 10 s,
	// unless CRDInstallOptions.MaxTime is set.
	ControlPlaneStartTimeout time.Duration

	// ControlPlaneStopTimeout is the time limit for stopping the server, after which it is killed. If it is zero, the variable
	// KUBEBUILDER_CONTROLPLANE_STOP_TIMEOUT is used. The default is 20 s.
	ControlPlaneStopTimeout time.Duration

	// AttachControlPlaneOutput copies the output of the server to that of this process, unless ControlPlane contains other writers.
	// The variable KUBEBUILDER_ATTACH_CONTROL_PLANE_OUTPUT=true does the same.
	AttachControlPlaneOutput bool

	started bool
}

// Start starts the server, waits until it is ready, installs CRDs and webhooks, and returns the config of a client with all
// permissions, which is also in Config. This takes about a second. If the program of the embedded server must be built first, it
// takes minutes. If Start fails, it stops the server. It can be called again after Stop.
func (e *Environment) Start() (*rest.Config, error) {
	if e.started {
		return nil, errors.New("envtest: this Environment runs already; call Stop before Start")
	}
	start := e.startControlPlane
	if e.usesExisting() {
		start = e.findCluster
	}
	if err := start(); err != nil {
		return nil, errors.Join(err, e.ControlPlane.Stop())
	}
	e.started = true
	if err := e.install(); err != nil {
		return nil, errors.Join(fmt.Errorf("envtest: %w", err), e.Stop())
	}
	return e.Config, nil
}

// usesExisting accepts only the word true, as controller-runtime does: a test must not write to a real cluster by surprise.
func (e *Environment) usesExisting() bool {
	if e.UseExistingCluster != nil {
		return *e.UseExistingCluster
	}
	switch text := os.Getenv(envExisting); strings.ToLower(text) {
	case "true":
		return true
	case "", "false":
	default:
		logger.Info("starting a server, because only the value true selects the existing cluster", envExisting, text)
	}
	return false
}

// timeout returns the field, the value of the variable, or 20 s.
func timeout(field time.Duration, name string) (time.Duration, error) {
	text := os.Getenv(name)
	if field != 0 || text == "" {
		return orDefault(field, defaultTimeout), nil
	}
	value, err := time.ParseDuration(text)
	if err != nil || value < 0 {
		return 0, fmt.Errorf("envtest: %s=%s is not a time such as 90s", name, text)
	}
	return orDefault(value, defaultTimeout), nil
}

// findCluster finds the existing cluster and checks the connection.
func (e *Environment) findCluster() error {
	if e.Config == nil {
		found, err := config.GetConfig()
		if err != nil {
			return fmt.Errorf("envtest: use the existing cluster: %w", err)
		}
		e.Config = found
	}
	if len(e.KubeConfig) == 0 {
		var err error
		if e.KubeConfig, err = kubeconfig(e.Config); err != nil {
			return err
		}
	}
	if err := awaitDefaultNamespace(e.Config); err != nil {
		return fmt.Errorf("envtest: the existing cluster at %s does not let its namespace default be read: %w; is the kubeconfig stale? Correct it, or leave out UseExistingCluster and %s to have a server started", e.Config.Host, err, envExisting)
	}
	return nil
}

// awaitDefaultNamespace waits until the namespace default can be read. Kubernetes creates it after the server has become ready.
func awaitDefaultNamespace(cfg *rest.Config) error {
	cfg = rest.CopyConfig(cfg)
	cfg.Timeout = namespaceWait
	c, err := ownClient(cfg)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), namespaceWait)
	defer cancel()
	return pollServer(ctx, probeEvery, func(ctx context.Context) error {
		return c.Get(ctx, client.ObjectKey{Name: metav1.NamespaceDefault}, &corev1.Namespace{})
	})
}

// startControlPlane starts a server.
func (e *Environment) startControlPlane() error {
	start, err := timeout(e.ControlPlaneStartTimeout, envStartTimeout)
	if err != nil {
		return err
	}
	stop, err := timeout(e.ControlPlaneStopTimeout, envStopTimeout)
	if err != nil {
		return err
	}
	attach, _ := strconv.ParseBool(os.Getenv(envAttach)) // any other value is false
	plane := &e.ControlPlane
	server, etcd := plane.GetAPIServer(), plane.etcd()
	server.without, server.cluster = e.WithoutControllers, e.Cluster
	server.StartTimeout, server.StopTimeout = start, stop
	etcd.StartTimeout, etcd.StopTimeout = start, stop
	if e.AttachControlPlaneOutput || attach {
		server.Out, server.Err = orWriter(server.Out, os.Stdout), orWriter(server.Err, os.Stderr)
		etcd.Out, etcd.Err = orWriter(etcd.Out, os.Stdout), orWriter(etcd.Err, os.Stderr)
	}
	if e.DownloadBinaryAssets {
		logger.Info("kube-apiserver and etcd are not downloaded, using the embedded API server and its version", "wanted", e.DownloadBinaryAssetsVersion)
	}
	plane.assets = e.BinaryAssetsDirectory
	if err := plane.Start(); err != nil {
		return fmt.Errorf("unable to start control plane itself: %w", err) // programs match this text
	}
	admin, err := plane.AddUser(User{Name: "admin", Groups: []string{mastersGroup}}, &rest.Config{QPS: testQPS, Burst: testBurst})
	if err != nil {
		return err
	}
	e.Config = admin.Config()
	if e.KubeConfig, err = admin.KubeConfig(); err != nil {
		return err
	}
	if server.admin != nil {
		return nil // the embedded server has its namespaces when it is ready
	}
	return awaitDefaultNamespace(e.Config)
}

func orWriter(w, otherwise io.Writer) io.Writer {
	if w == nil {
		return otherwise
	}
	return w
}

// install installs the CRDs and webhooks. The webhooks are prepared first, because CRDs may use them for conversions.
func (e *Environment) install() error {
	if err := e.WebhookInstallOptions.PrepWithoutInstalling(); err != nil {
		return err
	}
	if e.Scheme == nil {
		e.Scheme = apiutil.DefaultScheme()
	}
	o := &e.CRDInstallOptions
	if o.Scheme == nil {
		o.Scheme = e.Scheme
	}
	o.CRDs = slices.Concat(o.CRDs, e.CRDs)
	for _, path := range e.CRDDirectoryPaths {
		if !slices.Contains(o.Paths, path) {
			o.Paths = append(slices.Clip(o.Paths), path)
		}
	}
	o.ErrorIfPathMissing = o.ErrorIfPathMissing || e.ErrorIfCRDPathMissing
	o.WebhookOptions = e.WebhookInstallOptions
	// A machine that needs long to start the server also needs long for a large CRD. Starting the server has reported a bad variable.
	startTimeout, _ := timeout(e.ControlPlaneStartTimeout, envStartTimeout)
	limited := *o
	limited.MaxTime = orDefault(o.MaxTime, max(startTimeout, defaultMaxTime))
	var err error
	if e.CRDs, err = InstallCRDs(e.Config, limited); err != nil {
		return fmt.Errorf("unable to install CRDs onto control plane: %w", err) // programs match this text
	}
	o.CRDs = e.CRDs
	return e.WebhookInstallOptions.Install(e.Config)
}

// AddUser creates a user with a name and groups. RBAC determines its permissions. See ControlPlane.AddUser.
func (e *Environment) AddUser(user User, base *rest.Config) (*AuthenticatedUser, error) {
	return e.ControlPlane.AddUser(user, base)
}

// Stop stops the server and waits for it. If CRDInstallOptions.CleanUpAfterUse is set, it first deletes the CRDs and webhook
// configurations that Start has created or overwritten. It does nothing if the Environment is not running.
func (e *Environment) Stop() error {
	var errs []error
	if e.started && e.CRDInstallOptions.CleanUpAfterUse {
		errs = append(errs, UninstallCRDs(e.Config, CRDInstallOptions{CRDs: e.CRDs}), e.WebhookInstallOptions.uninstall(e.Config))
	}
	e.started = false
	errs = append(errs, e.WebhookInstallOptions.Cleanup(), e.ControlPlane.Stop())
	return errors.Join(errs...)
}

func orDefault(d, otherwise time.Duration) time.Duration {
	if d == 0 {
		return otherwise
	}
	return d
}
