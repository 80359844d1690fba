apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: databases.hosted.example.com
spec:
  group: hosted.example.com
  scope: Namespaced
  names: {kind: Database, plural: databases}
  versions:
  - name: v1
    served: true
    storage: true
    subresources: {status: {}}
    additionalPrinterColumns:
    - {name: Ready, type: string, jsonPath: '.status.conditions[?(@.type=="Ready")].status'}
    - {name: Status, type: string, jsonPath: '.status.conditions[?(@.type=="Ready")].message'}
    - {name: ID, type: string, jsonPath: .status.id}
    schema:
      openAPIV3Schema:
        type: object
        required: [spec]
        properties:
          spec:
            type: object
            required: [gigabytes, credentials]
            properties:
              gigabytes: {type: integer, minimum: 1}
              credentials: {type: string, minLength: 1}
              deletionPolicy: {type: string, enum: [Retain, Delete], default: Retain}
          status:
            type: object
            default: {observedGeneration: -1}
            properties:
              observedGeneration: {type: integer, format: int64}
              conditions:
                type: array
                items: {type: object, x-kubernetes-preserve-unknown-fields: true}
              id: {type: string}
              gigabytes: {type: integer}
              passwordResourceVersion: {type: string}
