// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"net/http"
	"os"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"

	ctrl "github.com/wherry-dev/wherry"
	database "github.com/wherry-dev/wherry/examples/database/reconciler"
	"github.com/wherry-dev/wherry/examples/hosted/api"
	"github.com/wherry-dev/wherry/examples/hosted/provider"
	hosted "github.com/wherry-dev/wherry/examples/hosted/reconciler"
)

// +kubebuilder:rbac:groups="",resources=namespaces,resourceNames=kube-system,verbs=get
// +kubebuilder:rbac:groups="",resources=secrets;persistentvolumeclaims;serviceaccounts,verbs=*
// +kubebuilder:rbac:groups=apps;batch;autoscaling;events.k8s.io;rbac.authorization.k8s.io,resources=*,verbs=*
// +kubebuilder:rbac:groups=data.example.com;hosted.example.com,resources=*,verbs=*

func init() {
	version := schema.GroupVersion{Group: "data.example.com", Version: "v1"}
	scheme.AddKnownTypes(version, &database.Database{}, &database.DatabaseList{})
	metav1.AddToGroupVersion(scheme, version)
	utilruntime.Must(api.AddToScheme(scheme))
	utilruntime.Must(clientgoscheme.AddToScheme(scheme))
}

// setUpExample adds one of two examples, because their controllers have the same name.
func setUpExample(mgr ctrl.Manager) error {
	url := os.Getenv("PROVIDER_URL")
	if url == "" {
		return database.SetUp(mgr)
	}

	remote := &provider.Client{URL: url, HTTP: &http.Client{Timeout: 30 * time.Second}}
	r := &hosted.Reconciler{Client: mgr.GetClient(), Provider: remote, Cluster: "test", Poll: 3 * time.Second, CreateWait: 5 * time.Minute}
	return r.SetupWithManager(mgr)
}
