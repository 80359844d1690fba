resources:
- manifests.yaml
- service.yaml
- certificate.yaml
