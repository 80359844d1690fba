resources:
- bases/web.example.com_websites.yaml
# +kubebuilder:scaffold:crdkustomizeresource
patches:
# +kubebuilder:scaffold:crdkustomizewebhookpatch
configurations:
- kustomizeconfig.yaml
