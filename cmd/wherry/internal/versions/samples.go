// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package versions

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"sigs.k8s.io/kubebuilder/v4/pkg/model/resource"

	"github.com/wherry-dev/wherry/cmd/wherry/internal/project"
	"github.com/wherry-dev/wherry/cmd/wherry/internal/yamlsource"
)

// Each version of a kind has a sample file in config/samples. The code below distinguishes a
// sample's "own" objects, which are those of its kind and version, from its "other" objects, such
// as a Secret that the own objects need.
//
// The samples of all versions are applied to a cluster together. The own objects must therefore
// have different names in each sample, such as backup-sample and backup-sample-v1, and each of the
// other objects may appear in only one sample.
//
// The stored version's sample is the one that the tests read. It holds the names that the user
// chose, as well as the other objects. A promotion moves both to the new stored version's sample,
// so that the tests keep seeing the same objects.

// A sample is the parsed sample file of the version v.
type sample struct {
	*yamlsource.File
	v project.Values
}

// withSample is like p.Values, but also finds a sample file that the user has renamed. If the usual
// file is missing, it looks for a sample with objects of r's kind and version (see isSampleOf), and
// uses that file if there is exactly one.
func withSample(p *project.Project, r resource.Resource) project.Values {
	v := p.Values(r)
	if p.Files.Has(v.SampleFile()) {
		return v
	}

	var candidates []string
	names, _ := p.Files.List(project.Samples) // treat an unreadable directory as empty
	for _, name := range names {
		file, err := p.ReadYAML(name)
		if err == nil && isManifest(name) && isSampleOf(file, v) {
			candidates = append(candidates, name)
		}
	}

	if len(candidates) == 1 {
		v.Sample = path.Base(candidates[0])
	}
	return v
}

// isSampleOf reports whether file has objects of v's kind and version, and no objects of another
// kind or version in v's API group.
func isSampleOf(file *yamlsource.File, v project.Values) bool {
	s := sample{file, v}
	for _, o := range s.Objects() {
		inGroup := strings.HasPrefix(o.APIVersion, v.Group+"/")
		if inGroup && !s.isOwn(o) {
			return false
		}
	}
	return len(s.own()) > 0
}

func readSample(p *project.Project, v project.Values) (sample, error) {
	file, err := p.ReadYAML(v.SampleFile())
	return sample{file, v}, err
}

func (s sample) isOwn(o yamlsource.Object) bool {
	return o.Kind == s.v.Kind && o.APIVersion == s.v.APIVersion()
}

// own returns the objects of the sample's kind and version.
func (s sample) own() []yamlsource.Object {
	return slices.DeleteFunc(s.Objects(), func(o yamlsource.Object) bool { return !s.isOwn(o) })
}

// removeOthers removes all objects but the sample's own.
func (s sample) removeOthers() error {
	// Go backward, because a removal invalidates the objects after it.
	for _, o := range slices.Backward(s.Objects()) {
		if s.isOwn(o) {
			continue
		}
		err := o.Remove()
		if err != nil {
			return err
		}
	}
	return nil
}

// copyOthersTo copies the other objects of s to dst, unless dst already has them. Those that
// precede the first own object go to the start of dst, and the rest to its end.
func (s sample) copyOthersTo(dst sample) error {
	leading, trailing := s.others()

	// Each leading object is prepended, so go backward to preserve their order.
	for _, o := range slices.Backward(leading) {
		if dst.has(o) {
			continue
		}
		if err := o.CopyTo(dst.File, true); err != nil {
			return err
		}
	}

	for _, o := range trailing {
		if dst.has(o) {
			continue
		}
		if err := o.CopyTo(dst.File, false); err != nil {
			return err
		}
	}
	return nil
}

// others returns the other objects of s, split into those before the first own object and the rest.
// If the sample has no own objects, all are trailing.
func (s sample) others() (leading, trailing []yamlsource.Object) {
	objects := s.Objects()
	firstOwn := slices.IndexFunc(objects, s.isOwn)
	if firstOwn < 0 {
		return nil, objects
	}
	return objects[:firstOwn], slices.DeleteFunc(objects[firstOwn:], s.isOwn)
}

// has reports whether s contains the object o, in any version of its API group.
func (s sample) has(o yamlsource.Object) bool {
	return slices.ContainsFunc(s.Objects(), func(other yamlsource.Object) bool {
		sameGroup := path.Dir(other.APIVersion) == path.Dir(o.APIVersion)
		return sameGroup && other.Kind == o.Kind && other.Namespace == o.Namespace && other.Name == o.Name
	})
}

// nameOfCopy returns the name that an object gets in the sample of another version.
func nameOfCopy(name string, from, to project.Values) string {
	return strings.TrimSuffix(name, "-"+from.Version) + "-" + to.Version
}

// copySample creates the sample of a new version from an existing one, unless the user has already
// written it.
func copySample(p *project.Project, from, to project.Values) error {
	if userSample, err := readSample(p, to); err == nil && len(userSample.own()) > 0 {
		return nil
	}

	s, err := readSample(p, from)
	if err == nil {
		err = s.changeVersion(to)
	}
	if err != nil {
		return fmt.Errorf("%w; write %s by hand, with a %s that has apiVersion %s and a unique name, and repeat the command",
			err, to.SampleFile(), to.Kind, to.APIVersion())
	}

	p.Files.SaveLike(to.SampleFile(), from.SampleFile())
	return p.Files.Create(to.SampleFile(), s.Bytes())
}

// changeVersion rewrites s in memory for another version. It keeps only the own objects, and
// changes their apiVersion and names.
func (s sample) changeVersion(to project.Values) error {
	if len(s.own()) == 0 {
		return fmt.Errorf("%s contains no %s with apiVersion %s to copy", s.Name, s.v.Kind, s.v.APIVersion())
	}

	err := s.removeOthers()
	for _, o := range s.own() {
		if err == nil {
			err = o.Set(to.APIVersion(), "apiVersion")
		}
		if err == nil && o.Name != "" {
			err = o.Set(nameOfCopy(o.Name, s.v, to), "metadata", "name")
		}
	}
	return err
}

// swapSamples transfers the object names and the other objects from the previously stored version's
// sample to the promoted version's. If either file cannot be edited safely, both are left
// unchanged, and the advice tells the user what to rename.
func swapSamples(p *project.Project, from, to project.Values) (advice string, err error) {
	if !p.Files.Has(from.SampleFile()) || !p.Files.Has(to.SampleFile()) {
		return "", nil
	}

	old, err := readSample(p, from)
	if err != nil {
		return "", err
	}
	promoted, err := readSample(p, to)
	if err != nil || len(old.own()) == 0 {
		return "", err
	}

	renameAdvice := fmt.Sprintf("The tests now read %s. "+
		"If they expect the name %s, use that name for the %s in that file, and rename the one in %s.",
		promoted.Name, old.own()[0].Name, to.Kind, old.Name)

	renamed, editErr := swapContents(old, promoted)
	if editErr != nil {
		return renameAdvice, nil // a sample that cannot be edited does not stop the promotion
	}

	p.Files.Write(old.Name, old.Bytes())
	p.Files.Write(promoted.Name, promoted.Bytes())
	if !renamed {
		return renameAdvice, nil
	}
	return "", nil
}

// swapContents makes the edits of swapSamples in memory, and reports whether it renamed any object.
func swapContents(old, promoted sample) (renamed bool, err error) {
	renamed, err = swapNames(old, promoted)
	if err != nil {
		return false, err
	}
	err = old.copyOthersTo(promoted)
	if err != nil {
		return false, err
	}
	return renamed, old.removeOthers()
}

// swapNames moves the user's object names to the promoted sample. For example, when v1 replaces
// v1alpha1, the copy backup-sample-v1 becomes backup-sample, and the original becomes
// backup-sample-v1alpha1. It skips copies that the user has renamed, and reports whether it renamed
// anything.
func swapNames(old, promoted sample) (renamed bool, err error) {
	for _, o := range old.own() {
		copies := promoted.own()
		i := slices.IndexFunc(copies, func(c yamlsource.Object) bool { return c.Name == nameOfCopy(o.Name, old.v, promoted.v) })
		if i < 0 {
			continue
		}

		err = copies[i].Set(o.Name, "metadata", "name")
		if err != nil {
			return false, err
		}
		err = o.Set(o.Name+"-"+old.v.Version, "metadata", "name")
		if err != nil {
			return false, err
		}
		renamed = true
	}
	return renamed, nil
}

// retireSample removes the old version's sample from the kustomization of the samples, after
// copying its other objects to the sample of the stored version.
func retireSample(p *project.Project, old, stored project.Values) error {
	err := rescueOthers(p, old, stored)
	if _, hasList := p.Kustomization(project.Samples); err != nil || !hasList {
		return err
	}

	return p.EditKustomization(project.Samples, func(k yamlsource.Kustomization) error {
		if k.Has(old.Sample) && p.Files.Has(stored.SampleFile()) {
			// List the stored sample instead, because kustomize rejects an empty list.
			err := k.Replace(old.Sample, stored.Sample)
			if err != nil {
				return err
			}
		}
		return k.Remove(old.Sample)
	})
}

// rescueOthers copies the other objects of the old sample, if any, to the stored version's sample.
func rescueOthers(p *project.Project, old, stored project.Values) error {
	if !p.Files.Has(old.SampleFile()) {
		return nil
	}
	from, err := readSample(p, old)
	if err != nil || len(from.own()) == len(from.Objects()) {
		return err
	}

	to, err := readSample(p, stored)
	if err == nil {
		err = from.copyOthersTo(to)
	}
	if err != nil {
		return fmt.Errorf("%w; move the objects that are not of kind %s out of %s by hand, and repeat the command", err, old.Kind, from.Name)
	}
	p.Files.Write(to.Name, to.Bytes())
	return nil
}
