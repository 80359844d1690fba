// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package chart

import (
	"bytes"
	"compress/gzip"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/validation"
)

const shrinkCRDs = "To make the CRDs smaller, leave out the descriptions of their fields: " +
	"in the Makefile, change crd:generateEmbeddedObjectMeta=true to crd:generateEmbeddedObjectMeta=true,maxDescLen=0."

// CheckInstaller warns out of each object in dist/install.yaml of the project in dir that a client-side apply cannot create.
func CheckInstaller(out io.Writer, dir string) error {
	all, err := readObjects(dir)
	if err != nil {
		return err
	}
	var warning string
	for _, o := range all {
		size, err := appliedSize(o)
		if err != nil {
			return err
		}
		if size > validation.TotalAnnotationSizeLimitB {
			warning += fmt.Sprintf("warning: %s has %d KiB, so a plain kubectl apply fails with \"annotations: Too long\".\n", describe(o), size>>10)
		}
	}
	if warning == "" {
		return nil
	}
	_, err = fmt.Fprintf(out, "%sInstall with make deploy, with kubectl apply --server-side, or in Argo CD with ServerSideApply=true.\n%s\n",
		warning, shrinkCRDs)
	return err
}

// appliedSize returns the size of an object's annotations after kubectl has added one with the whole object.
func appliedSize(o *object) (int, error) {
	whole, err := json.Marshal(o)
	size := len(corev1.LastAppliedConfigAnnotation) + len(whole) + len(`"annotations":{},`)
	for key, value := range o.GetAnnotations() {
		size += len(key) + len(value)
	}
	return size, err
}

// warnOfLargeRelease warns out if Helm may be unable to store a release of the chart. That is no error, because helm template
// and Argo CD store none.
func warnOfLargeRelease(out io.Writer, files folder, rendered []byte) error {
	size, err := releaseSize(files, rendered)
	if err != nil || size < corev1.MaxSecretSize*95/100 { // the size is an estimate, and the user's values add to it
		return err
	}
	_, err = fmt.Fprintf(out, "warning: a release of this chart takes about %d KiB. "+
		"Above %d KiB, helm install fails with \"data: Too long\".\n%s\n", size>>10, corev1.MaxSecretSize>>10, shrinkCRDs)
	return err
}

// releaseSize estimates the Secret in which Helm stores a chart with what it renders: as JSON, compressed, in base64.
func releaseSize(files folder, rendered []byte) (int, error) {
	var compressed bytes.Buffer
	w, err := gzip.NewWriterLevel(&compressed, gzip.BestCompression)
	if err != nil {
		return 0, err
	}
	encoded := json.NewEncoder(w).Encode(struct {
		Files    folder
		Manifest string
	}{files, string(rendered)})
	closed := w.Close()
	return base64.StdEncoding.EncodedLen(compressed.Len()), errors.Join(encoded, closed)
}
