# Backs up the cluster of kubernetes.yaml every hour, and uploads each backup to a restic repository. Put the variables
# of restic into the file archive.env, and run:
#
#     kubectl create secret generic gramme-archive --from-env-file=archive.env
#     kubectl exec gramme-0 -- cat /var/lib/gramme/tls/ca.crt >ca.crt
#     kubectl create secret generic gramme-ca --from-file=ca.crt
#     kubectl apply -f examples/containers/backup-cronjob.yaml
#
# For sftp:, also mount a Secret with the files id_ed25519 and known_hosts at /var/lib/gramme/.ssh.
apiVersion: batch/v1
kind: CronJob
metadata:
  name: gramme-backup
spec:
  schedule: "0 * * * *"
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 1
      activeDeadlineSeconds: 86400 # a run that hangs would block all later ones
      template:
        spec: # without the label app=gramme, which would make the pod a target of the Services
          restartPolicy: Never
          automountServiceAccountToken: false
          enableServiceLinks: false # they would add variables that start with GRAMME_
          securityContext:
            runAsNonRoot: true
            runAsUser: 7001
            runAsGroup: 7001
            fsGroup: 7001
            fsGroupChangePolicy: OnRootMismatch
            seccompProfile: {type: RuntimeDefault}
          containers:
            - name: backup
              image: gramme:0.6.0
              command:
                - sh
                - -c
                - | # exit code 4 means that this node is unreachable, so the next one is asked
                  for node in gramme-0 gramme-1 gramme-2; do
                      gramme backup "$node.gramme-nodes.$NAMESPACE.svc:7001" \
                          --tls --ca /run/gramme-ca/ca.crt --password-file /run/gramme-secrets/password \
                          --to /backups/gramme --keep 3 --archive env:RESTIC_REPOSITORY --archive-days 35
                      code=$?
                      [ $code = 4 ] || break
                  done
                  exit $code
              env:
                - name: NAMESPACE
                  valueFrom:
                    fieldRef: {fieldPath: metadata.namespace}
                - name: RESTIC_CACHE_DIR
                  value: /backups/cache
              envFrom: # RESTIC_REPOSITORY, RESTIC_PASSWORD and the store's credentials
                - secretRef: {name: gramme-archive}
              resources:
                requests: {cpu: 500m, memory: 1Gi}
              securityContext:
                allowPrivilegeEscalation: false
                readOnlyRootFilesystem: true
                capabilities:
                  drop: [ALL]
              volumeMounts:
                - {name: backups, mountPath: /backups}
                - {name: tmp, mountPath: /tmp}
                - {name: ca, mountPath: /run/gramme-ca, readOnly: true}
                - {name: secrets, mountPath: /run/gramme-secrets, readOnly: true}
          volumes:
            - name: backups
              persistentVolumeClaim: {claimName: gramme-backups}
            - name: tmp
              emptyDir: {}
            - name: ca
              secret: {secretName: gramme-ca}
            - name: secrets
              secret:
                secretName: gramme
                items: [{key: password, path: password}]
---
# Without the previous backup, each run would copy and upload everything.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: gramme-backups
spec:
  accessModes: [ReadWriteOnce]
  resources:
    requests: {storage: 60Gi} # twice the data of all nodes
