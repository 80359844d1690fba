// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package patterns

import (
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

// remoteApp returns the RemoteApp "web", which uses the Secret that kubeconfig returns.
func remoteApp() *api.RemoteApp {
	return &api.RemoteApp{
		ObjectMeta: named("web"),
		Spec:       api.RemoteAppSpec{KubeconfigSecret: "spoke", Image: "web:1"},
	}
}

// kubeconfig returns the Secret for the spoke. It can be empty, because hubOf supplies the client.
func kubeconfig() *corev1.Secret { return &corev1.Secret{ObjectMeta: named("spoke")} }

// anchor returns the ConfigMap that owns the children of "web" in the spoke.
func anchor() *corev1.ConfigMap {
	return labelled(&corev1.ConfigMap{ObjectMeta: named("web-anchor")}, anchorLabel, "web")
}

// hubOf returns a reconciler that runs in hub, and already has spoke as its client for the Secret
// that kubeconfig returns.
func hubOf(hub, spoke *world) *RemoteAppReconciler {
	r := &RemoteAppReconciler{
		Client:  hub,
		Poll:    time.Minute,
		Timeout: time.Second,
		HubID:   keep.ClusterID{Override: "hub"},
		spokes:  newSpokeClients(hub.Scheme()),
	}
	r.spokes.bySecret.Add(client.ObjectKeyFromObject(kubeconfig()), spokeClient{client: spoke})
	return r
}

// The first reconcile creates the Deployment in the spoke, and polls because it is not ready yet.
func TestRemoteAppWaitsForItsOwnPods(t *testing.T) {
	app, deployment := remoteApp(), &appsv1.Deployment{}
	hub := newWorld(t, app, kubeconfig())
	spoke := newWorld(t)

	result, err := hubOf(hub, spoke).Reconcile(t.Context(), request)

	must(t, err)
	must(t, hub.Get(t.Context(), request.NamespacedName, app))
	must(t, spoke.Get(t.Context(), request.NamespacedName, deployment))
	wantEqual(t, "the timer", result.RequeueAfter, time.Minute)
	wantEqual(t, "the reason", reasonIn(app.Status.Conditions), "ChildNotReady")
	wantEqual(t, "the selector", deployment.Spec.Selector.MatchLabels,
		map[string]string{"patterns.example.com/remote-app": "web"})
}

func TestAnchorIsDeletedOnceAndByItsUID(t *testing.T) {
	// An anchor that is already being deleted gets no second request.
	spoke := newWorld(t, beingDeleted(anchor()))
	err := hubOf(newWorld(t), spoke).deleteAnchor(t.Context(), kubeconfig(), remoteApp())
	_, reason, _ := keep.StateOf(err)
	wantEqual(t, "the reason", reason, "Deleting")
	wantEqual(t, "the writes", spoke.writes, nil)

	// A ConfigMap that replaces the anchor between the read and the deletion must stay.
	spoke = newWorld(t, anchor())
	spoke.replaceBefore(t, "delete ConfigMap", anchor())
	err = hubOf(newWorld(t), spoke).deleteAnchor(t.Context(), kubeconfig(), remoteApp())
	wantEqual(t, "the error", apierrors.ReasonForError(err), metav1.StatusReasonConflict)
}

// Without a working kubeconfig, the cleanup must fail, or the children would be left behind.
func TestDeletionStallsWithAnUnusableKubeconfig(t *testing.T) {
	w, secret := newWorld(t), kubeconfig()
	secret.Data = map[string][]byte{"kubeconfig": []byte("current-context: missing")}

	err := hubOf(w, w).deleteAnchor(t.Context(), secret, remoteApp())

	_, reason, _ := keep.StateOf(err)
	wantEqual(t, "the reason", reason, "InvalidKubeconfig")
}

// The client for one tenant's Secret must not be used for a Secret of the same name in another
// namespace. That Secret is empty here, so building its own client fails.
func TestClientBelongsToOneSecret(t *testing.T) {
	w := newWorld(t)
	_, err := hubOf(w, w).spokes.clientFor(elsewhere(kubeconfig()))
	wantEqual(t, "an empty Secret is refused", err != nil, true)
}

// The users are in a map, whose order is random. With 50 of them, a check that stopped at the first
// would almost always miss the one that runs a command.
func TestEachUserOfAKubeconfigIsChecked(t *testing.T) {
	config := clientcmdapi.NewConfig()
	for i := range 50 {
		config.AuthInfos[strconv.Itoa(i)] = &clientcmdapi.AuthInfo{Token: "token"}
	}
	must(t, checkSelfContained(config))

	config.AuthInfos["25"].Exec = &clientcmdapi.ExecConfig{}
	wantEqual(t, "exec is refused", checkSelfContained(config) != nil, true)
}
