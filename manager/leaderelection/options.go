// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package leaderelection

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"
	"time"
	"uuid"

	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/cluster/recorder"
)

// leasesResource is the only supported resource for the lock.
const leasesResource = "leases"

// namespaceFile contains the namespace of the pod. Tests change it.
var namespaceFile = "/var/run/secrets/kubernetes.io/serviceaccount/namespace"

// Options describe the lock.
type Options struct {
	// LeaderElection enables leader election. Without it, NewResourceLock
	// returns nil.
	LeaderElection bool

	// LeaderElectionResourceLock is the resource of the lock. Only "leases" is
	// supported, which is the default.
	LeaderElectionResourceLock string

	// LeaderElectionNamespace is the namespace of the lock. Default: the
	// namespace of the pod.
	LeaderElectionNamespace string

	// LeaderElectionID is the name of the lock. Required.
	LeaderElectionID string

	// RenewDeadline is the RenewDeadline of the election. A request for the
	// lock can take half of it, but at least one second. Default: 10 s.
	RenewDeadline time.Duration

	// LeaderLabels are added to the labels of the lease.
	LeaderLabels map[string]string
}

// NewResourceLock returns the lock described by options, or nil without an
// error if options.LeaderElection is false. It sends no request. If
// recorderProvider is nil, no events are recorded.
func NewResourceLock(config *rest.Config, recorderProvider recorder.Provider, options Options) (Lock, error) {
	if !options.LeaderElection {
		return nil, nil
	}
	switch options.LeaderElectionResourceLock {
	case "", leasesResource:
	default:
		return nil, fmt.Errorf("leader election: unknown resource lock %q, only %q is supported", options.LeaderElectionResourceLock, leasesResource)
	}
	if options.LeaderElectionID == "" {
		return nil, errors.New("leader election: LeaderElectionID must be configured")
	}
	namespace := options.LeaderElectionNamespace
	if namespace == "" {
		var err error
		if namespace, err = podNamespace(); err != nil {
			return nil, err
		}
	}
	host, err := os.Hostname()
	if err != nil {
		return nil, fmt.Errorf("leader election: %w", err)
	}
	timeout := max(time.Second, cmp.Or(options.RenewDeadline, 10*time.Second)/2)
	client, err := newLeaseClient(rest.AddUserAgent(rest.CopyConfig(config), "leader-election"), timeout)
	if err != nil {
		return nil, fmt.Errorf("leader election: create a client: %w", err)
	}
	lock := &leaseLock{
		client: client, namespace: namespace, name: options.LeaderElectionID,
		identity: host + "_" + uuid.New().String(),
		labels:   options.LeaderLabels,
	}
	if recorderProvider != nil {
		lock.recorder = recorderProvider.GetEventRecorderFor(lock.identity)
	}
	return lock, nil
}

func podNamespace() (string, error) {
	b, err := os.ReadFile(namespaceFile)
	if errors.Is(err, fs.ErrNotExist) {
		return "", fmt.Errorf("unable to find leader election namespace: not running in-cluster, please specify LeaderElectionNamespace (without %s, the options must set LeaderElectionNamespace)", namespaceFile)
	}
	if err != nil {
		return "", fmt.Errorf("leader election: find the namespace: %w", err)
	}
	namespace := strings.TrimSpace(string(b))
	if namespace == "" {
		return "", fmt.Errorf("leader election: set LeaderElectionNamespace, because %s is empty", namespaceFile)
	}
	return namespace, nil
}
