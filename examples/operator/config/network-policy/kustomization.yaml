resources:
- ingress.yaml
