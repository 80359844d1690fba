// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package envtest

import (
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	"k8s.io/client-go/kubernetes/scheme"
)

// Suites for controller-runtime read CRDs with client-go's scheme, to which its envtest adds them.
func init() { utilruntime.Must(apiextensionsv1.AddToScheme(scheme.Scheme)) }
