{{- /* The conditions of the table in docs/operating/monitoring.md. */}}
{{- with .Values.alerts }}
{{- if .enabled }}
{{- $job := printf "job=\"%s/%s-nodes\"" $.Release.Namespace $.Release.Name }}
{{- /* Alertmanager routes and groups by these. Each rule sets them, because absent(), sum() and vector() drop the labels of a series. */}}
{{- $routing := printf "namespace: %q, release: %q" $.Release.Namespace $.Release.Name }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  {{- include "minimilvus.metadata" (list $ "nodes") | nindent 2 }}
  {{- with .labels }}{{ toYaml . | nindent 4 }}{{ end }}
spec:
  selector:
    matchLabels:
      {{- include "minimilvus.labels" (list $ "") | nindent 6 }}
      app.kubernetes.io/part-of: minimilvus-nodes
  podMetricsEndpoints: [{ port: http }]
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  {{- include "minimilvus.metadata" (list $ "alerts") | nindent 2 }}
  {{- with .labels }}{{ toYaml . | nindent 4 }}{{ end }}
spec:
  groups:
    - name: minimilvus
      rules:
        - alert: MiniMilvusNoLeader
          expr: absent(minimilvus_cluster_leader{ {{- $job }}} == 1)
          for: 2m
          labels: { severity: critical, {{ $routing }} }
          annotations: { summary: "No coordinator reports that it leads, so faults and broken links are not reported either." }
        {{- /* Prometheus sees a dead process even without a leader. The leader also sees one that runs but has left the cluster. */}}
        {{- $needed := dict "proxy" 1 "streamingnode" 1 "querynode" 1 "datanode" 1 "logstore" (int $.Values.logStore.replicas) }}
        {{- range $role, $count := $needed }}
        {{- if $count }}
        - alert: {{ eq $role "logstore" | ternary "MiniMilvusLogStoreDown" "MiniMilvusRoleWithoutNode" }}
          expr: |
            (sum(up{ {{- $job }}, container="{{ $role }}"}) or vector(0)) < {{ $count }}
            {{- if ne $role "proxy" }}
              or (sum(minimilvus_cluster_node_up{ {{- $job }}, role="{{ $role }}"}) or vector(0)) < {{ $count }}
                and on () minimilvus_cluster_leader{ {{- $job }}} == 1
            {{- end }}
          {{- if eq $role "logstore" }}
          for: 5m
          labels: { severity: critical, {{ $routing }} }
          annotations: { summary: "Fewer than {{ $count }} log stores are up. Appends fail without a majority of a segment's replicas." }
          {{- else }}
          for: 2m
          labels: { severity: critical, role: {{ $role }}, {{ $routing }} }
          annotations: { summary: "No {{ $role }} is up." }
          {{- end }}
        {{- end }}
        {{- end }}
        {{- if ($.Values.backup).claimName }}
        {{- $cronJob := printf "namespace=\"%s\", cronjob=\"%s-backup\"" $.Release.Namespace $.Release.Name }}
        {{- $hours := .backupAgeHours | default 36 | int }}
        - alert: MiniMilvusBackupTooOld
          expr: |
            absent(time() - (
              max(kube_cronjob_status_last_successful_time{ {{- $cronJob }}})
                or max(kube_cronjob_created{ {{- $cronJob }}})) < {{ mul $hours 3600 }})
          for: 15m
          labels: { severity: critical, {{ $routing }} }
          annotations: { summary: "No complete backup in {{ $hours }} hours, or kube-state-metrics does not report the CronJob." }
        {{- end }}
        {{- range $kind, $metric := dict "Disk" "minimilvus_woodpecker_disk" "Memory" "minimilvus_woodpecker_memory" "Backlog" "milvus_streamingnode_wal_backlog" }}
        - alert: MiniMilvus{{ $kind }}Pressure
          expr: {{ $metric }}_pressure{ {{- $job }}} > 0
          for: 10m
          labels: { severity: warning, {{ $routing }} }
          annotations: { summary: "Appends are delayed, and at 1 they are rejected." }
        {{- end }}
        {{- if not $.Values.logStore.replicas }}
        - alert: MiniMilvusFlushBudgetSpent
          expr: minimilvus_woodpecker_flush_budget{ {{- $job }}} < 10
          for: 30m
          labels: { severity: info, {{ $routing }} }
          annotations: { summary: "Small writes to the bucket wait for the flush interval." }
        {{- end }}
        - alert: MiniMilvusBrokenLink
          expr: minimilvus_cluster_broken_links{ {{- $job }}} > 0
          for: 2m
          labels: { severity: warning, {{ $routing }} }
          annotations: { summary: "A process cannot reach another, or a store. Run minimilvus doctor." }
        - alert: MiniMilvusLastingFault
          expr: minimilvus_cluster_faults{ {{- $job }}, kind!~"pending_erasure|damaged_file"} > 0
          for: 2m
          labels: { severity: critical, {{ $routing }} }
          annotations: { summary: "A lasting fault affects a collection. Run minimilvus doctor." }
        - alert: MiniMilvusDamagedFiles
          expr: minimilvus_cluster_faults{ {{- $job }}, kind="damaged_file"} > 0 or minimilvus_scrub_damaged{ {{- $job }}} > 0
          labels: { severity: critical, {{ $routing }} }
          annotations: { summary: "A file is damaged. Run minimilvus verify: without Scrub:Remote, only files in use are checked." }
        - alert: MiniMilvusSubscriptionBehind
          expr: max(minimilvus_proxy_subscriber_lag_seconds{ {{- $job }}}) > {{ .subscriptionLagSeconds | default 300 | int }}
          for: 2m
          labels: { severity: warning, {{ $routing }} }
          annotations: { summary: "A subscriber is behind, or does not acknowledge. minimilvus doctor names it." }
        - alert: MiniMilvusSubscriptionExpiring
          expr: |
            max(minimilvus_proxy_subscription_hold_used{ {{- $job }}}) > 0.5
              or max(minimilvus_streamingnode_subscription_hold_used{ {{- $job }}}) > 0.5
          labels: { severity: critical, {{ $routing }} }
          annotations: { summary: "A named subscription has used half of its retention time or size. minimilvus doctor names it." }
        - alert: MiniMilvusFailingRequests
          expr: |
            sum(rate(milvus_proxy_req_count{ {{- $job }}, status!~"success|cancelled"}[5m]))
              > 0.05 * sum(rate(milvus_proxy_req_count{ {{- $job }}}[5m]))
          for: 10m
          labels: { severity: warning, {{ $routing }} }
          annotations: { summary: "More than 5% of the requests fail. For code 8, check minimilvus_memory_client_bytes." }
        - alert: MiniMilvusSlowSearches
          expr: |
            histogram_quantile(0.99, sum by (le, function_name) (
              rate(milvus_proxy_req_latency_bucket{ {{- $job }}, function_name=~"Search|HybridSearch|Query"}[5m]))) > {{ .searchLatencyMs | default 1000 }}
          for: 10m
          labels: { severity: warning, {{ $routing }} }
          annotations: { summary: "Reads are slow. If minimilvus_querynode_rows_waiting_for_graph is rising, ingest is outpacing indexing." }
        - alert: MiniMilvusLowRecall
          expr: minimilvus_querynode_recall{ {{- $job }}} < 0.9 and minimilvus_querynode_recall_samples{ {{- $job }}} >= 5
          for: 30m
          labels: { severity: warning, {{ $routing }} }
          annotations: { summary: "Sampled searches miss more than a tenth of the nearest rows." }
        - alert: MiniMilvusUnindexedFilter
          expr: |
            sum(rate(minimilvus_querynode_filter_scanned_rows{ {{- $job }}}[10m]))
              > 100000 * sum(rate(milvus_querynode_sq_req_count{ {{- $job }}}[10m]))
          for: 30m
          labels: { severity: info, {{ $routing }} }
          annotations: { summary: "Filters scan more than 100,000 rows per request." }
        - alert: MiniMilvusDeletedRowsAccumulate
          expr: delta(minimilvus_querynode_deleted_rows{ {{- $job }}}[1h]) > 100000
          for: 3h
          labels: { severity: warning, {{ $routing }} }
          annotations: { summary: "Compaction is not purging deleted rows from memory." }
        - alert: MiniMilvusGrowingMemoryNearlyFull
          expr: minimilvus_querynode_growing_bytes{ {{- $job }}} > {{ .growingBytes | default "700MiB" | include "minimilvus.bytes" }}
          for: 5m
          labels: { severity: warning, {{ $routing }} }
          annotations: { summary: "At QueryNode:GrowingBytesMax, reads of new rows fail." }
        - alert: MiniMilvusLogSegmentsAccumulate
          expr: |
            minimilvus_woodpecker_gc_failed_logs{ {{- $job }}} > 0
              or woodpecker_compaction_damaged_segments{ {{- $job }}} > 0
              or woodpecker_compaction_stopped{ {{- $job }}} > 0
          for: 15m
          labels: { severity: warning, {{ $routing }} }
          annotations: { summary: "Old log segments are not compacted or deleted. See the server log." }
        {{- with .workingSetBytes }}
        - alert: MiniMilvusLargeWorkingSet
          expr: dotnet_process_memory_working_set{ {{- $job }}} > {{ include "minimilvus.bytes" . }}
          for: 15m
          labels: { severity: info, {{ $routing }} }
          annotations: { summary: "The working set, which includes mapped files, is large." }
        {{- end }}
{{- end }}
{{- end }}
