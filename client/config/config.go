// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package config

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"strings"

	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/client-go/util/homedir"
)

// noThrottling is a QPS value that turns off client-side rate limiting. The API server limits its clients
// itself, with API Priority and Fairness.
const noThrottling = -1

// noConfig is how client-go says that there is no kubeconfig. Programs match it.
const noConfig = "invalid configuration: no configuration has been provided"

// exitFailed is the exit status of GetConfigOrDie.
const exitFailed = 1

// source is one place to load the configuration from.
type source struct {
	// applies reports whether to use this source. The first source that applies is used.
	applies func() bool
	load    func(context string) (*rest.Config, error)
}

// environment is the input of the search. Tests replace it.
type environment struct {
	flag      string
	env       string
	home      string
	inCluster func() (*rest.Config, error)
}

func currentEnvironment() environment {
	return environment{
		flag:      flagPath(),
		env:       os.Getenv(clientcmd.RecommendedConfigPathEnvVar),
		home:      homeFile(),
		inCluster: rest.InClusterConfig,
	}
}

// GetConfig loads the configuration in the order described in the package documentation. If it has no QPS
// limit, client-side rate limiting is turned off (QPS is -1).
func GetConfig() (*rest.Config, error) {
	return GetConfigWithContext("")
}

// GetConfigWithContext is like GetConfig, but uses the named context of the kubeconfig instead of the current
// one. The in-cluster configuration has no contexts and ignores the name.
func GetConfigWithContext(context string) (*rest.Config, error) {
	return currentEnvironment().config(context)
}

// GetConfigOrDie is GetConfig for main functions: after an error it prints one line and ends the process with status 1.
func GetConfigOrDie() *rest.Config {
	cfg, err := GetConfig()
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(exitFailed)
	}
	return cfg
}

func (e environment) config(context string) (*rest.Config, error) {
	var inCluster *rest.Config
	inClusterErr := errors.New("not checked")
	sources := []source{
		{func() bool { return e.flag != "" }, e.fromFlag},
		{func() bool { return e.env != "" }, e.fromEnv},
		{func() bool { inCluster, inClusterErr = e.inCluster(); return inClusterErr == nil },
			func(string) (*rest.Config, error) { return inCluster, nil }},
		{func() bool { return exists(e.home) }, e.fromHome},
	}
	for _, s := range sources {
		if !s.applies() {
			continue
		}
		cfg, err := s.load(context)
		if err != nil {
			return nil, err
		}
		if cfg.QPS == 0 {
			cfg.QPS = noThrottling
		}
		return cfg, nil
	}
	if !errors.Is(inClusterErr, rest.ErrNotInCluster) {
		return nil, fmt.Errorf(noConfig+": cannot read the token of this pod: "+
			"check automountServiceAccountToken and the file's mode, or pass --%s: %w", KubeconfigFlagName, inClusterErr)
	}
	home := e.home
	if home == "" {
		home = "~/.kube/config"
	}
	return nil, fmt.Errorf(noConfig+": pass --%s, set %s or create %s (not running in a pod: %w)",
		KubeconfigFlagName, clientcmd.RecommendedConfigPathEnvVar, home, inClusterErr)
}

func (e environment) fromFlag(context string) (*rest.Config, error) {
	origin := "--" + KubeconfigFlagName
	if !exists(e.flag) {
		return nil, notFound(e.flag, "kubeconfig from "+origin)
	}
	return load(&clientcmd.ClientConfigLoadingRules{ExplicitPath: e.flag}, context, e.flag, origin)
}

func (e environment) fromEnv(context string) (*rest.Config, error) {
	rules := &clientcmd.ClientConfigLoadingRules{}
	for _, f := range filepath.SplitList(e.env) {
		if f != "" {
			rules.Precedence = append(rules.Precedence, f)
		}
	}
	found := false
	for _, f := range rules.Precedence {
		found = found || exists(f)
	}
	if !found {
		return nil, notFound(e.env, noConfig+": kubeconfig from "+clientcmd.RecommendedConfigPathEnvVar)
	}
	return load(rules, context, e.env, clientcmd.RecommendedConfigPathEnvVar)
}

func (e environment) fromHome(context string) (*rest.Config, error) {
	return load(&clientcmd.ClientConfigLoadingRules{ExplicitPath: e.home}, context, e.home, "the home directory")
}

// load reads the kubeconfig files in rules. path and origin describe them in errors.
func load(rules *clientcmd.ClientConfigLoadingRules, context, path, origin string) (*rest.Config, error) {
	overrides := &clientcmd.ConfigOverrides{CurrentContext: context}
	cfg, err := clientcmd.NewNonInteractiveDeferredLoadingClientConfig(rules, overrides).ClientConfig()
	if err == nil {
		return cfg, nil
	}
	text := strings.Join(strings.Fields(err.Error()), " ") // clientcmd's errors can have several lines
	if clientcmd.IsEmptyConfig(err) {
		text = noConfig + ": no cluster is selected: check that the file is not empty and that its current-context exists"
	}
	return nil, &loadError{path: path, origin: origin, text: text, cause: err}
}

// notFound returns a *fs.PathError itself, because os.IsNotExist does not unwrap.
func notFound(path, what string) error {
	return &fs.PathError{Op: what + " (correct or remove the setting): open", Path: path, Err: fs.ErrNotExist}
}

// loadError is the error of an invalid kubeconfig, on one line.
type loadError struct {
	path, origin, text string
	cause              error
}

func (e *loadError) Error() string {
	return fmt.Sprintf("kubeconfig %q (from %s): %s", e.path, e.origin, e.text)
}

func (e *loadError) Unwrap() error { return e.cause }

func exists(path string) bool {
	if path == "" {
		return false
	}
	_, err := os.Stat(path)
	return !errors.Is(err, fs.ErrNotExist) // an unreadable file exists; loading it returns the error
}

// defaultHomeFile is the value of clientcmd.RecommendedHomeFile unless the program has set it.
var defaultHomeFile = filepath.Join(homedir.HomeDir(), clientcmd.RecommendedHomeDir, clientcmd.RecommendedFileName)

// homeFile returns the path of the kubeconfig in the home directory. The file may not exist.
func homeFile() string {
	if clientcmd.RecommendedHomeFile != defaultHomeFile {
		return clientcmd.RecommendedHomeFile
	}
	home := homedir.HomeDir()
	if home == "" {
		u, err := user.Current() // the variable is not set in some containers
		if err != nil {
			return ""
		}
		home = u.HomeDir
	}
	return filepath.Join(home, clientcmd.RecommendedHomeDir, clientcmd.RecommendedFileName)
}
