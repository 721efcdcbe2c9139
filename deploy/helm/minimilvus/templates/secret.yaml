{{- if not .Values.existingSecret }}
{{- $current := (lookup "v1" "Secret" .Release.Namespace (include "minimilvus.secretName" .)).data | default dict }}
apiVersion: v1
kind: Secret
metadata:
  {{- include "minimilvus.metadata" (list $ "secrets") | nindent 2 }}
  annotations:
    # The volumes outlive the release, so their passwords must too.
    helm.sh/resource-policy: keep
data:
  {{- range list "roleSecret" "rootPassword" "etcdPassword" "minioPassword" }}
  {{ . }}: {{ get $current . | default (randAlphaNum 32 | b64enc) | quote }}
  {{- end }}
  alternateRoleSecret: {{ get $current "alternateRoleSecret" | quote }}
{{- end }}
