// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package project

import (
	"maps"
	"regexp"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// CertificateMounts returns the directories in which the operator's container expects a certificate
// that the test provides.
func (p *Project) CertificateMounts() []string {
	return slices.Sorted(maps.Keys(p.certificateVolumes()))
}

// certificateWords matches a volume name or path that suggests a certificate.
var certificateWords = regexp.MustCompile(`cert|tls|webhook`)

// certificateVolumes returns the volumes behind CertificateMounts, keyed by mount path.
func (p *Project) certificateVolumes() map[string]corev1.Volume {
	found := map[string]corev1.Volume{}
	for _, mount := range p.Pod.Container.VolumeMounts {
		for _, volume := range p.Pod.volumes {
			if volume.Name == mount.Name && mount.SubPath == "" && p.holdsCertificate(volume, mount.MountPath) {
				found[mount.MountPath] = volume
			}
		}
	}
	return found
}

func (p *Project) holdsCertificate(volume corev1.Volume, mountPath string) bool {
	if volume.Secret != nil && slices.Contains(p.certificateSecrets, volume.Secret.SecretName) {
		return true
	}

	// Without cert-manager, go by the volume's name and path. An emptyDir counts too, because the
	// operator may write its own certificate there.
	canHoldKey := volume.Secret != nil || volume.EmptyDir != nil
	return p.HasOwnCA && canHoldKey && certificateWords.MatchString(volume.Name+" "+mountPath)
}

// OperatorFillsSecret reports whether the operator seems to issue its own certificate. The evidence
// is that the manifests ship an empty Secret for it, so that the pod can start, but no Job that
// could fill the Secret.
func (p *Project) OperatorFillsSecret() bool {
	var mounted []string
	for _, volume := range p.certificateVolumes() {
		if volume.Secret != nil {
			mounted = append(mounted, volume.Secret.SecretName)
		}
	}

	isJob := func(object *unstructured.Unstructured) bool { return object.GetKind() == "Job" }
	isEmptySecret := func(object *unstructured.Unstructured) bool {
		if object.GetKind() != "Secret" || !slices.Contains(mounted, object.GetName()) {
			return false
		}
		secret := As[corev1.Secret](object)
		return len(secret.Data) == 0 && len(secret.StringData) == 0
	}
	return slices.ContainsFunc(p.Objects, isEmptySecret) && !slices.ContainsFunc(p.Objects, isJob)
}
