// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package workload

import (
	"fmt"
	"math/rand/v2"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
)

// templates names the kinds of applications. Each has its own containers, variables, volumes and
// configuration.
var templates = strings.Fields(`storefront checkout ledger search mailer gateway thumbnails inventory billing wiki forum tracker
	recommender scheduler archive chat geocoder reports identity translator crawler notebook registry calendar`)

var words = strings.Fields(`access audit backend batch broker bucket buffer cache client cluster codec cookie cursor database debug
	domain driver endpoint export feature flush format health host idle import index interval journal level limit listen locale log
	metrics mode origin page path policy pool prefix proxy public queue quota region replica retention retry route sample schema
	session shard size socket source storage stream tenant thread timeout token topic trace upload upstream window worker zone`)

// appsPerNamespace is the number of Apps in each team's namespace.
const appsPerNamespace = 30

// random is a seeded source, so that every run of the benchmark generates the same objects. Adding
// or reordering a random choice changes those objects.
type random struct{ *rand.Rand }

// Each of these selects an independent stream of random numbers; see newRandom.
const (
	templateStream = iota
	appStream
	podStream
	secretStream
)

func newRandom(stream uint64, i int) random { return random{rand.New(rand.NewPCG(stream, uint64(i)))} }

func (r random) oneIn(n int) bool { return r.IntN(n) == 0 }

// words joins n random words.
func (r random) words(n int, separator string) string {
	picked := make([]string, n)
	for i := range picked {
		picked[i] = words[r.IntN(len(words))]
	}
	return strings.Join(picked, separator)
}

// hex returns n random hexadecimal digits.
func (r random) hex(n int) string {
	b := make([]byte, n)
	for i := range b {
		b[i] = "0123456789abcdef"[r.IntN(16)]
	}
	return string(b)
}

// generator builds one App. As in a real cluster, Apps from the same template are similar but not
// identical, which affects how well the cache can compress them.
type generator struct {
	name        string
	perTemplate random // makes the same choices for all Apps of a template
	perApp      random // makes different choices for each App
}

// NewApp returns App number i.
func NewApp(i int) *App {
	template := templates[i%len(templates)]
	g := generator{
		name:        fmt.Sprint(template, "-", i),
		perTemplate: newRandom(templateStream, i%len(templates)),
		perApp:      newRandom(appStream, i),
	}

	var config strings.Builder
	for range 5 + g.perTemplate.IntN(25) {
		fmt.Fprintf(&config, "%s = %s\n", g.perTemplate.words(2, "."), g.value())
	}

	return &App{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: fmt.Sprint("team-", i/appsPerNamespace),
			Name:      g.name,
			Labels: map[string]string{
				Instance: g.name,
				Template: template,
				"example.com/" + g.perTemplate.words(1, ""): g.perApp.words(2, "-"),
			},
		},
		Spec: AppSpec{
			Replicas: 2,
			Config:   map[string]string{template + ".conf": config.String()},
			Pod:      g.pod(template),
		},
	}
}

// value returns a configuration value. Half of the values vary between the Apps of a template.
func (g generator) value() string {
	switch g.perTemplate.IntN(6) {
	case 0:
		return g.perApp.hex(16)
	case 1:
		return fmt.Sprint(g.perApp.IntN(10_000))
	case 2:
		return "https://" + g.perApp.words(2, ".") + ".example.com"
	}
	return g.perTemplate.words(1, "")
}

// pod returns a pod spec. Some templates have more volumes, a sidecar, an init container or a
// node pool.
func (g generator) pod(template string) corev1.PodSpec {
	pod := corev1.PodSpec{
		Containers: []corev1.Container{g.mainContainer(template)},
		Volumes: []corev1.Volume{{Name: "config", VolumeSource: corev1.VolumeSource{
			ConfigMap: &corev1.ConfigMapVolumeSource{
				LocalObjectReference: corev1.LocalObjectReference{Name: g.name},
			},
		}}},
	}

	main := &pod.Containers[0]
	for range g.perTemplate.IntN(3) {
		name := g.perTemplate.words(2, "-")
		pod.Volumes = append(pod.Volumes, corev1.Volume{
			Name:         name,
			VolumeSource: corev1.VolumeSource{EmptyDir: &corev1.EmptyDirVolumeSource{}},
		})
		main.VolumeMounts = append(main.VolumeMounts, corev1.VolumeMount{
			Name:      name,
			MountPath: "/var/lib/" + name,
		})
	}
	if g.perTemplate.oneIn(3) {
		pod.Containers = append(pod.Containers, g.container(g.perTemplate.words(1, "")+"-agent", 3))
	}
	if g.perTemplate.oneIn(4) {
		pod.InitContainers = []corev1.Container{g.container("prepare-"+g.perTemplate.words(1, ""), 2)}
	}
	if g.perTemplate.oneIn(3) {
		pool := g.perTemplate.words(1, "")
		pod.NodeSelector = map[string]string{"example.com/pool": pool}
		pod.Tolerations = []corev1.Toleration{{
			Key:    "example.com/pool",
			Value:  pool,
			Effect: corev1.TaintEffectNoSchedule,
		}}
	}
	return pod
}

// mainContainer returns a container with a port, probes and the Secret of the App.
func (g generator) mainContainer(template string) corev1.Container {
	main := g.container(template, 4+g.perTemplate.IntN(10))
	main.Ports = []corev1.ContainerPort{{Name: "http", ContainerPort: 3000 + g.perTemplate.Int32N(6000)}}
	if g.perTemplate.oneIn(2) {
		main.Ports[0].Protocol = corev1.ProtocolTCP
	}
	main.EnvFrom = []corev1.EnvFromSource{{
		SecretRef: &corev1.SecretEnvSource{LocalObjectReference: corev1.LocalObjectReference{Name: g.name}},
	}}

	main.ReadinessProbe = g.probe()
	if g.perTemplate.oneIn(2) {
		main.LivenessProbe = g.probe()
	}
	if g.perTemplate.oneIn(3) {
		main.Env = append(main.Env, corev1.EnvVar{
			Name:      "POD_NAME",
			ValueFrom: &corev1.EnvVarSource{FieldRef: &corev1.ObjectFieldSelector{FieldPath: "metadata.name"}},
		})
	}
	return main
}

// container returns a container with the given number of environment variables.
func (g generator) container(name string, variables int) corev1.Container {
	const memoryStep = 64 << 20 // 64 MiB
	memory := *resource.NewQuantity((1+g.perApp.Int64N(16))*memoryStep, resource.BinarySI)
	c := corev1.Container{
		Name: name,
		Image: fmt.Sprintf("example.com/%s/%s:%d.%d",
			g.perTemplate.words(1, ""), name, g.perTemplate.IntN(9), g.perApp.IntN(30)),
		VolumeMounts: []corev1.VolumeMount{{Name: "config", MountPath: "/etc/" + name, ReadOnly: true}},
		Resources: corev1.ResourceRequirements{
			Requests: corev1.ResourceList{
				"cpu":    *resource.NewMilliQuantity(50+50*g.perApp.Int64N(10), resource.DecimalSI),
				"memory": memory,
			},
			Limits: corev1.ResourceList{"memory": memory},
		},
	}

	for range g.perTemplate.IntN(4) {
		c.Args = append(c.Args, "--"+g.perTemplate.words(2, "-")+"="+g.value())
	}
	for range variables {
		c.Env = append(c.Env, corev1.EnvVar{
			Name:  strings.ToUpper(g.perTemplate.words(3, "_")),
			Value: g.value(),
		})
	}
	if g.perTemplate.oneIn(2) {
		c.SecurityContext = &corev1.SecurityContext{
			RunAsNonRoot: new(true),
			Capabilities: &corev1.Capabilities{Drop: []corev1.Capability{"ALL"}},
		}
	}
	return c
}

// probe returns an HTTP probe. It sets every numeric field that has a default. Otherwise the
// operator, which compares with DeepDerivative, would see the zero value as differing from the
// server's default.
func (g generator) probe() *corev1.Probe {
	return &corev1.Probe{
		ProbeHandler: corev1.ProbeHandler{HTTPGet: &corev1.HTTPGetAction{
			Path: "/" + g.perTemplate.words(2, "/"),
			Port: intstr.FromString("http"),
		}},
		PeriodSeconds:    5 + g.perTemplate.Int32N(25),
		TimeoutSeconds:   2,
		SuccessThreshold: 1,
		FailureThreshold: 3,
	}
}
