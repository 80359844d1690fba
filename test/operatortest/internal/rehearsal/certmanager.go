// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rehearsal

import (
	"encoding/base64"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/util/cert"
)

const (
	certManagerGroup = "cert-manager.io"
	injectCAFrom     = certManagerGroup + "/inject-ca-from"
)

// playCertManager does for the webhooks what cert-manager does in a real cluster, if the manifests count on that. It makes the
// certificate, in a folder that the operator gets instead of its volume, and puts the CA into the annotated objects.
func (r *Rehearsal) playCertManager() error {
	m := r.manifests
	for _, object := range m.objects {
		if len(serviceHooks(object)) == 0 || object.GetAnnotations()[injectCAFrom] == "" {
			continue
		}
		ca, err := r.issue(object.GetAnnotations()[injectCAFrom])
		if err != nil {
			return fmt.Errorf("%s: %w", describe(object), err)
		}
		injectCA(object.Object, base64.StdEncoding.EncodeToString(ca))
	}
	m.objects = slices.DeleteFunc(slices.Clone(m.objects), r.isForCertManager) // which reads m.objects
	return nil
}

// isForCertManager reports whether an object is left out, because nobody would act on it. A
// prerequisite is for the operator to read, so it stays if the cluster gets its CRD.
func (r *Rehearsal) isForCertManager(object *unstructured.Unstructured) bool {
	kind := object.GroupVersionKind().GroupKind()
	switch {
	case kind.Group != certManagerGroup || kind.Kind != "Certificate" && kind.Kind != "Issuer":
		return false
	case r.manifests.files[object] == "":
		return true
	case r.definition(kind).Group != "":
		return false
	}
	r.warn(object, "is not installed: put its CRD into test/prerequisites")
	return true
}

// issue returns the certificate for the Certificate NAMESPACE/NAME of the manifests. The operator has one webhook server, so the
// first call makes it.
func (r *Rehearsal) issue(name string) ([]byte, error) {
	i := slices.IndexFunc(r.manifests.objects, func(object *unstructured.Unstructured) bool {
		return object.GetKind() == "Certificate" && object.GetNamespace()+"/"+object.GetName() == name
	})
	if i < 0 {
		return nil, fmt.Errorf("its annotation %s names the Certificate %s, which the manifests lack: see config/cert-manager", injectCAFrom, name)
	}
	file := filepath.Join(r.temp, "tls.crt")
	if chain, err := os.ReadFile(file); err == nil {
		return chain, nil
	}
	hosts, _, _ := unstructured.NestedStringSlice(r.manifests.objects[i].Object, "spec", "dnsNames")
	if len(hosts) == 0 {
		return nil, fmt.Errorf("the Certificate %s has no dnsNames: give it that of the webhooks' Service", name)
	}
	chain, key, err := cert.GenerateSelfSignedCertKey(hosts[0], nil, hosts[1:])
	if err != nil {
		return nil, err
	}
	r.options.Args = append(slices.Clip(r.options.Args), "--webhook-cert-path="+r.temp)
	return chain, errors.Join(os.WriteFile(file, chain, 0o600), os.WriteFile(filepath.Join(r.temp, "tls.key"), key, 0o600))
}

// injectCA sets the caBundle of each webhook in a configuration or a CRD.
func injectCA(object map[string]any, ca string) {
	hooks, _ := object["webhooks"].([]any)
	conversion, _, _ := unstructured.NestedFieldNoCopy(object, "spec", "conversion", "webhook")
	for _, hook := range append(hooks, conversion) {
		if fields, ok := hook.(map[string]any); ok {
			_ = unstructured.SetNestedField(fields, ca, "clientConfig", "caBundle") // the API server explains a wrong clientConfig
		}
	}
}
