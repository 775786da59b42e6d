# A Gramme cluster of three pods. Create the Secret first; the manual's page on containers has the steps.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: gramme
spec:
  replicas: 3
  serviceName: gramme-nodes
  podManagementPolicy: Parallel # a pod needs the others to become ready
  minReadySeconds: 10 # gives DNS caches time to learn a restarted pod's address
  selector:
    matchLabels: {app: gramme}
  template:
    metadata:
      labels: {app: gramme}
    spec:
      serviceAccountName: gramme
      enableServiceLinks: false # they would add variables that start with GRAMME_
      # A stop takes seconds, unless the stop hook hands off the pod's data, or holds a rollout back because another
      # replica is sick. Kubernetes stops the pod regardless after this time, which is 30 days.
      terminationGracePeriodSeconds: 2592000
      securityContext:
        runAsNonRoot: true
        runAsUser: 7001
        runAsGroup: 7001
        fsGroup: 7001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: DoNotSchedule
          nodeTaintsPolicy: Honor
          labelSelector:
            matchLabels: {app: gramme}
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app: gramme}
      containers:
        - name: gramme
          image: gramme:0.6.0
          command: [gramme, server]
          env:
            - name: NAMESPACE
              valueFrom:
                fieldRef: {fieldPath: metadata.namespace}
            - name: GRAMME_DISCOVERY
              value: gramme-nodes.$(NAMESPACE).svc
            - name: GRAMME_FOUNDERS # stays the same when you scale
              value: "3"
            - name: GRAMME_AUTO_JOIN
              value: "yes"
            - name: GRAMME_REDIS_MODE # changes some replies, so leave it out for a cluster that ran without it
              value: standalone
            - name: GRAMME_DYNAMODB_PORT
              value: "9001"
            - name: GRAMME_DYNAMODB_TABLES_GROW
              value: "yes"
            - name: GRAMME_TLS_NAMES
              value: gramme,gramme.$(NAMESPACE),gramme.$(NAMESPACE).svc,gramme.$(NAMESPACE).svc.cluster.local
            - name: GRAMME_CLUSTER_SECRET_FILE
              value: /run/gramme-secrets/cluster-secret
            - name: GRAMME_REQUIREPASS_FILE
              value: /run/gramme-secrets/password
          ports:
            - {name: clients, containerPort: 7001}
            - {name: http, containerPort: 8001}
            - {name: dynamodb, containerPort: 9001}
            - {name: redis-cluster, containerPort: 12001}
            - {name: peers, containerPort: 17001}
          livenessProbe:
            httpGet: {path: /health/live, port: http}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
            terminationGracePeriodSeconds: 60 # for a node that hangs
          readinessProbe:
            httpGet: {path: /health/serving, port: http}
            periodSeconds: 2
            timeoutSeconds: 2
          lifecycle:
            preStop:
              exec:
                command: [gramme-stop-hook]
          resources: # the node sizes its threads and caches by the limits
            requests: {cpu: 500m, memory: 1Gi}
            limits: {cpu: "2", memory: 1Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - {name: data, mountPath: /var/lib/gramme}
            - {name: secrets, mountPath: /run/gramme-secrets, readOnly: true}
      volumes:
        - name: secrets
          secret: {secretName: gramme}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 10Gi}
---
# Gives each pod a DNS name, also while it starts or stops.
apiVersion: v1
kind: Service
metadata:
  name: gramme-nodes
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: gramme}
  ports:
    - {name: peers, port: 17001}
---
# Clients connect here, and reach only pods that are ready and not isolated.
apiVersion: v1
kind: Service
metadata:
  name: gramme
spec:
  selector: {app: gramme}
  ports:
    - {name: clients, port: 7001}
    - {name: http, port: 8001}
    - {name: dynamodb, port: 9001}
    - {name: redis-cluster, port: 12001}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: gramme
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: gramme}
---
# The stop hook reads the wanted number of pods, to tell scaling down from a restart. It reads the StatefulSet and
# its own namespace, because it must hold no pod back while either is being deleted.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: gramme
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: gramme
rules:
  - apiGroups: [apps]
    resources: [statefulsets, statefulsets/scale]
    resourceNames: [gramme]
    verbs: [get]
  - apiGroups: [""]
    resources: [namespaces]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: gramme
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: gramme}
subjects:
  - {kind: ServiceAccount, name: gramme}
