# A Job that runs train.py with its checkpoints in a bucket. Replace the endpoint, the bucket and the keys.
apiVersion: v1
kind: Secret
metadata: {name: runs}
stringData: {id: ACCESS-KEY-ID, secret: SECRET-KEY}
---
apiVersion: data.fluid.io/v1alpha1
kind: Dataset
metadata: {name: runs}
spec:
  accessModes: [ReadWriteMany]
  mounts:
    - mountPoint: s3://runs/
      path: /
      options: {fs.s3a.endpoint: "https://store.example.com"}
      encryptOptions:
        - {name: fs.s3a.access.key, valueFrom: {secretKeyRef: {name: runs, key: id}}}
        - {name: fs.s3a.secret.key, valueFrom: {secretKeyRef: {name: runs, key: secret}}}
---
apiVersion: data.fluid.io/v1alpha1
kind: GooseFSRuntime
metadata: {name: runs}
spec:
  replicas: 2 # a synced checkpoint is on both workers
  master: {replicas: 3}
  tieredstore:
    levels: [{mediumtype: SSD, path: /mnt/disk1, quota: 10Gi}]
---
apiVersion: batch/v1
kind: Job
metadata: {name: train}
spec:
  backoffLimit: 20
  podReplacementPolicy: Failed # the next pod starts only when the last one has ended
  template:
    spec:
      restartPolicy: Never
      securityContext: {runAsUser: 1000, fsGroup: 1000}
      containers:
        - name: train
          image: pytorch/pytorch:2.5.1-cuda12.4-cudnn9-runtime
          command: [python, /code/train.py, /runs/first]
          env: [{name: USER, value: trainer}] # PyTorch asks for a user name, and the image has none for 1000
          volumeMounts:
            - {name: runs, mountPath: /runs}
            - {name: code, mountPath: /code}
      volumes:
        - {name: runs, persistentVolumeClaim: {claimName: runs}}
        - {name: code, configMap: {name: train}}
