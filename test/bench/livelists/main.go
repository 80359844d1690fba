// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Command livelists measures the cost of live lists: the lists that keep.Children sends to the API
// server for a kind that is not cached. It prints how long an operator takes to reconcile 100
// owners with one Secret child each, on an unmodified kube-apiserver. See "Live lists" in
// test/bench/README.md. Run it in test/bench:
//
//	go run ./livelists KUBE-APISERVER ETCD
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"os/exec"
	"strings"
	"time"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/version"
	"k8s.io/client-go/rest"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/test/bench/internal/workload"
	"github.com/wherry-dev/wherry/test/envtest"
)

const owners = 100

var operators = []operator{
	{name: "`children.Apply` with `Owns` and one worker", workers: 1, sync: withKeep, ownsSecrets: true},
	{name: "`children.Apply` with `Owns` and eight workers", workers: 8, sync: withKeep, ownsSecrets: true},
	{name: "a new project, with its eight workers", workers: 8, sync: withKeep},
	{name: "a new project, with cached Secrets", workers: 8, sync: withKeep, cachesSecrets: true},
	{name: "`CreateOrUpdate` by hand, with one worker", workers: 1, sync: byHand},
	{name: "`CreateOrUpdate` by hand, with eight workers", workers: 8, sync: byHand},
}

func main() {
	if len(os.Args) != 3 {
		log.Fatal("pass the paths of two binaries: kube-apiserver and etcd")
	}
	ctrl.SetLogger(logr.Discard())
	err := run(os.Args[1], os.Args[2])
	if err != nil {
		log.Fatal(err)
	}
}

func run(apiServer, etcd string) (err error) {
	ctx, cancel := context.WithTimeout(ctrl.SetupSignalHandler(), 10*time.Minute)
	defer cancel()
	err = errors.Join(checkVersion(ctx, apiServer, "1.34"), checkVersion(ctx, etcd, "3.6"))
	if err != nil {
		return err
	}

	// envtest would use the embedded server if this variable were set, or if a binary were named
	// without its path.
	_, statErr := os.Stat(apiServer)
	err = errors.Join(statErr, os.Unsetenv("WHERRY_APISERVER"))
	if err != nil {
		return err
	}

	env := stockEnvironment(apiServer, etcd)
	config, err := env.Start()
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, env.Stop()) }()
	config.QPS = -1 // no rate limit

	fmt.Printf("\n| %d owners with a Secret child | creation | restart |\n|---|--:|--:|\n", owners)
	for i, o := range operators {
		err := printRow(ctx, config, fmt.Sprint("row-", i), o.name, o.measure)
		if err != nil {
			return fmt.Errorf("%s: %w", o.name, err)
		}
	}
	return printRow(ctx, config, "runtime", "controller-runtime, with eight workers and cached Secrets", measureRuntime)
}

// stockEnvironment returns an environment that runs the two binaries.
func stockEnvironment(apiServer, etcd string) *envtest.Environment {
	env := &envtest.Environment{
		CRDDirectoryPaths:     []string{"internal/workload/crd.yaml"},
		ErrorIfCRDPathMissing: true,
		UseExistingCluster:    new(false),
		ControlPlane: envtest.ControlPlane{
			APIServer: &envtest.APIServer{Path: apiServer},
			Etcd:      &envtest.Etcd{Path: etcd},
		},
	}
	// Everything stays on loopback, as in make test-stock.
	env.ControlPlane.APIServer.Configure().
		Set("advertise-address", "127.0.0.1").
		Set("endpoint-reconciler-type", "none").
		Set("service-cluster-ip-range", "127.1.0.0/24")
	return env
}

// checkVersion prints the version of a binary, and rejects one that is older than minimum. On old
// versions, a list may not have to wait at all, and that wait is what we want to measure.
func checkVersion(ctx context.Context, binary, minimum string) error {
	out, err := exec.CommandContext(ctx, binary, "--version").Output()
	if err != nil {
		return fmt.Errorf("%s --version: %w", binary, err)
	}

	line, _, _ := strings.Cut(string(out), "\n")
	lastWord := line[strings.LastIndex(line, " ")+1:]
	found, err := version.ParseGeneric(lastWord)
	if err != nil || found.LessThan(version.MustParseGeneric(minimum)) {
		return fmt.Errorf("%s is %q: use version %s or later", binary, line, minimum)
	}
	fmt.Println(line)
	return nil
}

// A measurement runs an operator in a namespace, and returns how long it took to reconcile all owners.
type measurement func(ctx context.Context, config *rest.Config, namespace string) (time.Duration, error)

// printRow creates the owners, and times the operator's first start and a restart.
func printRow(ctx context.Context, config *rest.Config, namespace, name string, measure measurement) error {
	c, err := client.New(config, client.Options{Scheme: workload.Scheme()})
	if err != nil {
		return err
	}
	if err := createOwners(ctx, c, namespace); err != nil {
		return err
	}

	measureStart := func() (time.Duration, error) {
		took, err := measure(ctx, config, namespace)
		if err != nil {
			return 0, err
		}
		return took, checkSecrets(ctx, c, namespace)
	}
	creation, err := measureStart()
	if err != nil {
		return err
	}
	restart, err := measureStart()
	if err != nil {
		return err
	}

	fmt.Printf("| %s | %.2f s | %.2f s |\n", name, creation.Seconds(), restart.Seconds())
	return nil
}

// createOwners creates the namespace and its Apps.
func createOwners(ctx context.Context, c client.Client, namespace string) error {
	err := c.Create(ctx, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: namespace}})
	if err != nil {
		return err
	}
	for i := range owners {
		metadata := metav1.ObjectMeta{Namespace: namespace, Name: fmt.Sprint("app-", i)}
		if err := c.Create(ctx, &workload.App{ObjectMeta: metadata}); err != nil {
			return err
		}
	}
	return nil
}

// checkSecrets fails unless the operator has created a Secret for each owner.
func checkSecrets(ctx context.Context, c client.Client, namespace string) error {
	var secrets corev1.SecretList
	if err := c.List(ctx, &secrets, client.InNamespace(namespace)); err != nil {
		return err
	}
	if len(secrets.Items) != owners {
		return fmt.Errorf("found %d of %d Secrets", len(secrets.Items), owners)
	}
	return nil
}
