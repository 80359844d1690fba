// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package patterns

import (
	"errors"
	"strconv"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/examples/patterns/api"
)

func remoteApp() *api.RemoteApp {
	return &api.RemoteApp{ObjectMeta: named("web"), Spec: api.RemoteAppSpec{KubeconfigSecret: "spoke", Image: "web:1"}}
}

func kubeconfig() *corev1.Secret { return &corev1.Secret{ObjectMeta: named("spoke")} }

func anchor() *corev1.ConfigMap {
	return labelled(&corev1.ConfigMap{ObjectMeta: named("web-anchor")}, anchorLabel, "web")
}

// hubOf returns a reconciler that already has a client for the Secret of kubeconfig.
func hubOf(hub, spoke *world) *RemoteAppReconciler {
	r := &RemoteAppReconciler{Client: hub, Poll: time.Minute, Timeout: time.Second, spokes: newSpokeClients(hub.Scheme())}
	r.spokes.bySecret.Add(client.ObjectKeyFromObject(kubeconfig()), spokeClient{client: spoke})
	return r
}

func TestRemoteAppWaitsForItsOwnPods(t *testing.T) {
	app, deployment := remoteApp(), &appsv1.Deployment{}
	hub, spoke := newWorld(t, app, kubeconfig()), newWorld(t)
	result, err := hubOf(hub, spoke).Reconcile(t.Context(), request)
	must(t, errors.Join(err, hub.Get(t.Context(), request.NamespacedName, app), spoke.Get(t.Context(), request.NamespacedName, deployment)))
	wantEqual(t, "the timer", result.RequeueAfter, time.Minute)
	wantEqual(t, "the reason", reasonIn(app.Status.Conditions), "ChildNotReady")
	wantEqual(t, "the selector", deployment.Spec.Selector.MatchLabels, map[string]string{"patterns.example.com/remote-app": "web"})
}

func TestAnchorIsDeletedOnceAndByItsUID(t *testing.T) {
	spoke := newWorld(t, beingDeleted(anchor()))
	_, reason, _ := keep.StateOf(hubOf(newWorld(t), spoke).deleteAnchor(t.Context(), kubeconfig(), remoteApp()))
	wantEqual(t, "the reason", reason, "Deleting")
	wantEqual(t, "the writes", spoke.writes, nil)

	spoke = newWorld(t, anchor())
	spoke.replaceBefore(t, "delete ConfigMap", anchor())
	err := hubOf(newWorld(t), spoke).deleteAnchor(t.Context(), kubeconfig(), remoteApp())
	wantEqual(t, "the error", apierrors.ReasonForError(err), metav1.StatusReasonConflict)
}

func TestDeletionStallsWithAnUnusableKubeconfig(t *testing.T) {
	w, secret := newWorld(t), kubeconfig()
	secret.Data = map[string][]byte{"kubeconfig": []byte("current-context: missing")}
	_, reason, _ := keep.StateOf(hubOf(w, w).deleteAnchor(t.Context(), secret, remoteApp()))
	wantEqual(t, "the reason", reason, "InvalidKubeconfig")
}

// A client for one tenant's Secret must not serve that of another, which has the same name.
func TestClientBelongsToOneSecret(t *testing.T) {
	w := newWorld(t)
	_, err := hubOf(w, w).spokes.clientFor(elsewhere(kubeconfig()))
	wantEqual(t, "an empty Secret is refused", err != nil, true)
}

func TestEachUserOfAKubeconfigIsChecked(t *testing.T) {
	config := clientcmdapi.NewConfig()
	for i := range 50 {
		config.AuthInfos[strconv.Itoa(i)] = &clientcmdapi.AuthInfo{Token: "token"}
	}
	must(t, checkSelfContained(config))
	config.AuthInfos["25"].Exec = &clientcmdapi.ExecConfig{}
	wantEqual(t, "exec is refused", checkSelfContained(config) != nil, true)
}
