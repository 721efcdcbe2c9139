{{- /* The defaults are repeated here for `helm upgrade --reuse-values` from a release that lacked these values. */}}
{{- with .Values.backup }}
{{- if .claimName }}
{{- $component := list $ "backup" }}
apiVersion: batch/v1
kind: CronJob
metadata: {{- include "minimilvus.metadata" $component | nindent 2 }}
spec:
  schedule: {{ .schedule | default "0 3 * * *" | quote }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      # A second attempt would only repeat an incomplete backup.
      backoffLimit: 0
      # A job that hangs would block all later ones.
      activeDeadlineSeconds: {{ .deadlineHours | default 20 | int | mul 3600 }}
      template:
        metadata:
          # These labels also admit the pod through the network policy.
          labels: {{- include "minimilvus.labels" $component | nindent 12 }}
        spec:
          {{- include "minimilvus.podDefaults" $ | nindent 10 }}
          {{- with $.Values.serviceAccountName }}
          serviceAccountName: {{ quote . }}
          {{- end }}
          {{- with pick . "nodeSelector" "tolerations" }}
          {{- toYaml . | nindent 10 }}
          {{- end }}
          restartPolicy: Never
          containers:
            - name: backup
              image: {{ .image | default $.Values.image | quote }}
              imagePullPolicy: {{ $.Values.imagePullPolicy }}
              command:
                - sh
                - -c
                - |
                  {{- $.Files.Get "files/backup.sh" | trim | nindent 18 }}
                - backup.sh
                - {{ .keep | default 7 | int | quote }}
              env: {{- include "minimilvus.env" (dict "root" $ "role" "backup" "values" .) | trim | nindent 16 }}
              resources: {{ toJson (.resources | default dict) }}
              {{- include "minimilvus.containerSecurity" $ | nindent 14 }}
              volumeMounts:
                - { name: tmp, mountPath: /tmp }
                - { name: backups, mountPath: /backups }
                {{- if $.Values.internalTls.secretName }}
                - { name: internal-tls, mountPath: /etc/minimilvus-roles, readOnly: true }
                {{- end }}
                {{- range $index, $name := .secretMounts }}
                - { name: secret-{{ $index }}, mountPath: /etc/minimilvus/{{ $name }}, readOnly: true }
                {{- end }}
          volumes:
            {{- range $index, $name := .secretMounts }}
            - { name: secret-{{ $index }}, secret: { secretName: {{ quote $name }} } }
            {{- end }}
            - { name: tmp, emptyDir: {} }
            - { name: backups, persistentVolumeClaim: { claimName: {{ quote .claimName }} } }
            {{- with $.Values.internalTls.secretName }}
            - { name: internal-tls, secret: { secretName: {{ quote . }} } }
            {{- end }}
{{- end }}
{{- end }}
