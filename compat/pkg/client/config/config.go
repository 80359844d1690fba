// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package config

import (
	"errors"
	"os"
	"strings"

	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"

	"github.com/wherry-dev/wherry/client/config"
	"github.com/wherry-dev/wherry/client/log"
)

// GetConfig loads the configuration for the API server.
//
// It returns client-go's errors unwrapped, because clientcmd.IsEmptyConfig and
// clientcmd.IsConfigurationInvalid do not recognize wrapped errors. The more detailed message,
// which names the file and suggests a fix, is logged instead.
func GetConfig() (*rest.Config, error) { return GetConfigWithContext("") }

// GetConfigWithContext is like GetConfig, but uses the named context of the kubeconfig instead of
// the current one.
func GetConfigWithContext(context string) (*rest.Config, error) {
	cfg, err := config.GetConfigWithContext(context)
	if err == nil {
		return cfg, nil
	}

	log.Log.WithName("config").Info("Cannot load a kubeconfig", "reason", err.Error())

	if strings.HasPrefix(err.Error(), "invalid configuration: no configuration has been provided") {
		// There is no kubeconfig. Only client-go can construct the error for that case, so let it
		// validate an empty configuration.
		return nil, clientcmd.Validate(clientcmdapi.Config{})
	}
	if cause := errors.Unwrap(err); cause != nil && !os.IsNotExist(err) {
		return nil, cause
	}
	return nil, err
}
