# Generated with controller-gen. Edit the Go types, and run:
# go -C test/release test -run TestExamplesAreGenerated -update-examples
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: databases.data.example.com
spec:
  group: data.example.com
  names:
    kind: Database
    listKind: DatabaseList
    plural: databases
    singular: database
  scope: Namespaced
  versions:
    - additionalPrinterColumns:
        - jsonPath: .status.conditions[?(@.type=="Ready")].status
          name: Ready
          type: string
        - jsonPath: .status.conditions[?(@.type=="Ready")].message
          name: Message
          type: string
      name: v1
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
                image:
                  minLength: 1
                  type: string
                maxReplicas:
                  format: int32
                  minimum: 0
                  type: integer
                replicas:
                  default: 1
                  format: int32
                  minimum: 1
                  type: integer
                storage:
                  pattern: ^[1-9][0-9]{0,5}(Mi|Gi|Ti)$
                  type: string
                storageClass:
                  type: string
              required:
                - image
                - storage
              type: object
            status:
              default:
                observedGeneration: -1
              properties:
                conditions:
                  items:
                    properties:
                      lastTransitionTime:
                        format: date-time
                        type: string
                      message:
                        type: string
                      observedGeneration:
                        format: int64
                        type: integer
                      reason:
                        type: string
                      status:
                        type: string
                      type:
                        type: string
                    required:
                      - lastTransitionTime
                      - message
                      - reason
                      - status
                      - type
                    type: object
                  type: array
                  x-kubernetes-list-map-keys:
                    - type
                  x-kubernetes-list-type: map
                observedGeneration:
                  format: int64
                  type: integer
              type: object
          required:
            - spec
          type: object
          x-kubernetes-validations:
            - message: the name must have at most 40 characters
              rule: self.metadata.name.size() <= 40
            - message: the name must be a DNS label that starts with a letter
              rule: self.metadata.name.matches('^[a-z]([-a-z0-9]*[a-z0-9])?$')
      served: true
      storage: true
      subresources:
        status: {}
