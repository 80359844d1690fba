// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"os"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/controller/external"
	database "github.com/wherry-dev/wherry/examples/database/reconciler"
	"github.com/wherry-dev/wherry/examples/hosted/api"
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

	r := &hosted.Reconciler{Client: mgr.GetClient(), Options: &external.Options{URL: url, KeyPrefix: "test", Poll: 3 * time.Second}}
	return r.SetupWithManager(mgr)
}
