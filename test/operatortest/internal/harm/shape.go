// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package harm

import (
	"maps"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// AddUnlikeNew adds the differences between upgraded children and their namesakes in fresh, the
// children of new objects. It compares fields, named list items and images, but no other value,
// because passwords and addresses differ anyway.
func (s Set) AddUnlikeNew(after, fresh Children) {
	for key, upgraded := range after {
		created := fresh[key]
		if created == nil || created.GetUID() == upgraded.GetUID() || created.GetAPIVersion() != upgraded.GetAPIVersion() {
			continue
		}

		for path, problem := range shapeOf(upgraded).differences(shapeOf(created), "") {
			s.Add(upgraded, unlikeNew.at(path), problem+", so upgraded users get something else than new ones")
		}
	}
}

// A shape is a value without its strings, numbers and Booleans, except for images.
type shape struct {
	parts map[string]*shape // by a step of the path, such as ".spec" or "[web]"
	image string
}

func shapeOf(obj *unstructured.Unstructured) *shape {
	root := &shape{}
	for name, value := range obj.Object {
		if name != "metadata" && name != "status" {
			root.add(name, value)
		}
	}

	// Kubernetes sets these fields whenever it gets round to binding the object.
	if spec := root.parts["spec"]; spec != nil && kindOf(obj) == "PersistentVolumeClaim" {
		delete(spec.parts, ".volumeName")
	} else if spec != nil && kindOf(obj) == "Pod" {
		delete(spec.parts, ".nodeName")
	}
	return root
}

// tokenVolume begins the random name of the volume that Kubernetes adds to each pod.
const tokenVolume = "[kube-api-access-"

// add adds value as the part of s that step leads to.
func (s *shape) add(step string, value any) {
	if value == nil || strings.HasPrefix(step, tokenVolume) {
		return
	}
	if s.parts == nil {
		s.parts = map[string]*shape{}
	}
	if s.parts[step] == nil {
		s.parts[step] = &shape{}
	}

	if image, isText := value.(string); isText && step == ".image" {
		s.parts[step].image = image
	}
	s.parts[step].addPartsOf(value)
}

// addPartsOf adds the fields or items of value. Items without a name are merged into their list.
func (s *shape) addPartsOf(value any) {
	switch value := value.(type) {
	case map[string]any:
		for name, part := range value {
			s.add("."+name, part)
		}
	case []any:
		for _, item := range value {
			if name := nameOf(item); name != "" {
				s.add("["+name+"]", item)
			} else {
				s.addPartsOf(item)
			}
		}
	}
}

// differences describes how s, which is at path, differs from that of a new child. The result's keys
// are paths.
func (s *shape) differences(fresh *shape, path string) map[string]string {
	problems := map[string]string{}
	if s.image != fresh.image {
		problems[path] = "does not have the " + path + " that a new one gets"
	}

	extra, lacking := s.pathsMissingIn(fresh, path), fresh.pathsMissingIn(s, path)
	if len(extra) > 0 && len(lacking) > 0 && path != "" {
		// The names may be random, and then only their parent can be accepted in every run.
		problems[path] = "has " + strings.Join(extra, ", ") + ", where a new one has " + strings.Join(lacking, ", ")
		extra, lacking = nil, nil
	}
	for _, part := range extra {
		problems[part] = "has " + part + ", which a new one lacks"
	}
	for _, part := range lacking {
		problems[part] = "lacks " + part + ", which a new one has"
	}

	for step, part := range s.parts {
		if other := fresh.parts[step]; other != nil {
			maps.Copy(problems, part.differences(other, path+step))
		}
	}
	return problems
}

// pathsMissingIn returns the sorted paths of the parts of s, which is at path, that other lacks.
func (s *shape) pathsMissingIn(other *shape, path string) (paths []string) {
	for _, step := range slices.Sorted(maps.Keys(s.parts)) {
		if other.parts[step] == nil {
			paths = append(paths, path+step)
		}
	}
	return paths
}
