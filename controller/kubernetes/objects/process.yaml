# The Job of a DataProcess: process.h. Names and labels are Fluid's. runtime.yaml explains the notation.
job:
  apiVersion: batch/v1
  kind: Job
  metadata:
    name: <job>
    namespace: <namespace>
    labels:
      app: fluid-dataprocess
      release: <name>-processor
      role: dataprocess-job
      targetDataset: <dataset>
      fluid.io/managed-by: fluid
    ownerReferences:
      - apiVersion: data.fluid.io/v1alpha1
        kind: DataProcess
        name: <name>
        uid: <uid>
        controller: true
        blockOwnerDeletion: false
  spec:
    backoffLimit: 3
    template:
      metadata:
        labels:
          "<<": <labels>
          app: fluid-dataprocess
          release: <name>-processor
          role: dataprocess-pod
          targetDataset: <dataset>
        annotations:
          "<<": <annotations>
          sidecar.istio.io/inject: "false" # a sidecar that goes on would keep the pod from ending
          goosefs.data.fluid.io/script: <source>
      spec: <pod>

# The pod of processor.script. Its script is the annotation above, as a file: so it needs no ConfigMap.
script:
  restartPolicy: <restart>
  containers:
    - name: script-processor
      image: <image>
      imagePullPolicy: <pull_policy>
      command: <command>
      args: [/fluid-scripts/preprocess.sh]
      env: <env>
      resources: <resources>
      volumeMounts:
        - {name: fluid-scripts, mountPath: /fluid-scripts}
        - <mounts>
  volumes:
    - name: fluid-scripts
      downwardAPI:
        defaultMode: 365 # r-xr-xr-x
        items:
          - path: preprocess.sh
            fieldRef: {fieldPath: "metadata.annotations['goosefs.data.fluid.io/script']"}
    - <volumes>
