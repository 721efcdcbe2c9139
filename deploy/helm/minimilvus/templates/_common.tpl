{{/* The selector of one component. Takes (list $ COMPONENT). */}}
{{- define "minimilvus.labels" -}}
app.kubernetes.io/name: minimilvus
app.kubernetes.io/instance: {{ (first .).Release.Name | quote }}
{{- with last . }}
app.kubernetes.io/component: {{ . }}
{{- end }}
{{- end }}

{{/* The name and labels of a component's objects. Takes (list $ COMPONENT). */}}
{{- define "minimilvus.metadata" -}}
name: {{ (first .).Release.Name }}-{{ last . }}
labels: {{- include "minimilvus.labels" . | nindent 2 }}
{{- end }}

{{/* Converts a size setting, such as 1024 or "32GiB", to a number of bytes. */}}
{{- define "minimilvus.bytes" -}}
{{- $text := kindIs "string" . | ternary . (int64 .) | toString | nospace | lower }}
{{- $number := regexFind `^\d+(\.\d+)?` $text }}
{{- $unit := trimPrefix $number $text | replace "ib" "i" }}
{{- $units := dict "" 1 "b" 1 "kb" 1e3 "mb" 1e6 "gb" 1e9 "tb" 1e12 "ki" 0x1p10 "mi" 0x1p20 "gi" 0x1p30 "ti" 0x1p40 }}
{{- if not (and $number (hasKey $units $unit)) }}{{ fail (printf "expected a size such as 32GiB, found '%v'" .) }}{{ end }}
{{- mulf $number (get $units $unit) | ceil | int64 }}
{{- end }}

{{- define "minimilvus.secretName" -}}
{{ .Values.existingSecret | default (printf "%s-secrets" .Release.Name) }}
{{- end }}

{{/* With containerSecurity, this meets the "restricted" Pod Security Standard. 1654 is the user of the .NET images. */}}
{{- define "minimilvus.podDefaults" -}}
enableServiceLinks: false
automountServiceAccountToken: false
securityContext:
  runAsNonRoot: true
  runAsUser: 1654
  runAsGroup: 1654
  fsGroup: 1654
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: { type: RuntimeDefault }
{{- with .Values.imagePullSecrets }}
imagePullSecrets: {{ toJson . }}
{{- end }}
{{- end }}

{{- define "minimilvus.containerSecurity" -}}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: { drop: [ALL] }
{{- end }}

{{/* Takes a "storage" value. */}}
{{- define "minimilvus.volumeClaim" -}}
volumeClaimTemplates:
  - metadata: { name: data }
    spec:
      accessModes: [ReadWriteOnce]
      resources: { requests: { storage: {{ .size }} } }
      {{- with .className }}
      storageClassName: {{ quote . }}
      {{- end }}
{{- end }}
