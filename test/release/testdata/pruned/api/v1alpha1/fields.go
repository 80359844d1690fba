// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package v1alpha1

import (
	"encoding/json"

	corev1 "k8s.io/api/core/v1"
	moved "k8s.io/apiextensions-api/pkg/apis/apiextensions/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
)

// Fields has the ways to store free-form content.
type Fields struct {
	// The server drops the content of these.

	Moved        *moved.JSON                `json:"moved,omitempty"`
	List         []moved.JSON               `json:"list,omitempty"`
	ByName       map[string]moved.JSON      `json:"byName,omitempty"`
	Unstructured *unstructured.Unstructured `json:"unstructured,omitempty"`
	Own          *Raw                       `json:"own,omitempty"`
	Open         *Open                      `json:"open,omitempty"`
	// +kubebuilder:pruning:PreserveUnknownFields
	MarkedMap map[string]Raw `json:"markedMap,omitempty"`

	// It keeps that of these, which include each remedy.

	Known     map[string]apiextensionsv1.JSON `json:"known,omitempty"`
	Extension map[string]runtime.RawExtension `json:"extension,omitempty"`
	// +kubebuilder:pruning:PreserveUnknownFields
	Marked *unstructured.Unstructured `json:"marked,omitempty"`
	// +kubebuilder:pruning:PreserveUnknownFields
	MarkedList []Raw                                 `json:"markedList,omitempty"`
	MarkedType map[string]Marked                     `json:"markedType,omitempty"`
	Empty      *Empty                                `json:"empty,omitempty"`
	Claim      *corev1.PersistentVolumeClaimTemplate `json:"claim,omitempty"`
}

// Empty is a switch without settings.
type Empty struct{}

// Raw encodes itself.
type Raw struct {
	text string `json:"-"`
}

func (r Raw) MarshalJSON() ([]byte, error) { return []byte(r.text), nil }

func (r *Raw) UnmarshalJSON(text []byte) error {
	r.text = string(text)
	return nil
}

// Marked is a Raw that has the marker.
// +kubebuilder:pruning:PreserveUnknownFields
type Marked struct {
	Raw `json:",inline"`
}

// Open has a field of its own, and remembers all others.
type Open struct {
	Name   string            `json:"name,omitempty"`
	Others map[string]string `json:"-"`
}

func (o Open) MarshalJSON() ([]byte, error) { return json.Marshal(o.Others) }

func (o *Open) UnmarshalJSON(text []byte) error { return json.Unmarshal(text, &o.Others) }
