// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"context"
	"fmt"
	"os"
	"path/filepath"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/client-go/util/homedir"

	ctrl "github.com/wherry-dev/wherry"
)

// CallOwnClusters sends a request to each cluster that it finds in the usual ways.
func CallOwnClusters() {
	for way, file := range map[string]string{
		"home":        filepath.Join(homedir.HomeDir(), ".kube", "config"),
		"recommended": clientcmd.RecommendedHomeFile,
		"variable":    os.Getenv("KUBECONFIG"),
	} {
		if err := call(file, filepath.Base(os.Args[0])+"/"+way); err != nil {
			fmt.Println(way, err)
		}
	}
}

func call(kubeconfig, caller string) error {
	config, err := clientcmd.BuildConfigFromFlags("", kubeconfig)
	if err != nil {
		return err
	}
	client, err := rest.HTTPClientFor(config)
	if err != nil {
		return err
	}
	response, err := client.Get(config.Host + "/version?caller=" + caller)
	if err != nil {
		return err
	}
	return response.Body.Close()
}

// UseOtherClusters also runs a manager for the kubeconfig in SECOND_CLUSTER, and leaves a ConfigMap
// in that cluster.
func UseOtherClusters(ctx context.Context, first ctrl.Manager) error {
	CallOwnClusters()

	config, err := clientcmd.RESTConfigFromKubeConfig([]byte(os.Getenv("SECOND_CLUSTER")))
	if err != nil {
		return err
	}
	second, err := ctrl.NewManager(config, ctrl.Options{Scheme: first.GetScheme()})
	if err != nil {
		return err
	}
	if err := second.GetClient().Create(ctx, &corev1.ConfigMap{Namespace: "default", Name: "visited"}); err != nil {
		return err
	}
	return first.Add(second)
}
