// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package patterns

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/examples/patterns/api"
)

// Each case stores a Secret in some state, and reconciles a Token that rotates every 24 hours.
func TestSecretOfATokenInEachState(t *testing.T) {
	// state describes the Secret. Its zero value means that there is none, and "new" stands for a
	// generated token.
	type state struct{ Token, Previous, Owner string }
	var (
		good       = state{Token: "B", Previous: "A", Owner: "web"}
		rotated    = state{Token: "new", Previous: "B", Owner: "web"}
		first      = state{Token: "new", Previous: "new", Owner: "web"}
		unowned    = state{Token: "B", Previous: "A"}
		foreign    = state{Token: "B", Previous: "A", Owner: "other"}
		noToken    = state{Previous: "B", Owner: "web"}
		noPrevious = state{Token: "B", Owner: "web"}
		bothSame   = state{Token: "B", Previous: "B", Owner: "web"}
	)

	// These are ages of the token, according to the annotation.
	const (
		fresh = time.Hour
		due   = 24 * time.Hour
		never = 0 // there is no annotation
	)

	for name, c := range map[string]struct {
		age          time.Duration
		stored, want state
		reason       string
	}{
		"first period":      {never, state{}, first, "Reconciled"},
		"not due":           {fresh, good, good, "Reconciled"},
		"due":               {due, good, rotated, "Reconciled"},
		"no annotation":     {never, good, rotated, "Reconciled"},
		"no token":          {fresh, noToken, rotated, "Reconciled"},
		"no previous token": {fresh, noPrevious, bothSame, "Reconciled"},
		"emptied":           {fresh, state{Owner: "web"}, first, "Reconciled"},
		"restored":          {fresh, unowned, good, "Reconciled"},
		"restored and due":  {due, unowned, rotated, "Reconciled"},
		"a user's Secret":   {never, unowned, unowned, "NameTaken"},
		"another owner":     {due, foreign, foreign, "NameTaken"},
	} {
		t.Run(name, func(t *testing.T) {
			secret := &corev1.Secret{
				ObjectMeta: named("web"),
				Data: map[string][]byte{
					"token":    []byte(c.stored.Token),
					"previous": []byte(c.stored.Previous),
				},
			}
			if c.age != never {
				timestamp := noon.Add(-c.age).Format(time.RFC3339)
				metav1.SetMetaDataAnnotation(&secret.ObjectMeta, rotatedAnnotation, timestamp)
			}
			if c.stored.Owner != "" {
				owner := &api.Token{ObjectMeta: named(c.stored.Owner)}
				ref := metav1.NewControllerRef(owner, api.GroupVersion.WithKind("Token"))
				secret.OwnerReferences = []metav1.OwnerReference{*ref}
			}
			w := newWorld(t)
			if c.stored != (state{}) {
				w = newWorld(t, secret)
			}

			token := &api.Token{ObjectMeta: named("web"), Spec: api.TokenSpec{Hours: 24}}
			_, err := (&TokenReconciler{w, atNoon}).sync(t.Context(), token)

			must(t, w.Get(t.Context(), request.NamespacedName, secret))
			value := func(key string) string {
				if len(secret.Data[key]) > 1 { // the stored tokens have one letter
					return "new"
				}
				return string(secret.Data[key])
			}
			got := state{Token: value("token"), Previous: value("previous")}
			if owner := metav1.GetControllerOf(secret); owner != nil {
				got.Owner = owner.Name
			}

			_, reason, _ := keep.StateOf(err)
			wantEqual(t, "the Secret", got, c.want)
			wantEqual(t, "the reason", reason, c.reason)
		})
	}
}
