resources:
- service.yaml
- manifests.yaml
