---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    controller-gen.kubebuilder.io/version: v0.23.0
  name: pools.web.example.com
spec:
  group: web.example.com
  names:
    kind: Pool
    listKind: PoolList
    plural: pools
    singular: pool
  scope: Namespaced
  versions:
  - name: v1
    schema:
      openAPIV3Schema:
        properties:
          apiVersion:
            type: string
          kind:
            type: string
          metadata:
            type: object
          spec:
            properties:
              bucket:
                type: string
                x-kubernetes-validations:
                - rule: self == oldSelf
              replicas:
                default: 1
                format: int32
                type: integer
              ttl:
                type: string
                x-kubernetes-validations:
                - message: must be a positive duration, such as 90m or 168h
                  rule: duration(self) > duration('0s')
            type: object
            x-kubernetes-validations:
            - message: bucket cannot be added or removed
              rule: has(self.bucket) == has(oldSelf.bucket)
          status:
            properties:
              replicas:
                format: int32
                type: integer
              selector:
                type: string
            type: object
        required:
        - spec
        type: object
    served: true
    storage: true
    subresources:
      scale:
        labelSelectorPath: .status.selector
        specReplicasPath: .spec.replicas
        statusReplicasPath: .status.replicas
      status: {}
