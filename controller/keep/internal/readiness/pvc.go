// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package readiness

import (
	"fmt"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/wherry-dev/wherry/controller/keep/internal/jsontree"
	"github.com/wherry-dev/wherry/controller/keep/internal/statefulset"
)

// judgePVC returns the verdict that the status of a PVC gives.
func (p *progress) judgePVC() verdict {
	if p.Status.Phase == string(corev1.ClaimLost) {
		return failed("its volume is lost")
	}
	return p.judgeSize(p.expansionProblem())
}

// judgeSize reports problem if there is one, and if the volume is smaller than its PVC requests.
func (p *progress) judgeSize(problem string) verdict {
	// Kubernetes can leave an error behind on a volume that has grown, or only waits for its pod.
	requested, requestErr := resource.ParseQuantity(fmt.Sprint(p.Spec.Resources.Requests.Storage))
	capacity, capacityErr := resource.ParseQuantity(fmt.Sprint(p.Status.Capacity.Storage))
	isTooSmall := requestErr == nil && capacityErr == nil && capacity.Cmp(requested) < 0
	if problem == "" || !isTooSmall || p.Status.Resize.Storage == corev1.PersistentVolumeClaimNodeResizePending {
		return ready
	}

	// The volume still works, so this must not hold back a later stage.
	return pending("its volume has %s instead of %s: %s", &capacity, &requested, problem).butMayWork()
}

// GrowthProblem returns why the volume of a PVC is smaller than the PVC requests. It returns "" if
// the volume is large enough, or if the expansion only waits for a pod.
func GrowthProblem(pvc statefulset.PVCFields) string {
	var p progress
	if err := jsontree.Decode(pvc, &p); err != nil {
		return "its status cannot be read: " + err.Error()
	}
	if v := p.judgePVC(); !v.failed { // a lost volume is no problem of growth
		return v.cause
	}
	return ""
}

// expansionProblem returns why a PVC is still too small. It returns "" if the expansion only
// waits for a pod.
func (p *progress) expansionProblem() string {
	nodeError, controllerError := p.condition("NodeResizeError"), p.condition("ControllerResizeError")
	switch {
	case nodeError.isTrue():
		return nodeError.explain()
	case p.awaitsPod():
		return ""
	case controllerError.isTrue():
		return controllerError.explain()
	case p.condition("Resizing").isTrue():
		// Kubernetes sets no error condition if the provider lacks quota or space.
		return "it is being expanded; if that lasts, its events say why"
	}
	return "its expansion has not begun; if that lasts, its events say why"
}

// awaitsPod reports whether a volume has grown, but its file system has yet to be resized by the node
// of a pod that uses it.
func (p *progress) awaitsPod() bool { return p.condition("FileSystemResizePending").isTrue() }
