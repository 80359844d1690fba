// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package program_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/test/apiserver/controllers"
	"github.com/wherry-dev/wherry/test/apiserver/identity"
	"github.com/wherry-dev/wherry/test/apiserver/server"
	"github.com/wherry-dev/wherry/test/apiserver/storage/file"
)

func TestCheckAndRepair(t *testing.T) {
	made := t.TempDir()
	p := start(t, "--data-dir", made)
	c := p.client(t)
	m, err := c.CoreV1().ConfigMaps("default").Create(t.Context(), configMap("precious"), metav1.CreateOptions{})
	must(t, err)
	// Something must lie behind it, for the damage to be in.
	for range 3 {
		m.Data["k"] += "x"
		m, err = c.CoreV1().ConfigMaps("default").Update(t.Context(), m, metav1.UpdateOptions{})
		must(t, err)
	}
	p.stop(t)

	out, err := command(t, "check", "--data-dir", made).Output()
	if err != nil || !strings.Contains(string(out), "revision") {
		t.Errorf("a sound folder: %s, %v", out, err)
	}
	logs, err := filepath.Glob(filepath.Join(made, "log-*"))
	must(t, err)
	data, err := os.ReadFile(logs[len(logs)-1])
	must(t, err)
	at := strings.LastIndex(string(data), "precious")
	data[at] ^= 1
	must(t, os.WriteFile(logs[len(logs)-1], data, 0o600))

	broken, err := command(t, "check", "--data-dir", made).CombinedOutput()
	if err == nil || !strings.Contains(string(broken), "repair") {
		t.Errorf("a damaged folder: %s, %v; want a status other than 0 and the remedy", broken, err)
	}
	refused(t, 2, []string{"repair", "--data-dir", made, "--to", ""}, "new folder")
	saved := filepath.Join(t.TempDir(), "saved")
	if out, err := command(t, "repair", "--data-dir", made, "--to", saved).CombinedOutput(); err != nil {
		t.Fatalf("repair: %s, %v", out, err)
	}
	if now, _ := os.ReadFile(logs[len(logs)-1]); string(now) != string(data) {
		t.Error("repair changed the damaged folder")
	}
	q := start(t, "--data-dir", saved)
	now, err := q.client(t).CoreV1().ConfigMaps("default").Get(t.Context(), "precious", metav1.GetOptions{})
	if err != nil || now.UID != m.UID {
		t.Errorf("the saved object is %v, %v", now, err)
	}
	if q.config(t).BearerToken != p.config(t).BearerToken {
		t.Error("the saved folder has another identity")
	}
}

// TestDeprecatedControllerNames leaves out three controllers, sees that their work is not done, and then starts them.
func TestDeprecatedControllerNames(t *testing.T) {
	names := []string{"garbage", "namespaces", "serviceaccounts"}
	for name, leaveOut := range map[string]func(*server.Options){
		"names": func(o *server.Options) { o.Without = names },
		"fields": func(o *server.Options) {
			o.NoGarbageCollector, o.NoNamespaceDeleter, o.NoServiceAccounts = true, true, true
		},
	} {
		t.Run(name, func(t *testing.T) {
			ctx, config := t.Context(), serve(t, leaveOut).Config()
			c := clientFor(t, config)
			orphan := configMap("orphan")
			orphan.OwnerReferences = []metav1.OwnerReference{{APIVersion: "v1", Kind: "ConfigMap", Name: "gone", UID: "gone"}}
			_, err := c.CoreV1().ConfigMaps("default").Create(ctx, orphan, metav1.CreateOptions{})
			must(t, err)
			newNamespace(t, c, "deleted")
			must(t, c.CoreV1().Namespaces().Delete(ctx, "deleted", metav1.DeleteOptions{}))
			differs := func(done bool) string {
				_, garbage := c.CoreV1().ConfigMaps("default").Get(ctx, "orphan", metav1.GetOptions{})
				_, namespace := c.CoreV1().Namespaces().Get(ctx, "deleted", metav1.GetOptions{})
				_, account := c.CoreV1().ServiceAccounts("default").Get(ctx, "default", metav1.GetOptions{})
				if got := [3]bool{apierrors.IsNotFound(garbage), apierrors.IsNotFound(namespace), account == nil}; got != [3]bool{done, done, done} {
					return fmt.Sprintf("the work of %v is done: %v, want %t", names, got, done)
				}
				return ""
			}
			time.Sleep(time.Second)
			if d := differs(false); d != "" {
				t.Error(d)
			}
			set, err := controllers.Start(ctx, config, names...)
			must(t, err)
			defer set.Stop()
			eventually(t, 15*time.Second, func() string { return differs(true) })
		})
	}
}

// soundFolder returns a data folder with an empty store and credentials.
func soundFolder(t *testing.T) string {
	dir := t.TempDir()
	s, err := file.Open(file.Options{Dir: dir})
	must(t, err)
	_, err = identity.Open(dir)
	must(t, err, s.Close())
	return dir
}

func TestCheckAndRepairRefuse(t *testing.T) {
	dir, empty, taken := soundFolder(t), t.TempDir(), t.TempDir()
	theirs, inside, fresh := filepath.Join(taken, identity.FileName), filepath.Join(dir, "new"), filepath.Join(t.TempDir(), "new")
	must(t, os.WriteFile(theirs, []byte("theirs"), 0o600))
	refused(t, 1, []string{"repair", "--data-dir", dir, "--to", taken}, identity.FileName)
	if data, err := os.ReadFile(theirs); string(data) != "theirs" {
		t.Errorf("other credentials were overwritten (%v)", err)
	}
	refused(t, 1, []string{"repair", "--data-dir", dir, "--to", inside}, "outside")
	refused(t, 2, []string{"check", "--data-dir", dir, "--to", fresh}, "--to", "repair")
	refused(t, 1, []string{"check", "--data-dir", empty}, "no store")
	refused(t, 1, []string{"repair", "--data-dir", empty, "--to", fresh}, "no store")
	refused(t, 1, []string{"repair", "--data-dir", empty}, "no store")
	s, err := file.Open(file.Options{Dir: dir})
	must(t, err)
	refused(t, 1, []string{"repair", "--data-dir", dir, "--to", fresh}, "in use")
	must(t, s.Close())
	for _, path := range []string{inside, fresh} {
		if _, err := os.Stat(path); !os.IsNotExist(err) {
			t.Errorf("%s was left behind (%v)", path, err)
		}
	}
}

func TestCheckAndRepairJunk(t *testing.T) {
	for _, name := range []string{identity.FileName, "log-0000000000000001"} {
		dir, saved := soundFolder(t), filepath.Join(t.TempDir(), "saved")
		path := filepath.Join(dir, name)
		must(t, os.WriteFile(path, []byte("junk"), 0o600))
		out, err := command(t, "check", "--data-dir", dir).CombinedOutput()
		if text := string(out); err == nil || !strings.Contains(text, "problem: "+path) ||
			strings.Count(text, "apiserver repair") != 1 || !strings.Contains(text, "--to NEW") {
			t.Errorf("check: %s, %v; want the damage and one remedy", out, err)
		}
		if out, err := command(t, "repair", "--data-dir", dir, "--to", saved).Output(); err != nil || !strings.Contains(string(out), path) {
			t.Errorf("repair: %s, %v; want a note on %s", out, err, name)
		}
		if _, err := identity.Open(saved); err != nil {
			t.Error(err)
		}
		if name == identity.FileName {
			refused(t, 1, []string{"repair", "--data-dir", dir}, path, "remove it")
		}
	}
}
