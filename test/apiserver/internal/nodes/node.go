// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package nodes

import (
	"fmt"
	"maps"
	"strings"

	core "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/component-base/version"
	nodeutil "k8s.io/kubernetes/pkg/controller/util/node"
)

// defaultNode is the name of the node of a cluster for which none was named.
const defaultNode = "node-1"

// capacity is the size of a node that names none: enough for 10,000 pods with ordinary requests.
func capacity() core.ResourceList {
	return core.ResourceList{
		core.ResourceCPU:              resource.MustParse("1000"),
		core.ResourceMemory:           resource.MustParse("4Ti"),
		core.ResourceEphemeralStorage: resource.MustParse("100Ti"),
		core.ResourcePods:             resource.MustParse("10000"),
	}
}

// Parse reads nodes from texts such as "big,cpu=64,memory=256Gi,pods=500,zone=a": a name, sizes, and labels. No text at
// all means one node of the default size.
func Parse(texts []string) ([]*core.Node, error) {
	if len(texts) == 0 {
		texts = []string{defaultNode}
	}
	var out []*core.Node
	for _, text := range texts {
		name, rest, more := strings.Cut(text, ",")
		if problems := validation.IsDNS1123Subdomain(name); len(problems) > 0 {
			return nil, fmt.Errorf("node %q: %s", text, problems[0])
		}
		n := &core.Node{ObjectMeta: metav1.ObjectMeta{Name: name, Labels: map[string]string{}}, Status: core.NodeStatus{Capacity: core.ResourceList{}}}
		out = append(out, n)
		if !more {
			continue
		}
		for setting := range strings.SplitSeq(rest, ",") {
			if err := set(n, setting); err != nil {
				return nil, fmt.Errorf("node %q: %w", text, err)
			}
		}
	}
	return out, nil
}

// set applies a size or label.
func set(n *core.Node, setting string) error {
	key, value, ok := strings.Cut(setting, "=")
	if !ok {
		return fmt.Errorf("%q is neither a size such as cpu=8 nor a label such as zone=a", setting)
	}
	if _, size := capacity()[core.ResourceName(key)]; size {
		quantity, err := resource.ParseQuantity(value)
		if err != nil || quantity.Sign() <= 0 {
			return fmt.Errorf("%q is not a size such as 8 or 16Gi", setting)
		}
		n.Status.Capacity[core.ResourceName(key)] = quantity
		return nil
	}
	if problems := append(validation.IsQualifiedName(key), validation.IsValidLabelValue(value)...); len(problems) > 0 {
		return fmt.Errorf("label %q: %s", setting, problems[0])
	}
	n.Labels[key] = value
	return nil
}

// Register completes a node's labels and status as its kubelet does: it is ready then. What is set stays, but no more
// than the capacity is allocatable.
func Register(n *core.Node, now metav1.Time) {
	labels := map[string]string{core.LabelHostname: n.Name, core.LabelOSStable: "linux", core.LabelArchStable: "amd64"}
	maps.Copy(labels, n.Labels)
	n.Labels = labels
	s := &n.Status
	sizes := capacity()
	maps.Copy(sizes, s.Allocatable)
	maps.Copy(sizes, s.Capacity)
	s.Capacity = maps.Clone(sizes)
	for name, size := range s.Allocatable {
		if size.Cmp(sizes[name]) < 0 {
			sizes[name] = size
		}
	}
	s.Allocatable = sizes
	s.NodeInfo = core.NodeSystemInfo{
		MachineID: n.Name, SystemUUID: n.Name, BootID: n.Name, OperatingSystem: "linux", Architecture: "amd64",
		KernelVersion: "simulated", OSImage: "simulated", ContainerRuntimeVersion: "simulated://", KubeletVersion: version.Get().GitVersion,
	}
	setConditions(s, core.ConditionTrue, core.ConditionFalse, "KubeletReady", "the node is simulated", now)
}

// setConditions sets whether the node is ready, and whether it is short of anything.
func setConditions(s *core.NodeStatus, ready, short core.ConditionStatus, reason, message string, now metav1.Time) {
	for _, kind := range []core.NodeConditionType{core.NodeMemoryPressure, core.NodeDiskPressure, core.NodePIDPressure, core.NodeReady} {
		_, c := nodeutil.GetNodeCondition(s, kind)
		if c == nil {
			s.Conditions = append(s.Conditions, core.NodeCondition{Type: kind})
			c = &s.Conditions[len(s.Conditions)-1]
		}
		want := short
		if kind == core.NodeReady {
			want = ready
		}
		if c.Status != want {
			c.LastTransitionTime, c.LastHeartbeatTime = now, now
		}
		c.Status, c.Reason, c.Message = want, reason, message
	}
}

// address returns the node's address, or "" if it has none yet.
func address(n *core.Node) string {
	for _, a := range n.Status.Addresses {
		if a.Type == core.NodeInternalIP {
			return a.Address
		}
	}
	return ""
}
