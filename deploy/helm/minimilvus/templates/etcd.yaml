{{- if .Values.etcd.bundled }}
{{- $component := list $ "etcd" }}
apiVersion: v1
kind: Service
metadata: {{- include "minimilvus.metadata" $component | nindent 2 }}
spec:
  selector: {{- include "minimilvus.labels" $component | nindent 4 }}
  ports:
    - { name: client, port: 2379, targetPort: client }
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {{- include "minimilvus.metadata" $component | nindent 2 }}
spec:
  replicas: 1
  serviceName: {{ .Release.Name }}-etcd
  {{- include "minimilvus.volumeClaim" .Values.etcd.storage | nindent 2 }}
  selector:
    matchLabels: {{- include "minimilvus.labels" $component | nindent 6 }}
  template:
    metadata:
      labels: {{- include "minimilvus.labels" $component | nindent 8 }}
    spec:
      {{- include "minimilvus.podDefaults" . | nindent 6 }}
      containers:
        - name: etcd
          image: {{ quote .Values.etcd.image }}
          command:
            - etcd
            - --data-dir=/data/etcd
            - --listen-client-urls=http://0.0.0.0:2379
            - --advertise-client-urls=http://{{ .Release.Name }}-etcd:2379
            - --listen-peer-urls=http://127.0.0.1:2380
            - --auto-compaction-mode=periodic
            - --auto-compaction-retention=5m
          readinessProbe:
            httpGet: { path: /health, port: client }
            periodSeconds: 5
            timeoutSeconds: 5
          ports:
            - { name: client, containerPort: 2379 }
          resources: {{ toJson .Values.etcd.resources }}
          {{- include "minimilvus.containerSecurity" . | nindent 10 }}
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: tmp, mountPath: /tmp }
      volumes:
        - { name: tmp, emptyDir: {} }
{{- end }}
