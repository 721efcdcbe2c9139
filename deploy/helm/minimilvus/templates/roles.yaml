{{- range $key := list "coordinator" "logStore" "streamingNode" "queryNode" "dataNode" "proxy" }}
{{- $role := lower $key }}
{{- $values := get $.Values $key }}
{{- $component := list $ $role }}
{{- /* Coordinators need stable names, and log stores need stable volumes. */}}
{{- $isStateful := has $role (list "coordinator" "logstore") }}
{{- if $values.replicas }}
---
apiVersion: apps/v1
kind: {{ ternary "StatefulSet" "Deployment" $isStateful }}
metadata: {{- include "minimilvus.metadata" $component | nindent 2 }}
spec:
  replicas: {{ $values.replicas }}
  # Lets a restarted node rejoin before a rollout stops the next one.
  minReadySeconds: 10
  {{- if $isStateful }}
  serviceName: {{ $.Release.Name }}-nodes
  podManagementPolicy: Parallel
  {{- else }}
  strategy:
    rollingUpdate: { maxUnavailable: 0, maxSurge: 1 }
  {{- end }}
  {{- with $values.storage }}
  {{- include "minimilvus.volumeClaim" . | nindent 2 }}
  {{- end }}
  selector:
    matchLabels: {{- include "minimilvus.labels" $component | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "minimilvus.labels" $component | nindent 8 }}
        app.kubernetes.io/part-of: minimilvus-nodes
      {{- with $values.podAnnotations }}
      annotations: {{ toJson . }}
      {{- end }}
    spec:
      {{- include "minimilvus.podDefaults" $ | nindent 6 }}
      {{- with $.Values.serviceAccountName }}
      serviceAccountName: {{ quote . }}
      {{- end }}
      {{- with pick $values "nodeSelector" "tolerations" }}
      {{- toYaml . | nindent 6 }}
      {{- end }}
      # Longer than HandOverTimeout. A node exits as soon as others have taken over its work.
      terminationGracePeriodSeconds: 330
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          nodeTaintsPolicy: Honor
          # Two log stores on one machine would let a single failure take the quorum.
          whenUnsatisfiable: {{ eq $role "logstore" | ternary "DoNotSchedule" "ScheduleAnyway" }}
          labelSelector:
            matchLabels: {{- include "minimilvus.labels" $component | nindent 14 }}
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          nodeTaintsPolicy: Honor
          # DoNotSchedule also excludes nodes without a zone.
          whenUnsatisfiable: {{ and (eq $role "logstore") ($.Values.requireZones | default false) | ternary "DoNotSchedule" "ScheduleAnyway" }}
          labelSelector:
            matchLabels: {{- include "minimilvus.labels" $component | nindent 14 }}
      {{- if and (eq $role "coordinator") $.Values.etcd.bundled }}
      initContainers:
        - name: protect-etcd
          image: {{ $values.image | default $.Values.image | quote }}
          imagePullPolicy: {{ $.Values.imagePullPolicy }}
          command:
            - sh
            - -c
            - |
              {{- $.Files.Get "files/protect-etcd.sh" | trim | nindent 14 }}
            - protect-etcd.sh
            - http://{{ $.Release.Name }}-etcd:2379
          env:
            - name: MINIMILVUS__Etcd__Password
              valueFrom:
                secretKeyRef: { name: {{ include "minimilvus.secretName" $ | quote }}, key: etcdPassword }
          resources: {{ toJson $values.resources }}
          {{- include "minimilvus.containerSecurity" $ | nindent 10 }}
      {{- end }}
      containers:
        - name: {{ $role }}
          image: {{ $values.image | default $.Values.image | quote }}
          imagePullPolicy: {{ $.Values.imagePullPolicy }}
          args: [--roles, {{ $role }}]
          env: {{- include "minimilvus.env" (dict "root" $ "role" $role "values" $values) | trim | nindent 12 }}
          ports:
            - { name: http, containerPort: 9091 }
            {{- if eq $role "proxy" }}
            - { name: api, containerPort: 19530 }
            {{- else }}
            - { name: roles, containerPort: 19540 }
            {{- end }}
            {{- if eq $role "logstore" }}
            - { name: appends, containerPort: 19541 }
            {{- end }}
          # /livez succeeds while a node waits for the coordinator, etcd or the bucket, so their outage restarts nothing.
          startupProbe:
            httpGet: { path: /livez, port: http }
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 90
          livenessProbe:
            httpGet: { path: /livez, port: http }
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            {{- if eq $role "coordinator" }}
            # A standby must count as ready, or it would block rollouts and node drains.
            exec: { command: [/app/docker-healthcheck.sh] }
            {{- else }}
            httpGet: { path: /healthz, port: http }
            {{- end }}
            periodSeconds: 5
            timeoutSeconds: 5
          {{- if eq $role "proxy" }}
          lifecycle:
            # Keeps serving until the service has stopped sending new connections.
            preStop: { exec: { command: [sleep, "5"] } }
          {{- end }}
          resources: {{ toJson $values.resources }}
          {{- include "minimilvus.containerSecurity" $ | nindent 10 }}
          volumeMounts:
            - { name: tmp, mountPath: /tmp }
            {{- if or $values.storage (has $role (list "querynode" "streamingnode")) }}
            - { name: data, mountPath: /data }
            {{- end }}
            {{- if $.Values.internalTls.secretName }}
            - { name: internal-tls, mountPath: /etc/minimilvus-roles, readOnly: true }
            {{- end }}
            {{- range $index, $name := $values.secretMounts }}
            - { name: secret-{{ $index }}, mountPath: /etc/minimilvus/{{ $name }}, readOnly: true }
            {{- end }}
      volumes:
        - { name: tmp, emptyDir: {} }
        {{- if eq $role "querynode" }}
        {{- /* The cache's limit plus 1 GiB, because a pod that exceeds sizeLimit is evicted. */}}
        {{- $cacheBytes := pluck "Cache:DiskBytesMax" ($values.settings | default dict) ($.Values.settings | default dict) }}
        - { name: data, emptyDir: { sizeLimit: {{ append $cacheBytes 17179869184 | first | include "minimilvus.bytes" | add 1073741824 | quote }} } }
        {{- else if and (eq $role "streamingnode") (not $values.storage) }}
        - { name: data, emptyDir: {} }
        {{- end }}
        {{- with $.Values.internalTls.secretName }}
        - { name: internal-tls, secret: { secretName: {{ quote . }} } }
        {{- end }}
        {{- range $index, $name := $values.secretMounts }}
        - { name: secret-{{ $index }}, secret: { secretName: {{ quote $name }} } }
        {{- end }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {{- include "minimilvus.metadata" $component | nindent 2 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "minimilvus.labels" $component | nindent 6 }}
{{- end }}
{{- end }}
