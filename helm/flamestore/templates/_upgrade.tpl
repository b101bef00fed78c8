{{/*
The number of pods that the manifest of an autoscaled workload must repeat, or nothing. If a manifest loses the field, Kubernetes sets it
to 1. So the field stays while Helm would remove it, and is never added: a rollback would remove it again.
Call with (dict "root" $ "name" $name "settings" $settings "running" $workload).
*/}}
{{- define "flamestore.keptReplicas" -}}
{{- if .running }}
{{- /* A workload without the annotation has a fixed number. */}}
{{- $state := dig "metadata" "annotations" "flamestore/replicas" "kept" .running }}
{{- /* With server-side apply, the field belongs to the autoscaler as soon as it has changed the number. */}}
{{- range .running.metadata.managedFields }}
{{- if and (eq .operation "Apply") (hasPrefix "helm" .manager) (not (hasKey (dig "fieldsV1" "f:spec" (dict) .) "f:replicas")) }}
{{- $state = "omitted" }}
{{- end }}
{{- end }}
{{- if eq $state "kept" }}{{ int .running.spec.replicas }}{{ end }}
{{- else if and .root.Release.IsUpgrade (not .settings.autoscaling.external) }}
{{- /* A workload that was deleted for a change of its volumes has left its pods. */}}
{{- $autoscaler := lookup "autoscaling/v2" "HorizontalPodAutoscaler" .root.Release.Namespace .name }}
{{- with dig "status" "desiredReplicas" 0 $autoscaler }}{{ int . }}{{ end }}
{{- end }}
{{- end }}

{{/*
Rejects a change of the volumes of a running StatefulSet. Kubernetes would refuse it without naming the value, after Helm has changed other
objects. Call with (dict "root" $ "name" $name "settings" $settings "running" $workload).
*/}}
{{- define "flamestore.checkVolumes" -}}
{{- $wanted := .settings.persistence }}
{{- $claim := dict }}
{{- range dig "spec" "volumeClaimTemplates" (list) .running }}{{ if eq .metadata.name "data" }}{{ $claim = .spec }}{{ end }}{{ end }}
{{- $isWanted := and $wanted.enabled (not $wanted.existingClaim) }}
{{- $change := "" }}
{{- if ne $isWanted (not (empty $claim)) }}
{{- $change = "persistence.enabled or persistence.existingClaim has changed" }}
{{- else if not $claim }}
{{- else if and $wanted.storageClassName (ne (default "" $claim.storageClassName) $wanted.storageClassName) }}
{{- $change = "persistence.storageClassName has changed, and existing claims keep their class" }}
{{- else if ne (toJson $claim.accessModes) (toJson $wanted.accessModes) }}
{{- $change = "persistence.accessModes has changed, and existing claims keep their modes" }}
{{- else if ne (include "flamestore.bytes" $claim.resources.requests.storage) (include "flamestore.bytes" $wanted.size) }}
{{- $size := include "flamestore.text" $wanted.size }}
{{- $change = printf `persistence.size has changed from %v to %s. To grow the volumes, run this for each pod N: kubectl --namespace %s patch pvc data-%s-N --patch '{"spec":{"resources":{"requests":{"storage":"%s"}}}}'` $claim.resources.requests.storage $size .root.Release.Namespace .name $size }}
{{- end }}
{{- with $change }}
{{- fail (printf "%s\nKubernetes cannot change the volumes of the StatefulSet %s. Delete it without its pods, then repeat the upgrade: kubectl --namespace %s delete statefulset %s --cascade=orphan\nRead docs/operations/kubernetes.md#grow-a-volume first." . $.name $.root.Release.Namespace $.name) }}
{{- end }}
{{- end }}
