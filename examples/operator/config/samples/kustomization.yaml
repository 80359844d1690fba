resources:
- web_v1alpha1_website.yaml
# +kubebuilder:scaffold:manifestskustomizesamples
