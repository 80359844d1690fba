// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cluster_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/go-logr/logr"
	"github.com/go-logr/logr/funcr"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/cluster"
)

// warningServer adds a warning to each response.
type warningServer struct{ *servertest.Server }

func (s warningServer) RoundTrip(req *http.Request) (*http.Response, error) {
	resp, err := s.Server.RoundTrip(req)
	if err == nil {
		resp.Header.Add("Warning", `299 - "this version is deprecated"`)
	}
	return resp, err
}

func writingTo(lines *strings.Builder) logr.Logger {
	return funcr.New(func(name, line string) { lines.WriteString(name + " " + line + "\n") }, funcr.Options{})
}

func TestLoggerOfTheOptions(t *testing.T) {
	for _, partsHaveOwn := range []bool{false, true} {
		var ofCluster, ofParts strings.Builder
		s := servertest.New()
		c, err := cluster.New(s.Config(), withServer(s), func(o *cluster.Options) {
			o.Logger, o.HTTPClient = writingTo(&ofCluster), &http.Client{Transport: warningServer{s}}
			if partsHaveOwn {
				o.Cache.Logger, o.Client.Log = writingTo(&ofParts), writingTo(&ofParts)
			}
			all := labels.Everything()
			o.Cache.DefaultNamespaces = map[string]cache.Config{"a": {LabelSelector: all}}
			o.Cache.ByObject = map[client.Object]cache.ByObject{&corev1.Pod{}: {Label: all}, new(corev1.Pod): {}}
		})
		if err != nil {
			t.Fatal(err)
		}
		err = c.GetAPIReader().List(t.Context(), &corev1.PodList{})
		if err != nil {
			t.Fatal(err)
		}
		used, unused := ofCluster.String(), ofParts.String()
		if partsHaveOwn {
			used, unused = unused, used
		}
		for _, want := range []string{`cache "level"=0 "msg"="A kind is in ByObject twice`, "ByObject overrides", "this version is deprecated"} {
			if !strings.Contains(used, want) || unused != "" {
				t.Errorf("parts have own loggers: %t: want %q in %q, and nothing in %q", partsHaveOwn, want, used, unused)
			}
		}
	}
}
