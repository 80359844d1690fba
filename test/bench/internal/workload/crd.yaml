apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: apps.bench.example.com
spec:
  group: bench.example.com
  names: {kind: App, plural: apps}
  scope: Namespaced
  versions:
    - name: v1
      served: true
      storage: true
      subresources: {status: {}}
      schema:
        openAPIV3Schema:
          type: object
          properties:
            spec:
              type: object
              properties:
                replicas: {type: integer}
                config: {type: object, additionalProperties: {type: string}}
                pod:
                  type: object
                  x-kubernetes-preserve-unknown-fields: true
                  properties:
                    containers:
                      type: array
                      x-kubernetes-list-type: map
                      x-kubernetes-list-map-keys: [name]
                      items:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                        required: [name]
                        properties: {name: {type: string}}
            status:
              type: object
              x-kubernetes-preserve-unknown-fields: true
