// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package controllers

import (
	"errors"
	"time"

	"k8s.io/client-go/util/flowcontrol"
	"k8s.io/kubernetes/pkg/controller/cronjob"
	"k8s.io/kubernetes/pkg/controller/daemon"
	"k8s.io/kubernetes/pkg/controller/deployment"
	"k8s.io/kubernetes/pkg/controller/job"
	"k8s.io/kubernetes/pkg/controller/replicaset"
	"k8s.io/kubernetes/pkg/controller/serviceaccount"
	"k8s.io/kubernetes/pkg/controller/statefulset"
	"k8s.io/kubernetes/pkg/controller/ttlafterfinished"
)

const (
	// jobDelay is how long the job controller collects changes of pods. Its own value is a second.
	jobDelay = 10 * time.Millisecond
	// The delays before a daemon's failed pod is replaced are Kubernetes' own.
	daemonDelayFirst = time.Second
	daemonDelayMost  = 15 * time.Minute
)

// The value is the whole process's, and read by controllers that run.
func init() { job.SyncJobBatchPeriod = jobDelay }

func startServiceAccounts(s *Set) error {
	return s.run(serviceaccount.NewServiceAccountsController(s.ctx, s.shared.Core().V1().ServiceAccounts(),
		s.shared.Core().V1().Namespaces(), s.client, serviceaccount.DefaultServiceAccountsControllerOptions()))
}

func startReplicaSets(s *Set) error {
	// The two informers left out belong to a feature that is off.
	return s.run(replicaset.NewReplicaSetController(s.ctx, s.shared.Apps().V1().ReplicaSets(), s.shared.Core().V1().Pods(),
		nil, nil, s.client, replicaset.BurstReplicas))
}

func startDeployments(s *Set) error {
	// The informer left out belongs to a feature that is off.
	return s.run(deployment.NewDeploymentController(s.ctx, s.shared.Apps().V1().Deployments(),
		s.shared.Apps().V1().ReplicaSets(), s.shared.Core().V1().Pods(), nil, s.client))
}

func startJobs(s *Set) error {
	jobs := s.shared.Batch().V1().Jobs()
	return errors.Join(
		// The two informers left out belong to a feature that is off.
		s.run(job.NewController(s.ctx, s.client, s.shared.Core().V1().Pods(), jobs, nil, nil)),
		s.run(ttlafterfinished.New(s.ctx, jobs, s.client), nil),
	)
}

func startCronJobs(s *Set) error {
	return s.run(cronjob.NewControllerV2(s.ctx, s.shared.Batch().V1().Jobs(), s.shared.Batch().V1().CronJobs(), s.client))
}

func startStatefulSets(s *Set) error {
	return s.run(statefulset.NewStatefulSetController(s.ctx, s.shared.Core().V1().Pods(), s.shared.Apps().V1().StatefulSets(),
		s.shared.Core().V1().PersistentVolumeClaims(), s.shared.Apps().V1().ControllerRevisions(), s.client), nil)
}

func startDaemonSets(s *Set) error {
	return s.run(daemon.NewDaemonSetsController(s.ctx, s.shared.Apps().V1().DaemonSets(), s.shared.Apps().V1().ControllerRevisions(),
		s.shared.Core().V1().Pods(), s.shared.Core().V1().Nodes(), s.client, flowcontrol.NewBackOff(daemonDelayFirst, daemonDelayMost)))
}
