// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package certs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/go-logr/logr"
	"golang.org/x/time/rate"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/klog/v2"

	"github.com/wherry-dev/wherry/client"
)

const (
	// startLimit is how long a replica tries to get its first certificate.
	startLimit = 2 * time.Minute
	// syncLimit is how long a sync may take up to its writes to the targets. Those have the same time again.
	syncLimit = 30 * time.Second
	// syncBurst is how many syncs can follow each other without a pause.
	syncBurst = 10
	// bodyLogLevel is the level from which client-go logs the bodies of requests and responses.
	bodyLogLevel = 8
)

// keeper keeps the Secret, the named objects and the served certificate in step. Each replica has one. They need no leader,
// because every write names the version that it replaces.
type keeper struct {
	options Options
	client  client.WithWatch
	clock   *serverClock
	log     logr.Logger
	targets []*target
	served  atomic.Pointer[certificate]

	called    []string  // the names under which the targets call this server; all of the options if there are none
	version   string    // of the Secret, as last read
	published time.Time // since when all targets have had the CAs of that version
	reported  map[string]bool
}

// prepare returns when the API server can call this replica. What has failed besides, such as a renewal, is left to run.
func (k *keeper) prepare(ctx context.Context) error {
	for begun := time.Now(); ; {
		callable, err := k.sync(ctx)
		if errors.Is(err, errForeignSecret) {
			return err
		}
		k.reportFailure(ctx, err)
		if callable {
			return nil
		}
		if time.Since(begun) > startLimit || !sleep(ctx, k.options.retryInterval()) {
			return cmp.Or(err, errors.New("the named objects do not keep the CA that is written to them"))
		}
	}
}

// run follows the Secret and the targets, and renews the certificate, until ctx ends.
func (k *keeper) run(ctx context.Context) {
	changed := make(chan struct{}, 1)
	var watches sync.WaitGroup
	defer watches.Wait()
	for _, t := range k.targets {
		watches.Go(func() { k.follow(ctx, t, changed) })
	}

	// Another program may answer each write of the CA with a write of its own.
	limit := rate.NewLimiter(rate.Every(k.options.retryInterval()), syncBurst)
	for pause, retry := k.options.interval(), k.options.retryInterval(); ; {
		select {
		case <-ctx.Done():
		case <-changed:
		case <-time.After(pause):
		}
		if !sleep(ctx, limit.Reserve().Delay()) {
			return
		}

		if _, err := k.sync(ctx); err != nil {
			k.reportFailure(ctx, err)
			pause, retry = retry, min(2*retry, k.options.interval())
		} else {
			pause, retry = k.options.interval(), k.options.retryInterval()
		}
	}
}

// reportFailure logs the error of a sync, unless another replica was merely quicker.
func (k *keeper) reportFailure(ctx context.Context, err error) {
	if err != nil && ctx.Err() == nil && !apierrors.IsConflict(err) && !apierrors.IsAlreadyExists(err) {
		k.log.Error(err, "The webhook certificate cannot be kept up to date, will keep trying")
	}
}

// sync reads the targets before the Secret, so a slow replica cannot replace newer CAs by older ones. A target that fails holds
// up a renewal, but not the other targets. callable says that all targets are known to trust the served certificate.
func (k *keeper) sync(ctx context.Context) (callable bool, err error) {
	limited, cancel := context.WithTimeout(ctx, syncLimit)
	defer cancel()
	unread := k.readTargets(limited)
	s, err := k.syncSecret(limited)
	if err != nil {
		err = fmt.Errorf("get, create or update the Secret %s/%s: %w", k.options.Namespace, k.options.Secret, err)
	}
	c := s.certificateFor(k.called)
	if c == nil {
		k.published = time.Time{} // the targets may lose CAs of the Secret unnoticed
		return false, errors.Join(unread, err, k.addServedCA(ctx))
	}
	failed := errors.Join(unread, k.publish(ctx, k.targets, func(*target) []byte { return s.cas() }))
	if failed == nil && k.published.IsZero() {
		k.published = time.Now()
	}
	k.serve(c)
	owned := k.disownCAs(ctx)
	return unread == nil && k.works(k.served.Load()), errors.Join(failed, err, owned)
}

// addServedCA keeps this replica callable while the Secret has no certificate for it. The targets keep their other CAs,
// because only the Secret says which ones other replicas need.
func (k *keeper) addServedCA(ctx context.Context) error {
	served, now := k.served.Load(), k.clock.now()
	if !served.validAt(now) {
		return nil
	}
	lacking := slices.DeleteFunc(slices.Clone(k.targets), func(t *target) bool { return !t.distrusts(served, now) })
	return k.publish(ctx, lacking, func(t *target) []byte { return bundle(append(t.trusted(now), served.ca)...) })
}

// publish has a time limit of its own, so that it still writes after a request for the Secret has hung.
func (k *keeper) publish(ctx context.Context, targets []*target, casFor func(*target) []byte) (failed error) {
	ctx, cancel := context.WithTimeout(ctx, syncLimit)
	defer cancel()
	for _, t := range targets {
		differed, err := t.publish(ctx, k.client, casFor(t))
		if err != nil {
			failed = errors.Join(failed, fmt.Errorf("patch %s: %w", t, err))
		} else if differed {
			k.log.Info("Wrote the webhook CA", "object", t.String())
		}
		if differed {
			k.published = time.Time{}
		}
	}
	return failed
}

// works reports whether calls succeed with c, as far as the targets could be read.
func (k *keeper) works(c *certificate) bool {
	now := k.clock.now()
	distrusts := func(t *target) bool { return t.distrusts(c, now) }
	return c.validAt(now) && c.covers(k.called) && !slices.ContainsFunc(k.targets, distrusts)
}

// serve changes to c, unless that would replace a certificate that works by one that does not.
func (k *keeper) serve(c *certificate) {
	before := k.served.Load()
	if k.works(before) && !k.works(c) {
		return
	}
	k.served.Store(c)
	if before == nil || !before.Leaf.Equal(c.Leaf) {
		k.log.Info("Using a webhook certificate", "hosts", c.hosts(), "expires", c.Leaf.NotAfter, "serverClockAhead", k.clock.offset())
	}
}

func (k *keeper) readTargets(ctx context.Context) (failed error) {
	var called []string
	for _, t := range k.targets {
		err := t.read(ctx, k.client)
		called = append(called, t.hosts()...)
		switch ours, others := t.clientConfigs(t.object); {
		case apierrors.IsNotFound(err):
			k.reportOnce("An object that should get the webhook CA does not exist yet", t)
		case err != nil:
			failed, k.published = errors.Join(failed, fmt.Errorf("get %s: %w", t, err)), time.Time{}
		case len(ours) == 0 && others > 0:
			k.reportOnce("An object gets no webhook CA, because it calls none of these hosts; check Service and Namespace in certs.Options", t)
		}
	}
	if len(called) == 0 {
		called = k.options.hosts()
	}
	if failed == nil {
		k.called = called
	}
	return failed
}

func (k *keeper) reportOnce(message string, t *target) {
	if key := message + t.String(); !k.reported[key] {
		k.reported[key] = true
		k.log.Info(message, "object", t.String(), "hosts", k.options.hosts())
	}
}

// syncSecret advances the Secret, and returns what it holds. If it cannot be written, that is what it held before, together
// with the error.
func (k *keeper) syncSecret(ctx context.Context) (state, error) {
	if klog.FromContext(ctx).V(bodyLogLevel).Enabled() {
		ctx = logr.NewContext(ctx, logr.Discard()) // the bodies have the private key
	}

	secret := &corev1.Secret{}
	err := k.client.Get(ctx, client.ObjectKey{Namespace: k.options.Namespace, Name: k.options.Secret}, secret)
	if apierrors.IsNotFound(err) {
		secret = &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: k.options.Namespace, Name: k.options.Secret}, Type: corev1.SecretTypeTLS}
	} else if err != nil {
		return state{}, err
	}

	now := k.clock.now()
	stored, err := stateOf(secret, now)
	if err != nil {
		return state{}, err
	}

	s := stored
	if s.current == nil { // other replicas may serve a certificate that the Secret does not know, such as cert-manager's
		for _, t := range k.targets {
			s.trusted = append(s.trusted, t.trusted(now)...)
		}
	}
	if err := s.advance(&k.options, now, k.publishedFor(secret), k.served.Load()); err != nil {
		return stored, err
	}

	// Both writes fail if another replica was faster, so its certificate is never overwritten.
	before := secret.DeepCopy()
	if s.writeTo(secret); secret.ResourceVersion == "" {
		err = k.client.Create(ctx, secret)
	} else if !reflect.DeepEqual(before, secret) {
		err = k.client.Update(ctx, secret)
	}
	if err != nil {
		return stored, err
	}
	return s, nil
}

// publishedFor returns for how long all targets have had the CAs of a Secret. It uses this replica's clock alone.
func (k *keeper) publishedFor(secret *corev1.Secret) time.Duration {
	if secret.ResourceVersion != k.version || k.published.IsZero() {
		k.version, k.published = secret.ResourceVersion, time.Time{}
		return 0
	}
	return time.Since(k.published)
}
