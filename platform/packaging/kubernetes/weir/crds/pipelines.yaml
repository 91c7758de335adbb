apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: pipelines.weirstream.github.io
spec:
  group: weirstream.github.io
  scope: Namespaced
  names: {kind: Pipeline, listKind: PipelineList, plural: pipelines, singular: pipeline, categories: [weir]}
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
          description: A Weir pipeline with the same name as this resource.
          required: [spec]
          properties:
            spec:
              type: object
              required: [file]
              properties:
                file:
                  type: string
                  minLength: 1
                  description: A pipeline file or SQL script, as accepted by weir pipeline apply.
                namespace:
                  type: string
                  default: default
                  description: The Weir namespace. The operator's namespace mapping can restrict it.
                  x-kubernetes-validations:
                    - {rule: self == oldSelf, message: the namespace is immutable; delete the resource and create another}
                suspend:
                  type: boolean
                  description: Stops the pipeline and keeps its state.
                backfill:
                  type: boolean
                  description: Recomputes the results that a change to the file affects, like weir pipeline apply --backfill.
                allowDroppedState:
                  type: boolean
                  description: Accepts one change that discards state. To accept another, remove the field and set it again.
                deletionPolicy:
                  type: string
                  enum: [Delete, Discard, Retain]
                  description: Whether deleting the resource deletes the pipeline and its state. The default, Delete, waits for pending rows, workflows and unread messages, and Discard drops them.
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
