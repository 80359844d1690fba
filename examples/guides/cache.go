// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package guides

import (
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
)

func RestrictCache(options *ctrl.Options) {
	options.Cache = cache.Options{
		// Cache only objects in the shop namespace. Cluster-scoped kinds are not affected.
		DefaultNamespaces: map[string]cache.Config{"shop": {}},
		// Within that namespace, cache only the ConfigMaps with the label app=web.
		ByObject: map[client.Object]cache.ByObject{
			&corev1.ConfigMap{}: {Label: labels.SelectorFromSet(labels.Set{"app": "web"})},
		},
	}

	// Don't cache Secrets, so that every read of a Secret goes to the API server.
	options.Client.Cache = &client.CacheOptions{DisableFor: []client.Object{&corev1.Secret{}}}
}
