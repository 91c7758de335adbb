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
                  description: The Weir namespace, which is independent of the Kubernetes namespace.
                  x-kubernetes-validations:
                    - {rule: self == oldSelf, message: delete the resource and make another}
                suspend:
                  type: boolean
                  description: Stops the pipeline and keeps its state.
            status:
              type: object
              properties:
                observedGeneration: {type: integer, format: int64}
                state: {type: string}
                message: {type: string}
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
