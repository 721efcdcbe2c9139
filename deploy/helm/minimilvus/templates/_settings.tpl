{{/* The environment of a role's container. Takes (dict "root" $ "role" NAME "values" ITS_VALUES). */}}
{{- define "minimilvus.env" -}}
{{- $release := .root.Release.Name }}
{{- $all := .root.Values }}
{{- $secret := include "minimilvus.secretName" .root }}

{{- $settings := dict "Common:Security:AuthorizationEnabled" true }}
{{- $secrets := dict "RoleSecret" (list $secret "roleSecret") "Common:Security:DefaultRootPassword" (list $secret "rootPassword") }}
{{- $_ := set $secrets "AlternateRoleSecret" (list $secret "alternateRoleSecret") }}
{{- $fields := dict }}

{{- if $all.internalTls.secretName }}
  {{- $_ := set $settings "Common:Security:InternalTlsEnabled" true }}
  {{- $_ := set $settings "InternalTls:Sni" $all.internalTls.sni }}
  {{- $_ := set $settings "InternalTls:ServerPemPath" "/etc/minimilvus-roles/tls.crt" }}
  {{- $_ := set $settings "InternalTls:ServerKeyPath" "/etc/minimilvus-roles/tls.key" }}
  {{- $_ := set $settings "InternalTls:CaPemPath" "/etc/minimilvus-roles/ca.crt" }}
{{- end }}

{{- if not (has .role (list "proxy" "backup")) }}
  {{- $_ := set $settings "RolePort" 19540 }}
  {{- $_ := set $fields "RoleListen" "status.podIP" }}
{{- end }}

{{- if eq .role "coordinator" }}
  {{- $_ := set $settings "Coordinator:EnableActiveStandby" true }}
  {{- $_ := set $settings "MetaType" "Etcd" }}
  {{- $_ := set $settings "Scrub:Remote" true }}
  {{- $_ := set $settings "Etcd:Endpoints" (join "," $all.etcd.endpoints | default (printf "%s-etcd:2379" $release)) }}
  {{- if $all.etcd.bundled }}
    {{- $_ := set $settings "Etcd:User" "root" }}
    {{- $_ := set $secrets "Etcd:Password" (list $secret "etcdPassword") }}
  {{- end }}
{{- else }}
  {{- $addresses := list }}
  {{- range until (int $all.coordinator.replicas) }}
    {{- $addresses = append $addresses (printf "%s-coordinator-%d:19540" $release .) }}
  {{- end }}
  {{- $_ := set $settings "CoordinatorAddress" (join "," $addresses) }}
{{- end }}

{{- if eq .role "logstore" }}
  {{- $_ := set $settings "LogStore:AppendPort" 19541 }}
  {{- /* Kubernetes 1.35 can copy the node's zone to the pod. Otherwise it is empty, and any three stores may hold a segment. */}}
  {{- $_ := set $fields "LogStore:Zone" ($all.requireZones | default false | ternary "metadata.labels['topology.kubernetes.io/zone']" "spec.nodeName") }}
{{- else }}
  {{- $_ := set $settings "Woodpecker:Storage:Type" (ternary "Quorum" "Default" (gt (int $all.logStore.replicas) 0)) }}
  {{- $_ := set $settings "StorageType" "Remote" }}
  {{- $_ := set $settings "Minio:BucketName" $all.s3.bucket }}
  {{- $_ := set $settings "Minio:CloudProvider" $all.s3.provider }}
  {{- $_ := set $settings "Minio:Region" $all.s3.region }}
  {{- $_ := set $settings "Minio:Address" (ternary (printf "http://%s-minio:9000" $release) $all.s3.address $all.s3.bundled) }}
  {{- if $all.s3.bundled }}
    {{- $_ := set $settings "Minio:AccessKeyId" "minimilvus" }}
    {{- $_ := set $secrets "Minio:SecretAccessKey" (list $secret "minioPassword") }}
  {{- else if $all.s3.credentialsSecret }}
    {{- $_ := set $secrets "Minio:AccessKeyId" (list $all.s3.credentialsSecret "accessKeyId") }}
    {{- $_ := set $secrets "Minio:SecretAccessKey" (list $all.s3.credentialsSecret "secretAccessKey") }}
  {{- end }}
{{- end }}

{{- /* The ports also appear in probes, services and network policies. */}}
{{- $reserved := concat (keys $secrets $fields) (list "Roles" "DataFolder" "GrpcPort" "HttpPort" "RolePort" "LogStore:AppendPort") }}
{{- range list $all.settings .values.settings }}
  {{- range $key, $value := . }}
    {{- if has $key $reserved }}
      {{- fail (printf "settings: expected a setting that the chart does not manage, found %s" $key) }}
    {{- end }}
    {{- $_ := set $settings $key $value }}
  {{- end }}
{{- end }}

{{- range $key, $value := $settings }}
- name: MINIMILVUS__{{ replace ":" "__" $key }}
  {{- /* toJson writes large numbers without an exponent. */}}
  value: {{ kindIs "string" $value | ternary $value (toJson $value) | quote }}
{{- end }}
{{- range $key, $source := $secrets }}
- name: MINIMILVUS__{{ replace ":" "__" $key }}
  valueFrom:
    secretKeyRef: { name: {{ first $source | quote }}, key: {{ last $source }}, optional: {{ eq $key "AlternateRoleSecret" }} }
{{- end }}
{{- range $key, $path := $fields }}
- name: MINIMILVUS__{{ replace ":" "__" $key }}
  valueFrom: { fieldRef: { fieldPath: {{ quote $path }} } }
{{- end }}
{{- range .values.extraEnv }}
- {{ toJson . }}
{{- end }}
{{- end }}
