{{/* deploy/generate computes the same without a cluster: change both. */}}

{{/*
"true" if the cluster has ValidatingAdmissionPolicy. The version decides, because `helm template` knows no API groups.
Tokens of pods name their node from the same version on.
*/}}
{{- define "fluid.policies" -}}
{{- if or (semverCompare ">=1.30.0-0" .Capabilities.KubeVersion.Version)
          (.Capabilities.APIVersions.Has "admissionregistration.k8s.io/v1/ValidatingAdmissionPolicy") -}}
true
{{- end -}}
{{- end -}}

{{/* "true" if the node plugin labels its node with its service account, empty for kubelet's kubeconfig. */}}
{{- define "fluid.serviceAccount" -}}
{{- $identity := .Values.csi.nodeIdentity | default "" -}}
{{- if not (has $identity (list "" "serviceAccount" "kubelet")) -}}
{{- fail (printf "csi.nodeIdentity must be serviceAccount, kubelet or empty, not %q" $identity) -}}
{{- else if or (eq $identity "serviceAccount") (and (eq $identity "") (include "fluid.policies" .)) -}}
true
{{- end -}}
{{- end -}}

{{/* The mount root that is in use: the node plugin's, or else that of volumes left by an earlier installation. */}}
{{- define "fluid.installedMountRoot" -}}
{{- $root := "" -}}
{{- $plugin := lookup "apps/v1" "DaemonSet" .Release.Namespace "csi-nodeplugin-fluid" -}}
{{- range dig "spec" "template" "spec" "containers" list $plugin -}}
{{- range .env -}}
{{- if eq .name "MOUNT_ROOT" }}{{ $root = .value }}{{ end -}}
{{- end -}}
{{- end -}}
{{- if not $root -}}
{{- $layout := "/goosefs/[^/]+/[^/]+/goosefs-fuse$" -}}
{{- range (lookup "v1" "PersistentVolume" "" "").items -}}
{{- $path := dig "spec" "csi" "volumeAttributes" "fluid_path" "" . -}}
{{- if and (eq (dig "spec" "csi" "driver" "" .) $.Values.csi.driver) (regexMatch $layout $path) -}}
{{- $root = regexReplaceAll $layout $path "" -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- $root -}}
{{- end -}}

{{/* Stored in the values, so that the cluster is asked once. */}}
{{- define "fluid.mountRoot" -}}
{{- if not .Values.runtime.mountRoot -}}
{{- $_ := set .Values.runtime "mountRoot" (include "fluid.installedMountRoot" . | default "/var/lib/fluid/mnt") -}}
{{- end -}}
{{- .Values.runtime.mountRoot -}}
{{- end -}}

{{/*
One more label in the selectors of workloads that use the default mount root. `helm template` can't see an installation
that uses /runtime-mnt. Selectors are immutable, so the API server refuses the change instead of orphaning its mounts.
*/}}
{{- define "fluid.mountRootLabel" -}}
{{- if eq (include "fluid.mountRoot" .) "/var/lib/fluid/mnt" -}}
, goosefs.data.fluid.io/mount-root: var-lib-fluid-mnt
{{- end -}}
{{- end -}}
