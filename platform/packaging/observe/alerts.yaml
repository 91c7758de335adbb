# Prometheus alerting rules. The severity page requires immediate action, and ticket can wait until working hours.
groups:
  - name: weir
    rules:
      - alert: WeirPipelineFailed
        expr: weir_pipeline_state{state="failed"} == 1
        for: 1m
        labels: {severity: page}
        annotations:
          summary: '{{ $labels.namespace }}/{{ $labels.pipeline }} has failed and is not processing records'
          do: 'weir why {{ $labels.pipeline }} --namespace {{ $labels.namespace }} shows the cause; fix it, then run weir pipeline resume'
      - alert: WeirPipelineRestarts
        expr: increase(weir_pipeline_restarts_total[15m]) > 3
        labels: {severity: page}
        annotations:
          summary: '{{ $labels.namespace }}/{{ $labels.pipeline }} is restarting repeatedly'
          do: 'weir pipeline status {{ $labels.pipeline }} shows the reason for the last restart'
      - alert: WeirCheckpointStuck
        expr: weir_checkpoint_stuck == 1
        for: 1m
        labels: {severity: page}
        annotations:
          summary: 'a checkpoint of {{ $labels.namespace }}/{{ $labels.pipeline }} cannot be written, so its output is not being published'
          do: 'run weir doctor to check the object store'
      - alert: WeirCheckpointsOld
        expr: >-
          time() - weir_checkpoint_last_committed_seconds > 300
          and on (namespace, pipeline) sum by (namespace, pipeline) (rate(weir_operator_records_in_total[5m])) > 0
        for: 5m
        labels: {severity: page}
        annotations:
          summary: '{{ $labels.namespace }}/{{ $labels.pipeline }} is processing records, but has not completed a checkpoint for more than five minutes'
          do: 'weir why {{ $labels.pipeline }} shows which task and input are delaying the checkpoint'
      - alert: WeirLagGrows
        expr: >-
          sum by (namespace, pipeline) (weir_source_lag_records) > 10000
          and sum by (namespace, pipeline) (deriv(weir_source_lag_records[15m])) > 0
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: '{{ $labels.namespace }}/{{ $labels.pipeline }} is falling behind: its lag is {{ $value }} records'
          do: 'weir why {{ $labels.pipeline }} shows the bottleneck; increase the parallelism or optimize the function'
      - alert: WeirDeadLetters
        expr: sum by (namespace, pipeline) (increase(weir_operator_dead_letters_total[15m])) > 0
        labels: {severity: ticket}
        annotations:
          summary: '{{ $labels.namespace }}/{{ $labels.pipeline }} is producing dead letters'
          do: 'weir deadletter list {{ $labels.pipeline }} shows the reasons; fix the cause, then run weir deadletter replay'
      - alert: WeirDeadLettersDropped
        expr: weir_pipeline_dead_letters_dropped > 0
        labels: {severity: ticket}
        annotations:
          summary: 'dead letters of {{ $labels.namespace }}/{{ $labels.pipeline }} were removed by retention before they were viewed'
          do: 'increase the retention of the dead-letter topic with weir topic set TOPIC --max-age or --max-bytes'
      - alert: WeirControllerDown
        expr: min by (controller) (weir_controller_up) == 0
        for: 2m
        labels: {severity: page}
        annotations:
          summary: 'controller {{ $labels.controller }} is not responding; another failure may cause the loss of the quorum'
          do: 'restart or replace the controller; see weir controller list'
      - alert: WeirNoLeader
        expr: count(weir_catalog_entries_total) > 0 unless count(weir_workers)
        for: 1m
        labels: {severity: page}
        annotations:
          summary: 'the cluster has no leader, so checkpoints and catalog changes cannot be committed'
          do: 'run weir doctor and weir controller list'
      - alert: WeirWorkerLost
        expr: weir_workers_lost > 0
        for: 2m
        labels: {severity: ticket}
        annotations:
          summary: '{{ $value }} workers have failed and have not rejoined'
          do: 'weir worker list shows the lost workers and their pipelines; restart the workers'
      - alert: WeirLogRefuses
        expr: weir_nats_disk_full == 1
        for: 1m
        labels: {severity: page}
        annotations:
          summary: 'topics at {{ $labels.instance }} are rejecting records because the disk is full'
          do: 'free up disk space or reduce topic retention; see weir doctor'
      - alert: WeirNoFreeSlots
        expr: weir_slots_free == 0 and weir_slots > 0
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: 'no slots are free, so some pipelines could not restart if a worker failed'
          do: 'start another worker'
      - alert: WeirQuotaNearlyUsed
        expr: weir_namespace_used / weir_namespace_limit > 0.9
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: 'namespace {{ $labels.namespace }} has used {{ $value | humanizePercentage }} of its quota for {{ $labels.limit }}'
          do: 'delete unused resources, or raise the quota with weir namespace limit {{ $labels.namespace }}'
      - alert: WeirCertificateExpires
        expr: weir_tls_certificate_expiry_seconds - time() < 14 * 86400
        labels: {severity: ticket}
        annotations:
          summary: 'the certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}'
          do: 'replace the certificate files; no restart is required'
      - alert: WeirWorkerTokenExpires
        expr: weir_worker_token_expiry_seconds - time() < 14 * 86400
        labels: {severity: ticket}
        annotations:
          summary: 'a worker token expires in {{ $value | humanizeDuration }}, and the workers that use it will then stop'
          do: 'weir doctor shows the token ID; restart the workers with a new token, then run weir token revoke ID'
      - alert: WeirStoreFails
        expr: sum by (instance, operation) (rate(weir_blob_errors_total[5m])) > 0
        for: 5m
        labels: {severity: page}
        annotations:
          summary: '{{ $labels.operation }} requests to the object store are failing at {{ $labels.instance }}'
          do: 'run weir doctor to check the object store'
      - alert: WeirLogUnsynced
        expr: weir_nats_unsynced_seconds > 1
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: 'the NATS disk is slow: a power failure could lose up to {{ $value | humanizeDuration }} of records'
          do: 'use a faster disk, or remove --durability interval'
      - alert: WeirFunctionsQuarantined
        expr: sum by (namespace, pipeline) (weir_function_quarantined) > 0
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: '{{ $value }} function addresses of {{ $labels.namespace }}/{{ $labels.pipeline }} are quarantined because their calls are failing'
          do: 'weir function quarantine list --namespace {{ $labels.namespace }} shows the errors'
