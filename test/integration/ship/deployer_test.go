// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

//go:build unix

package ship_test

import (
	"bufio"
	"fmt"
	"io"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// A deployer who may get bindings, but not list them, has all three guards.
func TestDeployerWhoMayNotList(t *testing.T) {
	f := newFixture(t)
	f.send("create", namespace("a"), namespace("b"))
	f.kubectl("create clusterrole ci --verb=get,create,patch,delete " +
		"--resource=namespaces,serviceaccounts,secrets,deployments,roles,rolebindings,clusterroles,clusterrolebindings")
	f.kubectl("create clusterrolebinding ci --user=ci --clusterrole=ci")
	harness.Eventually(t, "the role is in force", func() error {
		_, err := f.tryKubectl("auth can-i --as=ci get secrets")
		return err
	})
	watching := func(places ...string) string {
		flag := `args: ["--watch-namespaces=` + strings.Join(places, ",") + `"]`
		return documents(forNamespaces("home", places...), deployment("home")+"\n        "+flag)
	}
	forAll := documents(forAllNamespaces("home"), deployment("home"))
	f.mustMake("deploy", forAll)
	f.setKubectl("kubectl --as=ci")

	_, err := f.make("deploy", forAllNamespaces("second"))
	wantErrorWith(t, err, "permissions of the operator in the namespace home", "Nothing was changed")

	out := f.mustMake("deploy", watching("a", "b"))
	expect.Contains(t, "output", out, "note: you may not list rolebindings, so it is unknown whether one named "+bindingName)
	f.wantBindings("after the restriction", "a b")
	f.mustMake("deploy", watching("a"))
	f.wantBindings("after a further restriction", "a")

	// The running operator's flag may have its value in a word of its own.
	f.mustMake("deploy", strings.Replace(watching("a", "b"), "--watch-namespaces=", `--watch-namespaces", "`, 1))
	f.mustMake("deploy", watching("a"))
	f.wantBindings("after a restriction of --watch-namespaces a,b", "a")

	_, err = f.make("deploy", forAll)
	wantErrorWith(t, err, "installed only for a,", "Nothing was changed")
	f.mustMake("deploy CONFIG=config/default", forAll)
	f.wantBindings("after a deploy with CONFIG", "*")

	f.mustMake("undeploy", forAll)
	f.wantBindings("after make undeploy", "")
}

// kubectl reads these preferences from 1.34 on. With an older one, this shows that it accepts the
// flags that override them.
func TestPreferencesOfKubectl(t *testing.T) {
	f := newFixture(t)
	f.setBases(backups)
	restricted := documents(forNamespaces("home", "default"), backups)

	for _, defaults := range []string{
		`[{command: delete, options: [{name: interactive, default: "true"}]}]`,
		`[{command: delete, options: [{name: dry-run, default: server}]}, {command: apply, options: [{name: dry-run, default: server}]},` +
			`{command: get, options: [{name: selector, default: team=mine}]}]`,
	} {
		user := f.withPreferences(defaults)

		user.mustMake("deploy", forAllNamespaces("home"), backups)
		user.mustMake("deploy", restricted)
		f.wantBindings("after the restriction with "+defaults, "default")

		user.mustMake("uninstall undeploy", restricted)
		f.wantBindings("after make undeploy with "+defaults, "")
		expect.Equal(t, "left with "+defaults, f.kubectl("get crd/backups.acme.io namespace/home --ignore-not-found"), "")
	}
}

// A preference for orphaning would leave the operator's pods running after make undeploy. Like the
// test above, this shows with an older kubectl only that it accepts the flag.
func TestPreferenceForOrphans(t *testing.T) {
	f := newFixture(t)
	f.mustMake("deploy", account("default"))
	uid := f.kubectl("get serviceaccount manager --output=jsonpath={.metadata.uid}")
	f.send("create", "apiVersion: v1\nkind: ConfigMap\n"+
		"metadata: {name: child, ownerReferences: [{apiVersion: v1, kind: ServiceAccount, name: manager, uid: "+uid+"}]}")
	user := f.withPreferences("[{command: delete, options: [{name: cascade, default: orphan}]}]")

	user.mustMake("undeploy", account("default"))

	// The garbage collector may not have deleted the child yet.
	if child := f.kubectl("get configmap child --ignore-not-found --output=yaml"); child != "" {
		expect.Contains(t, "the child, which must keep its owner", child, uid)
	}
}

// withPreferences returns the fixture of a user whose kuberc has defaults. The file is in that user's
// home, because kubectl 1.34 ignores a path in KUBERC.
func (f fixture) withPreferences(defaults string) fixture {
	f.t.Helper()
	writeFile(f.t, filepath.Join(f.dir, ".kube/kuberc"), "apiVersion: kubectl.config.k8s.io/v1beta1\nkind: Preference\ndefaults: "+defaults)
	f.env = append(slices.Clone(f.env), "KUBERC=", "HOME="+f.dir)
	return f
}

// loginScript is a credential plugin. The first time, it prompts, waits for the file "answer", and
// leaves a program running that has its standard error, as a browser would. That program ends with
// the test's directory.
const loginScript = `
if [ ! -e logged-in ]; then
	printf 'Open the page, and log in: ' >&2
	until [ -e answer ] || [ ! -e "$PWD/login.sh" ]; do sleep 0.1; done
	while [ -e "$PWD/login.sh" ]; do sleep 1; done >/dev/null </dev/null &
	: >logged-in
fi
echo '{"apiVersion": "client.authentication.k8s.io/v1beta1", "kind": "ExecCredential", "status": {"token": "%s"}}'
`

// The user sees the prompt of a credential plugin while it waits, and the deploy then succeeds.
func TestCredentialPluginThatPrompts(t *testing.T) {
	f := newFixture(t)
	f.send("create", account("default"))
	f.kubectl("create clusterrolebinding admin --clusterrole=cluster-admin --serviceaccount=default:manager")
	writeFile(t, filepath.Join(f.dir, "login.sh"), fmt.Sprintf(loginScript, f.kubectl("create token manager")))
	f.kubectl("config set-credentials person --exec-api-version=client.authentication.k8s.io/v1beta1 --exec-command=sh --exec-arg=login.sh")
	writeFile(t, filepath.Join(f.dir, "manifests.yaml"), forAllNamespaces("home"))

	cmd := exec.CommandContext(t.Context(), shipCommand, "deploy", "manifests.yaml", "operator", "kubectl", "--user=person")
	cmd.Dir, cmd.Env = f.dir, append(cmd.Environ(), f.env...)
	pipe, err := cmd.StderrPipe()
	harness.Must(t, err, cmd.Start())
	limit := time.AfterFunc(harness.Timeout, func() { _ = cmd.Process.Kill() }) // the reads below then fail

	stderr := bufio.NewReader(pipe)
	prompt, err := stderr.ReadString(':')
	limit.Stop()
	expect.Equal(t, "prompt", prompt, "Open the page, and log in:")
	harness.Must(t, err)

	writeFile(t, filepath.Join(f.dir, "answer"), "")
	rest, err := io.ReadAll(stderr)
	harness.Must(t, err)
	expect.ErrorIs(t, "the deploy, which printed "+string(rest), cmd.Wait(), nil)
	f.wantBindings("after the login", "*")
}
