{{- if .Values.s3.bundled }}
{{- $component := list $ "minio" }}
apiVersion: v1
kind: Service
metadata: {{- include "minimilvus.metadata" $component | nindent 2 }}
spec:
  selector: {{- include "minimilvus.labels" $component | nindent 4 }}
  ports:
    - { name: client, port: 9000, targetPort: client }
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {{- include "minimilvus.metadata" $component | nindent 2 }}
spec:
  replicas: 1
  serviceName: {{ .Release.Name }}-minio
  {{- include "minimilvus.volumeClaim" .Values.s3.storage | nindent 2 }}
  selector:
    matchLabels: {{- include "minimilvus.labels" $component | nindent 6 }}
  template:
    metadata:
      labels: {{- include "minimilvus.labels" $component | nindent 8 }}
    spec:
      {{- include "minimilvus.podDefaults" . | nindent 6 }}
      containers:
        - name: minio
          image: {{ quote .Values.s3.image }}
          args: [server, /data/minio, "--address=0.0.0.0:9000", --certs-dir=/tmp/certs]
          env:
            - { name: MINIO_ROOT_USER, value: minimilvus }
            - name: MINIO_ROOT_PASSWORD
              valueFrom: { secretKeyRef: { name: {{ include "minimilvus.secretName" . | quote }}, key: minioPassword } }
            - { name: MINIO_BROWSER, value: "off" }
            - { name: MINIO_UPDATE, value: "off" }
          readinessProbe:
            httpGet: { path: /minio/health/cluster, port: client }
            periodSeconds: 5
            timeoutSeconds: 5
          ports:
            - { name: client, containerPort: 9000 }
          resources: {{ toJson .Values.s3.resources }}
          {{- include "minimilvus.containerSecurity" . | nindent 10 }}
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: tmp, mountPath: /tmp }
      volumes:
        - { name: tmp, emptyDir: {} }
{{- end }}
