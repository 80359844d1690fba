// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package certs

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"sync/atomic"
	"time"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client"
)

const (
	// startLimit is how long a replica tries to get its first certificate, and syncLimit how long one attempt may take.
	startLimit = 2 * time.Minute
	syncLimit  = 30 * time.Second
)

// keeper keeps the Secret, the named objects and the served certificate in step. Each replica has one. They need no leader,
// because every write names the version that it replaces.
type keeper struct {
	options Options
	client  client.Client
	log     logr.Logger
	targets []*target
	served  atomic.Pointer[certificate]

	version   string    // of the Secret, as last read
	published time.Time // since when all targets have had the CAs of that version
	reported  map[string]bool
}

// prepare returns when there is a certificate that the named objects trust.
func (k *keeper) prepare(ctx context.Context) error {
	for begun := time.Now(); ; {
		err := k.sync(ctx)
		if err == nil || errors.Is(err, errForeignSecret) || time.Since(begun) > startLimit || !k.pause(ctx, err, k.options.interval()/10) {
			return err
		}
	}
}

// run follows the Secret and renews the certificate until ctx ends.
func (k *keeper) run(ctx context.Context) {
	for err := error(nil); k.pause(ctx, err, k.options.interval()); {
		err = k.sync(ctx)
	}
}

// pause logs the error of an attempt, unless another replica was merely quicker, and reports whether there is to be another.
func (k *keeper) pause(ctx context.Context, err error, d time.Duration) bool {
	if err != nil && ctx.Err() == nil && !apierrors.IsConflict(err) && !apierrors.IsAlreadyExists(err) {
		k.log.Error(err, "The webhook certificate cannot be kept up to date, will keep trying")
	}
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}

// sync reads the targets before the Secret, so a slow replica cannot replace newer CAs by older ones. A target that fails holds
// up a renewal, but not the other targets.
func (k *keeper) sync(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, syncLimit)
	defer cancel()
	failed := k.readTargets(ctx)
	current, cas, err := k.syncSecret(ctx)
	if err != nil {
		return errors.Join(failed, fmt.Errorf("get, create or update the Secret %s/%s: %w", k.options.Namespace, k.options.Secret, err))
	}
	for _, t := range k.targets {
		differed, err := t.publish(ctx, k.client, cas)
		if err != nil {
			failed = errors.Join(failed, fmt.Errorf("patch %s: %w", t, err))
		} else if differed {
			k.log.Info("Wrote the webhook CA", "object", t.String())
		}
		if differed {
			k.published = time.Time{}
		}
	}
	if failed == nil && k.published.IsZero() {
		k.published = time.Now()
	}
	if before := k.served.Swap(current); before == nil || !before.Leaf.Equal(current.Leaf) {
		k.log.Info("Using a webhook certificate", "hosts", current.hosts(), "expires", current.Leaf.NotAfter)
	}
	return failed
}

func (k *keeper) readTargets(ctx context.Context) (failed error) {
	for _, t := range k.targets {
		err := t.read(ctx, k.client)
		switch ours, others := t.clientConfigs(t.object); {
		case apierrors.IsNotFound(err):
			k.reportOnce("An object that should get the webhook CA does not exist yet", t)
		case err != nil:
			failed, k.published = errors.Join(failed, fmt.Errorf("get %s: %w", t, err)), time.Time{}
		case len(ours) == 0 && others > 0:
			k.reportOnce("An object gets no webhook CA, because it calls none of these hosts; check Service and Namespace in certs.Options", t)
		}
	}
	return failed
}

func (k *keeper) reportOnce(message string, t *target) {
	if key := message + t.String(); !k.reported[key] {
		k.reported[key] = true
		k.log.Info(message, "object", t.String(), "hosts", k.options.hosts())
	}
}

// syncSecret advances the Secret, and returns the certificate to serve and the CAs to publish.
func (k *keeper) syncSecret(ctx context.Context) (current *certificate, cas []byte, err error) {
	secret := &corev1.Secret{}
	err = k.client.Get(ctx, client.ObjectKey{Namespace: k.options.Namespace, Name: k.options.Secret}, secret)
	if apierrors.IsNotFound(err) {
		secret = &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: k.options.Namespace, Name: k.options.Secret}, Type: corev1.SecretTypeTLS}
	} else if err != nil {
		return nil, nil, err
	}
	s, err := stateOf(secret)
	if err != nil {
		return nil, nil, err
	}
	if s.current == nil { // other replicas may serve a certificate that the Secret does not know, such as cert-manager's
		for _, t := range k.targets {
			s.trusted = append(s.trusted, t.trusted()...)
		}
	}
	if err := s.advance(&k.options, k.publishedFor(secret), k.served.Load()); err != nil {
		return nil, nil, err
	}
	before := secret.DeepCopy()
	if s.writeTo(secret); secret.ResourceVersion == "" {
		err = k.client.Create(ctx, secret)
	} else if !reflect.DeepEqual(before, secret) {
		err = k.client.Update(ctx, secret)
	}
	return s.current, secret.Data[trustedKey], err
}

// publishedFor returns for how long all targets have had the CAs of a Secret. It uses this replica's clock alone.
func (k *keeper) publishedFor(secret *corev1.Secret) time.Duration {
	if secret.ResourceVersion != k.version || k.published.IsZero() {
		k.version, k.published = secret.ResourceVersion, time.Time{}
		return 0
	}
	return time.Since(k.published)
}
