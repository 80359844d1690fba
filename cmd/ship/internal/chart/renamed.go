// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package chart

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/wherry-dev/wherry/internal/manifest/workload"
)

// injectCAAnnotation holds the NAMESPACE/NAME of the Certificate whose CA cert-manager injects into
// an object.
const injectCAAnnotation = "cert-manager.io/inject-ca-from"

// renameAdvice deliberately does not suggest writing an overlay's names into cmd/main.go, because
// that would break config/default, which make test and make run use.
const renameAdvice = "  Remove namePrefix and nameSuffix from the overlay. If you need other names, set them in config/default,\n" +
	"  and write them into cmd/main.go and config/cert-manager too. See docs/platforms.md#kustomize-overlays in Wherry."

// checkWebhookNames fails if namePrefix or nameSuffix has renamed an object that the webhooks need
// for their CA. dir is the project's directory.
//
// kustomize updates the references that it knows about, but not the operator's code or annotations.
// The mistake is easy to miss, because the operator still becomes ready and only webhook calls
// fail.
func (in *installer) checkWebhookNames(dir string) error {
	problem := in.renamedCertificate(certificatesInSource(dir))
	if _, container := workload.Find(in.objects, workload.Manager); problem == "" && workload.CertificateSecret(container) != "" {
		problem = in.renamedService(serviceInSource(dir))
	}
	if problem == "" {
		return nil
	}
	return fmt.Errorf("the webhooks would get no CA, so calls to them would fail.\n  %s\n%s", problem, renameAdvice)
}

// renamedService describes the problem if the Service that the webhooks call has been renamed from
// oldName by a prefix or suffix.
//
// An overlay renames the webhook configurations too, but the Service is better evidence. A
// conversion webhook has no configuration, and a user may have added a configuration whose name
// merely resembles the generated one.
func (in *installer) renamedService(oldName string) string {
	newName, isRenamed := in.newNameOf("Service", oldName)
	if !isRenamed {
		return ""
	}

	for _, o := range in.webhooks() {
		services := append(find(o.Object, admissionService), find(o.Object, conversionService)...)
		for _, service := range services {
			if service["name"] == newName {
				return fmt.Sprintf("The Service is named %s, but the operator's code has %s.", newName, oldName)
			}
		}
	}
	return ""
}

// renamedCertificate describes the problem if a webhook asks cert-manager for the CA of a
// Certificate that has since been renamed by a prefix or suffix. declared has the names from before
// any overlay. Any other name is that of an outside Certificate, even if it is a part of ours.
func (in *installer) renamedCertificate(declared []string) string {
	for _, o := range in.webhooks() {
		_, oldName, _ := strings.Cut(o.GetAnnotations()[injectCAAnnotation], "/")
		if newName, isRenamed := in.newNameOf("Certificate", oldName); isRenamed && slices.Contains(declared, oldName) {
			return fmt.Sprintf("The Certificate is named %s, but the annotation %s has %s.", newName, injectCAAnnotation, oldName)
		}
	}
	return ""
}

// certificatesInSource returns the names of the Certificates in config/cert-manager of the project
// in dir.
func certificatesInSource(dir string) (names []string) {
	files, _ := fs.Glob(os.DirFS(dir), "config/cert-manager/*.y*ml") // fails only for a bad pattern
	for _, file := range files {
		objects, _ := readObjects(filepath.Join(dir, file)) // a patch need not consist of objects
		for _, o := range objects {
			if o.GetKind() == "Certificate" {
				names = append(names, o.GetName())
			}
		}
	}
	return names
}

// newNameOf returns an object's name after a prefix or suffix was added to oldName. It returns
// false if oldName is empty, or if an object of that kind is still called oldName.
func (in *installer) newNameOf(kind, oldName string) (newName string, isRenamed bool) {
	if oldName == "" {
		return "", false
	}

	for _, o := range in.ofKind(kind) {
		if o.GetName() == oldName {
			return "", false
		}
		if newName == "" && strings.Contains(o.GetName(), oldName) {
			newName = o.GetName()
		}
	}
	return newName, newName != ""
}
