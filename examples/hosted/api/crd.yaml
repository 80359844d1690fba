# Generated with controller-gen. Edit the Go types, and run:
# go -C test/release test -run TestExamplesAreGenerated -update-examples
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: databases.hosted.example.com
spec:
  group: hosted.example.com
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
          name: Status
          type: string
        - jsonPath: .status.id
          name: ID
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
                credentials:
                  minLength: 1
                  type: string
                deletionPolicy:
                  default: Retain
                  enum:
                    - Retain
                    - Delete
                  type: string
                gigabytes:
                  minimum: 1
                  type: integer
              required:
                - credentials
                - gigabytes
              type: object
            status:
              default:
                observedGeneration: -1
              properties:
                conditions:
                  items:
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  type: array
                gigabytes:
                  type: integer
                id:
                  type: string
                observedGeneration:
                  format: int64
                  type: integer
                passwordResourceVersion:
                  type: string
              type: object
          required:
            - spec
          type: object
      served: true
      storage: true
      subresources:
        status: {}
