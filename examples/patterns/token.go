// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package patterns

import (
	"context"
	"crypto/rand"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/clock"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/builder"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/examples/patterns/api"
)

// +kubebuilder:rbac:groups=patterns.example.com,resources=tokens,verbs=get;list;watch
// +kubebuilder:rbac:groups=patterns.example.com,resources=tokens/status,verbs=patch
// +kubebuilder:rbac:groups=patterns.example.com,resources=tokens/finalizers,verbs=update
// +kubebuilder:rbac:groups="",resources=secrets,verbs=get;list;watch;create;update

// rotatedAnnotation records when a Secret's current token was generated.
const rotatedAnnotation = "patterns.example.com/rotated"

// TokenReconciler maintains a random token in a Secret and rotates it when it is too old. The
// Secret holds the current token under the "token" key and the one before it under "previous".
//
// If "token" is removed or emptied, the reconciler generates a new token immediately and preserves
// "previous". If a user edits a token or adds a key, the reconciler preserves the change and
// rotates at the usual time.
//
// A Secret restored from a backup still carries rotatedAnnotation, so the reconciler adopts it with
// its tokens and rotates at the usual time. Any other Secret with the Token's name is left alone,
// and the Token becomes Stalled with the reason NameTaken.
//
// The reconciler writes Data rather than StringData, because only an API server converts
// StringData, so a test with the fake client would find no token. A stale read of the Secret is
// harmless: CreateOrUpdate sends the resourceVersion that it read, and the API server rejects the
// update if the Secret has changed since.
type TokenReconciler struct {
	client.Client

	// Clock is clock.RealClock{}, except in tests.
	Clock clock.PassiveClock
}

// SetupWithManager adds the controller. TrackReads triggers a reconcile when the Secret changes.
func (r *TokenReconciler) SetupWithManager(mgr ctrl.Manager) error {
	return ctrl.NewControllerManagedBy(mgr).
		For(&api.Token{}, builder.IgnoreOwnStatus).
		TrackReads().
		Complete(r)
}

// Reconcile reads a Token, calls sync, and writes the result into the Token's status. It skips a
// terminating Token to avoid recreating the Secret.
func (r *TokenReconciler) Reconcile(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
	var token api.Token
	if err := r.Get(ctx, req.NamespacedName, &token); err != nil || token.DeletionTimestamp != nil {
		return ctrl.Result{}, client.IgnoreNotFound(err)
	}

	return keep.Status(ctx, r.Client, &token, r.sync)
}

// sync creates the Secret or rotates its token when due, and sets a timer for the next rotation.
// CreateOrUpdate reads the Secret, calls the function, and writes only if the function changed
// something.
func (r *TokenReconciler) sync(ctx context.Context, token *api.Token) (ctrl.Result, error) {
	now := r.Clock.Now()
	lifetime := time.Duration(token.Spec.Hours) * time.Hour
	secret := &corev1.Secret{Namespace: token.Namespace, Name: token.Name}

	_, err := ctrl.CreateOrUpdate(ctx, r.Client, secret, func() error {
		if secret.ResourceVersion != "" && !belongsTo(secret, token) {
			return keep.Stalled("NameTaken", "Secret %s belongs to somebody else", secret.Name)
		}

		if now.Sub(lastRotation(secret)) >= lifetime || len(secret.Data["token"]) == 0 {
			rotate(secret, now)
		}
		if len(secret.Data["previous"]) == 0 {
			// Never leave this empty, or a server that accepts both tokens would accept "".
			secret.Data["previous"] = secret.Data["token"]
		}

		return ctrl.SetControllerReference(token, secret, r.Scheme())
	})
	if err != nil {
		return ctrl.Result{}, err
	}

	rotated := lastRotation(secret)
	token.Status.LastRotation = metav1.NewTime(rotated) // only for display
	return ctrl.Result{RequeueAfter: rotated.Add(lifetime).Sub(now)}, nil
}

// belongsTo reports whether the Secret is the Token's. That includes a restored Secret, which has
// the annotation but no owner reference.
func belongsTo(secret *corev1.Secret, token *api.Token) bool {
	isRestored := metav1.GetControllerOf(secret) == nil &&
		metav1.HasAnnotation(secret.ObjectMeta, rotatedAnnotation)
	return isRestored || metav1.IsControlledBy(secret, token)
}

// rotate updates the token and its timestamp together, so that one write stores both or neither.
func rotate(secret *corev1.Secret, now time.Time) {
	if secret.Data == nil {
		secret.Data = map[string][]byte{}
	}

	if current := secret.Data["token"]; len(current) > 0 {
		secret.Data["previous"] = current
	}
	secret.Data["token"] = []byte(rand.Text())

	timestamp := now.UTC().Format(time.RFC3339)
	metav1.SetMetaDataAnnotation(&secret.ObjectMeta, rotatedAnnotation, timestamp)
}

// lastRotation returns the time in the Secret's annotation. If the annotation is missing or
// invalid, it returns the zero time, which makes a rotation due.
func lastRotation(secret *corev1.Secret) time.Time {
	rotated, _ := time.Parse(time.RFC3339, secret.Annotations[rotatedAnnotation])
	return rotated
}
