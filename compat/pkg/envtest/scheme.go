// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package envtest

import (
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	"k8s.io/client-go/kubernetes/scheme"
)

// controller-runtime's envtest adds the CRD types to client-go's global scheme. Test suites rely on
// that to read CRDs, so do the same here.
func init() { utilruntime.Must(apiextensionsv1.AddToScheme(scheme.Scheme)) }
