// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package nodes

import (
	"context"
	"errors"
	"fmt"
	"slices"

	core "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	typed "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/cache"
	"k8s.io/component-helpers/storage/ephemeral"
	podutil "k8s.io/kubernetes/pkg/api/v1/pod"
	"k8s.io/kubernetes/pkg/volume/configmap"
	"k8s.io/kubernetes/pkg/volume/secret"
	volumeutil "k8s.io/kubernetes/pkg/volume/util"
	"k8s.io/utils/ptr"
)

// rootCA names a ConfigMap that exists in every namespace of a real cluster. Service account token
// volumes refer to it, so the checks below assume that it exists.
const rootCA = "kube-root-ca.crt"

// references checks whether the Secrets, ConfigMaps and PVCs that a pod refers to are available, so
// that the simulated kubelet can keep the pod waiting as a real one would. It reads them from the
// server, because a cache may not yet contain an object that was created just before the pod.
type references struct {
	ctx    context.Context
	client typed.CoreV1Interface
	pod    *core.Pod

	// failed holds the last request error other than NotFound. After such an error it is unknown
	// whether the object exists, so the caller must discard the results of the checks.
	failed error
}

// fetch reads the named object by calling get. If the object is missing, fetch returns the error
// that a real kubelet would report, which is why kind must be spelled as in the kubelet's messages.
// If the request fails for another reason, fetch also stores the error in r.failed.
func fetch[T any](r *references, kind string, get func(context.Context, string, metav1.GetOptions) (*T, error), name string) (*T, error) {
	// The API server does not validate the names that volumes refer to.
	if name == "" || len(rest.IsValidPathSegmentName(name)) > 0 {
		return nil, fmt.Errorf("invalid resource name %q", name)
	}

	obj, err := get(r.ctx, name, metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		return nil, fmt.Errorf("%s %q not found", kind, name)
	}
	if err != nil {
		r.failed = err
		return nil, err
	}
	return obj, nil
}

func (r *references) getSecret(name string) (*core.Secret, error) {
	return fetch(r, "secret", r.client.Secrets(r.pod.Namespace).Get, name)
}

func (r *references) getConfigMap(name string) (*core.ConfigMap, error) {
	return fetch(r, "configmap", r.client.ConfigMaps(r.pod.Namespace).Get, name)
}

// checkSecret checks that a required Secret exists and contains the given items, if any.
func (r *references) checkSecret(name string, optional *bool, items []core.KeyToPath) error {
	if ptr.Deref(optional, false) {
		return nil
	}
	s, err := r.getSecret(name)
	if err != nil {
		return err
	}

	// Build the volume's content only to get the kubelet's error for a missing item.
	_, err = secret.MakePayload(items, s, new(int32), nil, false)
	return err
}

// checkConfigMap is like checkSecret, but for a ConfigMap.
func (r *references) checkConfigMap(name string, optional *bool, items []core.KeyToPath) error {
	if ptr.Deref(optional, false) || name == rootCA {
		return nil
	}
	m, err := r.getConfigMap(name)
	if err != nil {
		return err
	}

	_, err = configmap.MakePayload(items, m, new(int32), nil, false)
	return err
}

// checkSecretKey checks that the Secret key required by an environment variable exists.
func (r *references) checkSecretKey(ref *core.SecretKeySelector) error {
	if ptr.Deref(ref.Optional, false) {
		return nil
	}
	s, err := r.getSecret(ref.Name)
	if err != nil {
		return err
	}

	if _, ok := s.Data[ref.Key]; !ok {
		return fmt.Errorf("couldn't find key %s in Secret %s/%s", ref.Key, s.Namespace, ref.Name)
	}
	return nil
}

// checkConfigMapKey is like checkSecretKey, but for a ConfigMap. Unlike a volume, a variable cannot
// refer to binaryData.
func (r *references) checkConfigMapKey(ref *core.ConfigMapKeySelector) error {
	if ptr.Deref(ref.Optional, false) || ref.Name == rootCA {
		return nil
	}
	m, err := r.getConfigMap(ref.Name)
	if err != nil {
		return err
	}

	if _, ok := m.Data[ref.Key]; !ok {
		return fmt.Errorf("couldn't find key %s in ConfigMap %s/%s", ref.Key, m.Namespace, ref.Name)
	}
	return nil
}

// environment returns the first error that keeps the environment variables of c from being set.
func (r *references) environment(c *core.Container) error {
	for _, source := range c.EnvFrom {
		var err error
		switch {
		case source.SecretRef != nil:
			err = r.checkSecret(source.SecretRef.Name, source.SecretRef.Optional, nil)
		case source.ConfigMapRef != nil:
			err = r.checkConfigMap(source.ConfigMapRef.Name, source.ConfigMapRef.Optional, nil)
		}
		if err != nil {
			return err
		}
	}

	for _, variable := range c.Env {
		source := variable.ValueFrom
		if source == nil {
			continue
		}

		var err error
		switch {
		case source.SecretKeyRef != nil:
			err = r.checkSecretKey(source.SecretKeyRef)
		case source.ConfigMapKeyRef != nil:
			err = r.checkConfigMapKey(source.ConfigMapKeyRef)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// unmountable returns a message for each volume that a container uses but cannot mount.
func (r *references) unmountable() (messages []string) {
	mounts, devices, _ := volumeutil.GetPodVolumeNames(r.pod, false)
	for _, v := range r.pod.Spec.Volumes {
		if !mounts.Has(v.Name) && !devices.Has(v.Name) {
			continue
		}

		if name := claimName(r.pod, &v); name != "" {
			if err := r.checkClaim(name); err != nil {
				messages = append(messages,
					fmt.Sprintf("Unable to attach or mount volumes: error processing PVC %s/%s: %v", r.pod.Namespace, name, err))
			}
		} else if err := r.checkFiles(&v); err != nil {
			messages = append(messages, fmt.Sprintf("MountVolume.SetUp failed for volume %q : %v", v.Name, err))
		}
	}
	return messages
}

// checkFiles checks the Secrets and ConfigMaps that provide the files of v, and returns the first
// error.
func (r *references) checkFiles(v *core.Volume) error {
	switch {
	case v.Secret != nil:
		return r.checkSecret(v.Secret.SecretName, v.Secret.Optional, v.Secret.Items)
	case v.ConfigMap != nil:
		return r.checkConfigMap(v.ConfigMap.Name, v.ConfigMap.Optional, v.ConfigMap.Items)
	case v.Projected != nil:
		return r.checkProjections(v.Projected.Sources)
	}
	return nil
}

func (r *references) checkProjections(sources []core.VolumeProjection) error {
	for _, source := range sources {
		var err error
		switch {
		case source.Secret != nil:
			err = r.checkSecret(source.Secret.Name, source.Secret.Optional, source.Secret.Items)
		case source.ConfigMap != nil:
			err = r.checkConfigMap(source.ConfigMap.Name, source.ConfigMap.Optional, source.ConfigMap.Items)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// checkClaim checks that the named PVC exists and is bound.
func (r *references) checkClaim(name string) error {
	claim, err := fetch(r, "persistentvolumeclaims", r.client.PersistentVolumeClaims(r.pod.Namespace).Get, name)
	if err != nil {
		return err
	}
	if claim.Status.Phase != core.ClaimBound {
		return errors.New("PVC is not bound")
	}
	return nil
}

// claimName returns the name of the PVC behind v, or "" if v does not use one.
func claimName(pod *core.Pod, v *core.Volume) string {
	switch {
	case v.PersistentVolumeClaim != nil:
		return v.PersistentVolumeClaim.ClaimName
	case v.Ephemeral != nil:
		return ephemeral.VolumeClaimName(pod, v)
	}
	return ""
}

// awaited returns the namespace/name keys of the Secrets, ConfigMaps and PVCs that pod may be
// waiting for, or nil if none of its containers is waiting. Pods are indexed by these keys, so that
// a pod is checked again when one of those objects is created or updated.
func awaited(pod *core.Pod) (keys []string) {
	s := &pod.Status
	isWaiting := func(c core.ContainerStatus) bool { return c.State.Waiting != nil }
	if !slices.ContainsFunc(slices.Concat(s.InitContainerStatuses, s.ContainerStatuses, s.EphemeralContainerStatuses), isWaiting) {
		return nil
	}

	add := func(name string) bool {
		keys = append(keys, cache.NewObjectName(pod.Namespace, name).String())
		return true // continue visiting
	}
	podutil.VisitPodSecretNames(pod, add)
	podutil.VisitPodConfigmapNames(pod, add)
	for _, v := range pod.Spec.Volumes {
		if name := claimName(pod, &v); name != "" {
			add(name)
		}
	}
	return keys
}
