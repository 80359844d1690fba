# Generated with controller-gen. Edit the Go types, and run:
# go -C test/release test -run TestExamplesAreGenerated -update-examples
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: accounts.patterns.example.com
spec:
  group: patterns.example.com
  names:
    kind: Account
    listKind: AccountList
    plural: accounts
    singular: account
  scope: Namespaced
  versions:
    - additionalPrinterColumns:
        - jsonPath: .status.conditions[?(@.type=="Ready")].status
          name: Ready
          type: string
        - jsonPath: .status.conditions[?(@.type=="Ready")].message
          name: Status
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
                deletionPolicy:
                  default: Retain
                  enum:
                    - Retain
                    - Delete
                  type: string
                instance:
                  pattern: ^[a-z][-a-z0-9]{0,51}$
                  type: string
                  x-kubernetes-validations:
                    - message: create a new Account instead
                      rule: self == oldSelf
                readOnly:
                  type: boolean
              required:
                - instance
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
                observedGeneration:
                  format: int64
                  type: integer
              type: object
          required:
            - spec
          type: object
          x-kubernetes-validations:
            - message: the name must have at most 63 characters
              rule: self.metadata.name.size() <= 63
      served: true
      storage: true
      subresources:
        status: {}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: backups.patterns.example.com
spec:
  group: patterns.example.com
  names:
    kind: Backup
    listKind: BackupList
    plural: backups
    singular: backup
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
                history:
                  minimum: 1
                  type: integer
                hours:
                  maximum: 8760
                  minimum: 1
                  type: integer
                job:
                  properties:
                    args:
                      items:
                        type: string
                      type: array
                    image:
                      minLength: 1
                      type: string
                  required:
                    - image
                  type: object
              required:
                - history
                - hours
                - job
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
                lastRun:
                  format: date-time
                  type: string
                lastSuccess:
                  format: date-time
                  type: string
                observedGeneration:
                  format: int64
                  type: integer
              type: object
          required:
            - spec
          type: object
          x-kubernetes-validations:
            - message: the name must have at most 52 characters
              rule: self.metadata.name.size() <= 52
      served: true
      storage: true
      subresources:
        status: {}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: brokers.patterns.example.com
spec:
  group: patterns.example.com
  names:
    kind: Broker
    listKind: BrokerList
    plural: brokers
    singular: broker
  scope: Namespaced
  versions:
    - additionalPrinterColumns:
        - jsonPath: .status.members
          name: Members
          type: integer
        - jsonPath: .status.conditions[?(@.type=="Ready")].status
          name: Ready
          type: string
        - jsonPath: .status.conditions[?(@.type=="Ready")].message
          name: Status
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
                config:
                  type: string
                image:
                  minLength: 1
                  type: string
                members:
                  format: int32
                  maximum: 100
                  minimum: 1
                  type: integer
                storage:
                  pattern: ^[1-9][0-9]{0,5}(Mi|Gi|Ti)$
                  type: string
                storageClass:
                  type: string
              required:
                - image
                - members
                - storage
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
                members:
                  format: int32
                  type: integer
                observedGeneration:
                  format: int64
                  type: integer
              type: object
          required:
            - spec
          type: object
          x-kubernetes-validations:
            - message: the name must start with a letter, and have no dot and at most 52 characters
              rule: self.metadata.name.matches('^[a-z][-a-z0-9]{0,51}$')
      served: true
      storage: true
      subresources:
        status: {}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: instances.patterns.example.com
spec:
  group: patterns.example.com
  names:
    kind: Instance
    listKind: InstanceList
    plural: instances
    singular: instance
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
                image:
                  minLength: 1
                  type: string
                suspend:
                  type: boolean
              required:
                - image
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
                observedGeneration:
                  format: int64
                  type: integer
              type: object
          required:
            - spec
          type: object
          x-kubernetes-validations:
            - message: the name must start with a letter, and have no dot and at most 52 characters
              rule: self.metadata.name.matches('^[a-z][-a-z0-9]{0,51}$')
      served: true
      storage: true
      subresources:
        status: {}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: remoteapps.patterns.example.com
spec:
  group: patterns.example.com
  names:
    kind: RemoteApp
    listKind: RemoteAppList
    plural: remoteapps
    singular: remoteapp
  scope: Namespaced
  versions:
    - additionalPrinterColumns:
        - jsonPath: .status.conditions[?(@.type=="Ready")].status
          name: Ready
          type: string
        - jsonPath: .status.conditions[?(@.type=="Ready")].reason
          name: Reason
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
                kubeconfigSecret:
                  maxLength: 253
                  minLength: 1
                  type: string
                  x-kubernetes-validations:
                    - message: create a new RemoteApp instead
                      rule: self == oldSelf
              required:
                - image
                - kubeconfigSecret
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
                observedGeneration:
                  format: int64
                  type: integer
              type: object
          required:
            - spec
          type: object
          x-kubernetes-validations:
            - message: the name must have at most 63 characters
              rule: self.metadata.name.size() <= 63
      served: true
      storage: true
      subresources:
        status: {}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: restarts.patterns.example.com
spec:
  group: patterns.example.com
  names:
    kind: Restart
    listKind: RestartList
    plural: restarts
    singular: restart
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
                job:
                  properties:
                    args:
                      items:
                        type: string
                      type: array
                    image:
                      minLength: 1
                      type: string
                  required:
                    - image
                  type: object
                statefulSet:
                  maxLength: 253
                  minLength: 1
                  type: string
              required:
                - statefulSet
              type: object
              x-kubernetes-validations:
                - message: create a new Restart instead
                  rule: self == oldSelf
            status:
              default:
                observedGeneration: -1
              properties:
                attempts:
                  type: integer
                conditions:
                  items:
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  type: array
                deadline:
                  format: date-time
                  type: string
                failure:
                  type: string
                observedGeneration:
                  format: int64
                  type: integer
                phase:
                  enum:
                    - Preparing
                    - Planning
                    - Deleting
                    - Starting
                    - Succeeded
                    - Failed
                  type: string
                pods:
                  items:
                    properties:
                      name:
                        type: string
                      uid:
                        type: string
                    type: object
                  type: array
              type: object
          required:
            - spec
          type: object
          x-kubernetes-validations:
            - message: the name must have at most 55 characters
              rule: self.metadata.name.size() <= 55
      served: true
      storage: true
      subresources:
        status: {}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: routes.patterns.example.com
spec:
  group: patterns.example.com
  names:
    kind: Route
    listKind: RouteList
    plural: routes
    singular: route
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
                host:
                  minLength: 1
                  type: string
                secret:
                  minLength: 1
                  type: string
                service:
                  pattern: ^[a-z]([-a-z0-9]{0,61}[a-z0-9])?$
                  type: string
              required:
                - host
                - secret
                - service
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
                host:
                  type: string
                observedGeneration:
                  format: int64
                  type: integer
              type: object
          required:
            - spec
          type: object
      served: true
      storage: true
      subresources:
        status: {}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: tokens.patterns.example.com
spec:
  group: patterns.example.com
  names:
    kind: Token
    listKind: TokenList
    plural: tokens
    singular: token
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
                hours:
                  maximum: 8760
                  minimum: 1
                  type: integer
              required:
                - hours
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
                lastRotation:
                  format: date-time
                  type: string
                observedGeneration:
                  format: int64
                  type: integer
              type: object
          required:
            - spec
          type: object
      served: true
      storage: true
      subresources:
        status: {}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: traces.patterns.example.com
spec:
  group: patterns.example.com
  names:
    kind: Trace
    listKind: TraceList
    plural: traces
    singular: trace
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
                app:
                  type: string
              required:
                - app
              type: object
            status:
              properties:
                nodes:
                  items:
                    properties:
                      message:
                        type: string
                      name:
                        type: string
                      observedGeneration:
                        format: int64
                        type: integer
                      reason:
                        type: string
                    required:
                      - name
                    type: object
                  type: array
                  x-kubernetes-list-map-keys:
                    - name
                  x-kubernetes-list-type: map
              type: object
          required:
            - spec
          type: object
      served: true
      storage: true
      subresources:
        status: {}
