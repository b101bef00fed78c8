{{/*
The claims that need a storage class, as `default`, a list of those that name none, and `named`, lists by the name of the class. A claim
with a selector or with the class "" is for a volume that exists, and is left out.
*/}}
{{- define "flamestore.claimsByClass" -}}
{{- $default := list }}
{{- $named := dict }}
{{- range $component := include "flamestore.components" . | fromYamlArray }}
{{- $settings := include "flamestore.settings" (dict "root" $ "role" $component) | fromYaml }}
{{- $data := $settings.persistence }}
{{- if and (ne (toString $settings.kind) "Deployment") $data.enabled (not $data.existingClaim) }}
{{- $workload := include "flamestore.componentName" (dict "root" $ "component" $component) }}
{{- $spec := dict "selector" $data.selector "storageClassName" (default nil $data.storageClassName) }}
{{- $own := dict "metadata" (dict "name" "data" "annotations" $data.annotations) "spec" $spec }}
{{- range prepend (default (list) $data.extraVolumeClaimTemplates) $own }}
{{- $claims := printf "%v-%s-N" (.metadata).name $workload }}
{{- /* Kubernetes prefers the old annotation to the field. */}}
{{- $class := get (default (dict) (.metadata).annotations) "volume.beta.kubernetes.io/storage-class" | default (.spec).storageClassName }}
{{- if (.spec).selector }}
{{- else if kindIs "invalid" $class }}
{{- $default = append $default $claims }}
{{- else if $class }}
{{- $_ := set $named (toString $class) (append (default (list) (get $named (toString $class))) $claims) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
{{- toYaml (dict "default" $default "named" $named) }}
{{- end }}

{{/* The notes about storage classes. A forbidden lookup fails the installation, so it runs only with checkStorageClasses. */}}
{{- define "flamestore.checkStorageClasses" -}}
{{- $claims := include "flamestore.claimsByClass" . | fromYaml }}
{{- $found := dict }}
{{- if and .Values.checkStorageClasses (or $claims.default $claims.named) }}{{ $found = lookup "storage.k8s.io/v1" "StorageClass" "" "" }}{{ end }}
{{- /* Without a cluster, the result is empty. A cluster without classes returns a list without items. */}}
{{- if $found }}
{{- $classes := list }}
{{- $hasDefault := false }}
{{- range $class := $found.items }}
{{- $classes = append $classes $class.metadata.name }}
{{- range list "storageclass.kubernetes.io/is-default-class" "storageclass.beta.kubernetes.io/is-default-class" }}
{{- if eq (dig "metadata" "annotations" . "" $class) "true" }}{{ $hasDefault = true }}{{ end }}
{{- end }}
{{- end }}
{{- $isUnserved := false }}
{{- if and $claims.default (not $hasDefault) }}
{{- $isUnserved = true }}

WARNING: the cluster has no default storage class, and these volume claims name none: {{ join ", " $claims.default }}.
Make a class the default:
  kubectl annotate storageclass NAME storageclass.kubernetes.io/is-default-class=true --overwrite
{{- end }}
{{- range $class, $names := $claims.named }}
{{- if not (has $class $classes) }}
{{- $isUnserved = true }}

WARNING: the storage class {{ $class }} does not exist, and these volume claims name it: {{ join ", " $names }}.
Create that class, or name another.
{{- end }}
{{- end }}
{{- if $isUnserved }}

Without their class, new claims and their pods stay Pending, unless you create their PersistentVolumes yourself. A claim cannot change its class. To
name another in pyroscope.persistence.storageClassName, uninstall the release, delete its Pending claims, and install it again.
The storage classes of the cluster: {{ join ", " $classes | default "none" }}.
{{- end }}
{{- else if $claims.default }}

The volumes need a default storage class, or their pods stay Pending. `kubectl get storageclass` shows whether the cluster has one.
{{- end }}
{{- end }}
