// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

//go:build etcd

package program_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	core "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	typed "k8s.io/client-go/kubernetes/typed/core/v1"
)

const (
	loadRounds  = 3
	loadClients = 8
	loadEach    = 150 // operations of each client in one measurement
	// noFsync is the variable that makes etcd not wait for the disk.
	noFsync = "WHERRY_ETCD_NO_FSYNC"
)

// loadEncodings are the measured encodings.
var loadEncodings = []struct{ name, media string }{
	{"protobuf", runtime.ContentTypeProtobuf},
	{"JSON", runtime.ContentTypeJSON},
}

// loadServers are the measured servers. They run no controllers, because kube-apiserver has none.
var loadServers = []struct {
	name string
	args []string
}{
	{"etcd", []string{"--storage", "memory", "--stock", "--etcd", "--without", "all"}},
	{"etcd, no fsync", []string{"--storage", "memory", "--stock", "--etcd", "--without", "all"}},
	{"durable", []string{"--storage", "durable", "--without", "all"}},
	{"memory", []string{"--storage", "memory", "--without", "all"}},
}

// loadPairs are the compared servers.
var loadPairs = [][2]string{{"durable", "etcd"}, {"memory", "etcd"}, {"memory", "etcd, no fsync"}}

var loadOperations = []string{"create", "get", "update"}

// load identifies a measurement.
type load struct{ server, encoding, operation string }

type rate struct {
	perSecond float64
	cpu       time.Duration // of the server, for one operation
}

// BenchmarkThroughputAgainstEtcd compares the medians of operations on small objects by several clients over HTTP. All servers run all
// the time and are measured in turns, so that other load on the machine affects all of them.
func BenchmarkThroughputAgainstEtcd(b *testing.B) {
	servers := map[string]*process{}
	for _, s := range loadServers {
		args := s.args
		if s.name == "durable" {
			args = append(slices.Clone(args), "--data-dir", b.TempDir())
		}
		quick := ""
		if s.name == "etcd, no fsync" {
			quick = "1"
		}
		must(b, os.Setenv(noFsync, quick))
		servers[s.name] = start(b, args...)
	}
	must(b, os.Unsetenv(noFsync))
	rates := map[load][]rate{}
	clients := map[load][]typed.ConfigMapInterface{}
	for _, e := range loadEncodings {
		for _, s := range loadServers {
			eventually(b, startLimit, func() string { // Kubernetes creates it after it is ready
				return text(second(servers[s.name].client(b).CoreV1().Namespaces().Get(b.Context(), "default", metav1.GetOptions{})))
			})
			clients[load{s.name, e.name, ""}] = loadClientsOf(b, servers[s.name], e.media)
		}
	}
	for round := range loadRounds + 1 {
		each := loadEach
		if round == 0 {
			each /= 3 // this is only a warm-up
		}
		order := slices.Clone(loadServers)
		if round%2 == 1 {
			slices.Reverse(order)
		}
		for _, e := range loadEncodings {
			for _, s := range order {
				got := measureLoad(b, servers[s.name], clients[load{s.name, e.name, ""}], fmt.Sprintf("%s-%d", strings.ToLower(e.name), round), each)
				for i, operation := range loadOperations {
					if round > 0 {
						at := load{s.name, e.name, operation}
						rates[at] = append(rates[at], got[i])
					}
				}
			}
		}
	}
	report(b, rates)
}

// loadClientsOf returns clients with an encoding and their own connections.
func loadClientsOf(t testing.TB, p *process, media string) []typed.ConfigMapInterface {
	t.Helper()
	clients := make([]typed.ConfigMapInterface, loadClients)
	for i := range clients {
		config := p.config(t)
		config.ContentType, config.AcceptContentTypes = media, media
		config.Dial = (&net.Dialer{}).DialContext // with the same function, all clients would share a connection
		clients[i] = clientFor(t, config).CoreV1().ConfigMaps("default")
	}
	return clients
}

// measureLoad creates, reads and updates objects, and returns the three results.
func measureLoad(t testing.TB, p *process, clients []typed.ConfigMapInterface, prefix string, each int) []rate {
	t.Helper()
	made := make([][]*core.ConfigMap, loadClients)
	for i := range made {
		made[i] = make([]*core.ConfigMap, each)
	}
	var out []rate
	for _, do := range []func(ctx context.Context, client, i int) error{
		func(ctx context.Context, client, i int) (err error) {
			m := &core.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: fmt.Sprintf("%s-%d-%d", prefix, client, i)},
				Data: map[string]string{"k": strings.Repeat("v", 150)}} // about 200 bytes in total
			made[client][i], err = clients[client].Create(ctx, m, metav1.CreateOptions{})
			return err
		},
		func(ctx context.Context, client, i int) error {
			m, err := clients[client].Get(ctx, made[client][i].Name, metav1.GetOptions{})
			if err == nil && m.UID != made[client][i].UID {
				return fmt.Errorf("%s is another object", m.Name)
			}
			return err
		},
		func(ctx context.Context, client, i int) error {
			m := made[client][i]
			m.Data["k"] = strings.Repeat("w", 150)
			_, err := clients[client].Update(ctx, m, metav1.UpdateOptions{})
			return err
		},
	} {
		out = append(out, measureOperations(t, p, each, do))
	}
	return out
}

// measureOperations runs an operation with all clients in parallel.
func measureOperations(t testing.TB, p *process, each int, do func(ctx context.Context, client, i int) error) rate {
	t.Helper()
	errs := make([]error, loadClients)
	var all sync.WaitGroup
	before, begun := measure(t, p.cmd.Process.Pid), time.Now()
	for client := range loadClients {
		all.Go(func() {
			for i := 0; i < each && errs[client] == nil; i++ {
				errs[client] = do(t.Context(), client, i)
			}
		})
	}
	all.Wait()
	took, after := time.Since(begun), measure(t, p.cmd.Process.Pid)
	must(t, errors.Join(errs...))
	n := loadClients * each
	return rate{perSecond: float64(n) / took.Seconds(), cpu: (after.cpu - before.cpu) / time.Duration(n)}
}

// report prints a table of ratios.
func report(t testing.TB, rates map[load][]rate) {
	t.Helper()
	var b strings.Builder
	fmt.Fprintf(&b, "medians of %d, %d clients\n", loadRounds, loadClients)
	fmt.Fprintf(&b, "| ours / theirs | encoding | operation | ops/s | ratio | server CPU | ratio |\n|%s\n", strings.Repeat("---|", 7))
	for _, pair := range loadPairs {
		for _, e := range loadEncodings {
			for _, operation := range loadOperations {
				ours, theirs := middle(rates[load{pair[0], e.name, operation}]), middle(rates[load{pair[1], e.name, operation}])
				faster, cpu := ours.perSecond/theirs.perSecond, ours.cpu.Seconds()/theirs.cpu.Seconds()
				fmt.Fprintf(&b, "| %s / %s | %s | %s | %.0f / %.0f | **%.2f** | %d / %d us | **%.2f** |\n",
					pair[0], pair[1], e.name, operation, ours.perSecond, theirs.perSecond, faster,
					ours.cpu.Microseconds(), theirs.cpu.Microseconds(), cpu)
			}
		}
	}
	t.Log(b.String())
}

// middle returns the median of each figure.
func middle(list []rate) rate {
	var perSecond []float64
	var cpu []time.Duration
	for _, r := range list {
		perSecond, cpu = append(perSecond, r.perSecond), append(cpu, r.cpu)
	}
	slices.Sort(perSecond)
	slices.Sort(cpu)
	return rate{perSecond[len(perSecond)/2], cpu[len(cpu)/2]}
}
