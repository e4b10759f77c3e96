# The volume of a data set and its claim. runtime.yaml explains the notation.
pv:
  apiVersion: v1
  kind: PersistentVolume
  metadata:
    name: <pv>
    labels: <labels>
    annotations: {CreatedBy: fluid}
  spec:
    storageClassName: fluid
    capacity: {storage: <capacity>}
    accessModes: <modes>
    persistentVolumeReclaimPolicy: Retain
    claimRef:
      apiVersion: v1
      kind: PersistentVolumeClaim
      namespace: <namespace>
      name: <pvc>
    nodeAffinity: <affinity>
    csi:
      driver: <driver>
      volumeHandle: <pv>
      volumeAttributes: <attributes>

pvc:
  apiVersion: v1
  kind: PersistentVolumeClaim
  metadata:
    name: <pvc>
    namespace: <namespace>
    labels: <labels>
    annotations: {CreatedBy: fluid}
  spec:
    storageClassName: fluid
    volumeName: <pv>
    accessModes: <modes>
    resources: {requests: {storage: <request>}}
