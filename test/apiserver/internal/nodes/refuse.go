// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package nodes

import (
	"fmt"
	"net/http"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apiserver/pkg/endpoints/handlers/responsewriters"
	"k8s.io/apiserver/pkg/endpoints/request"
	"k8s.io/client-go/kubernetes/scheme"
)

// needContainers are the sub-resources for which an API server asks a kubelet or a container.
var needContainers = []string{"attach", "exec", "log", "portforward", "proxy"}

// RefuseContainerRequests answers requests that need a container, such as for its log, with an error that says that there is none. All
// others it hands on.
func RefuseContainerRequests(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		info, ok := request.RequestInfoFrom(r.Context())
		if !ok || !info.IsResourceRequest || info.APIGroup != "" || !slices.Contains(needContainers, info.Subresource) {
			next.ServeHTTP(w, r)
			return
		}
		err := apierrors.NewBadRequest(fmt.Sprintf("the pods of this cluster are simulated: no container runs that could answer %q", info.Subresource))
		responsewriters.ErrorNegotiated(err, scheme.Codecs, schema.GroupVersion{Version: "v1"}, w, r)
	})
}
