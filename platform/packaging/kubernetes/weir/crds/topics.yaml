apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: topics.weirstream.github.io
spec:
  group: weirstream.github.io
  scope: Namespaced
  names: {kind: Topic, listKind: TopicList, plural: topics, singular: topic, categories: [weir]}
  versions:
    - name: v1
      served: true
      storage: true
      subresources: {status: {}}
      additionalPrinterColumns:
        - {name: Ready, type: string, jsonPath: '.status.conditions[?(@.type=="Ready")].status'}
        - {name: State, type: string, jsonPath: .status.state}
        - {name: Message, type: string, jsonPath: .status.message}
        - {name: Age, type: date, jsonPath: .metadata.creationTimestamp}
      schema:
        openAPIV3Schema:
          type: object
          description: A Weir topic.
          required: [spec]
          properties:
            spec:
              type: object
              x-kubernetes-validations:
                - rule: has(self.name) == has(oldSelf.name) && (!has(self.name) || self.name == oldSelf.name)
                  message: the name is immutable; create another resource
                - rule: '!has(self.replicas) || has(oldSelf.replicas) && self.replicas == oldSelf.replicas'
                  message: the number of replicas is immutable
              properties:
                name:
                  type: string
                  maxLength: 253
                  description: The name of the topic. The default is the name of the resource.
                namespace:
                  type: string
                  default: default
                  description: The Weir namespace. The operator's namespace mapping can restrict it.
                  x-kubernetes-validations:
                    - {rule: self == oldSelf, message: the namespace is immutable; delete the resource and create another}
                partitions: {type: integer, minimum: 1, maximum: 256, description: The number of partitions. The default is 8. Immutable.}
                layout: {type: string, enum: [frames, records], description: The storage layout. The default is frames. Immutable.}
                replicas: {type: integer, minimum: 1, maximum: 5, description: The number of NATS servers that store the topic. Immutable.}
                streams: {type: integer, minimum: 1, maximum: 32, description: The number of JetStream streams. The default is 1. Immutable.}
                maxAge:
                  type: string
                  pattern: ^[0-9]+[smhd]$
                  description: How long records are retained, such as 12h or 7d. The default is unlimited.
                maxBytes:
                  type: string
                  pattern: ^[0-9]+(Ki|Mi|Gi|Ti)?$
                  description: The size above which the oldest records are deleted, such as 10Gi. The default is unlimited.
                tiering:
                  type: object
                  description: Moves older records to the object store. Removing the field does not turn tiering off.
                  properties:
                    localBytes:
                      type: string
                      description: The size limit in NATS. The default is 256Mi.
                    localAge:
                      type: string
                      description: The age at which records are moved even if there is room, such as 1h.
                    compact:
                      type: boolean
                      description: Keeps only the last record of each key in the object store.
                    tombstoneRetention:
                      type: string
                      description: How long compaction keeps deletions. The default is 7d.
                deletionPolicy:
                  type: string
                  enum: [Delete, Retain]
                  description: Whether deleting the resource deletes the topic and its records. The default is Retain.
            status:
              type: object
              properties:
                observedGeneration: {type: integer, format: int64}
                state: {type: string}
                message: {type: string}
                owner: {type: string, description: A copy of the annotation weirstream.github.io/owner.}
                conditions:
                  type: array
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys: [type]
                  items:
                    type: object
                    required: [type, status, reason, message, lastTransitionTime]
                    properties:
                      type: {type: string}
                      status: {type: string, enum: ['True', 'False', Unknown]}
                      reason: {type: string}
                      message: {type: string}
                      observedGeneration: {type: integer, format: int64}
                      lastTransitionTime: {type: string, format: date-time}
