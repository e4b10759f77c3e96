# The Job of a DataBackup: backup.h. Names of files and labels are Fluid's. runtime.yaml explains the notation.
apiVersion: batch/v1
kind: Job
metadata:
  name: <job>
  namespace: <namespace>
  labels:
    app: fluid-databackup
    release: <name>-backup
    role: databackup-job
    targetDataset: <dataset>
    fluid.io/managed-by: fluid
  ownerReferences:
    - apiVersion: data.fluid.io/v1alpha1
      kind: DataBackup
      name: <name>
      uid: <uid>
      controller: true
      blockOwnerDeletion: false
spec:
  backoffLimit: 3
  template:
    metadata:
      # As the runtime's own pods: the masters' NetworkPolicy lets these in.
      labels:
        app: goosefs
        release: <dataset>
        role: databackup-pod
        targetDataset: <dataset>
        goosefs.data.fluid.io/databackup: <uid>
        sidecar.istio.io/inject: "false"
      annotations:
        sidecar.istio.io/inject: "false"
    spec:
      restartPolicy: Never
      automountServiceAccountToken: false
      enableServiceLinks: false
      imagePullSecrets: [<pull_secrets>]
      affinity: # a directory of a node: where a master is, as Fluid has it
        podAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - if: <on_node>
              labelSelector:
                matchLabels: {app: goosefs, release: <dataset>, role: goosefs-master}
              topologyKey: kubernetes.io/hostname
      containers:
        - name: backup
          image: <image>
          imagePullPolicy: IfNotPresent
          command:
            - bash
            - -c
            - |
              set -eu
              umask 77
              cd /backup
              goosefs fsadmin backup "metadata-backup-$1-$2.gz"
              printf 'dataset: %s\nnamespace: %s\nufstotal: %s\nfilenum: %s\n' "$@" |
                  dd of=".$1-$2.yaml.part" conv=fsync status=none
              mv ".$1-$2.yaml.part" "$1-$2.yaml"
            - backup
            - <dataset>
            - <namespace>
            - <total>
            - <files>
          env:
            - {name: GOOSEFS_CONF_DIR, value: /etc/goosefs}
          securityContext: # as the masters
            runAsUser: 0
            runAsGroup: 64532
            runAsNonRoot: false
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
            seccompProfile: {type: RuntimeDefault}
            seLinuxOptions: <selinux>
          terminationMessagePolicy: FallbackToLogsOnError
          volumeMounts:
            - {name: conf, mountPath: /etc/goosefs}
            - {name: tls, mountPath: /etc/goosefs-tls, readOnly: true}
            - <mount>
      volumes:
        - name: conf
          configMap:
            name: <dataset>-config
            items: [{key: master.properties, path: goosefs-site.properties}]
        - {name: tls, secret: {secretName: <dataset>-master-tls, defaultMode: 256, optional: true}}
        - <volume>
