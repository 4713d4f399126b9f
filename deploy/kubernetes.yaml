# Three daemons that share a world. You need an image (see Dockerfile), a PostgreSQL, a certificate for play.example.com and
# *.play.example.com, and these records in your DNS:
#
#     play.example.com          the address of the service play
#     otpd-0.play.example.com   the address of the service otpd-0, and so on
#
# A pod's disk vanishes with it, so backups go to a bucket. `otpd backup --new-key` prints their keys: save the secret
# one in your password manager. If your PostgreSQL's host makes backups, you can replace OTPD_BACKUP_TO below by
# OTPD_BACKUP_EVERY: "0", and leave out the key and the credentials.
#
# Replace example.com and the bucket, then:
#
#     kubectl create secret generic otpd --from-literal=OTPD_BUS_TOKEN=$(openssl rand -hex 32) \
#         --from-literal=OTPD_DB=postgres://otpd:PASSWORD@postgres/otpd \
#         --from-literal=OTPD_BACKUP_PUBLIC_KEY=age1pq1... \
#         --from-literal=AWS_ACCESS_KEY_ID=... --from-literal=AWS_SECRET_ACCESS_KEY=...
#     kubectl create secret tls otpd-cert --cert=cert.pem --key=key.pem
#     kubectl apply --server-side -f kubernetes.yaml
apiVersion: v1
kind: ConfigMap
metadata: {name: otpd}
data:
  OTPD_CLUSTER: "true"
  OTPD_LISTEN: ":7198"
  OTPD_ADMIN: ":7180" # for the probes; the NetworkPolicy keeps other pods away
  OTPD_DATA: /data
  OTPD_CERT: /cert/tls.crt
  OTPD_KEY: /cert/tls.key
  OTPD_MIGRATE: auto
  OTPD_BACKUP_TO: s3://my-bucket/otpd
  AWS_ENDPOINT_URL: https://s3.example.com # for AWS, remove this line
  AWS_REGION: us-east-1
---
# Where AI processes join, also before players are let in.
apiVersion: v1
kind: Service
metadata: {name: otpd}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: otpd}
  ports:
    - {name: bus, port: 7199}
---
# Where players come in. A player stays with one daemon, which sees the player's own address.
apiVersion: v1
kind: Service
metadata: {name: play}
spec:
  type: LoadBalancer
  externalTrafficPolicy: Local
  sessionAffinity: ClientIP
  selector: {app: otpd}
  ports:
    - {name: quic, port: 7198, protocol: UDP}
    - {name: websocket, port: 7198}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: otpd}
spec:
  serviceName: otpd
  replicas: 3
  podManagementPolicy: Parallel
  minReadySeconds: 10 # a new daemon gets its share of the world before the next one is replaced
  selector:
    matchLabels: {app: otpd}
  template:
    metadata:
      labels: {app: otpd}
    spec:
      terminationGracePeriodSeconds: 30 # 10s more than drain
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app: otpd}
      securityContext: {runAsNonRoot: true, runAsUser: 7199, fsGroup: 7199}
      containers:
        - name: otpd
          image: otpd
          envFrom:
            - secretRef: {name: otpd}
            - configMapRef: {name: otpd}
          env:
            - name: POD
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: IP
              valueFrom: {fieldRef: {fieldPath: status.podIP}}
            - {name: OTPD_BUS, value: "[$(IP)]:7199"} # the brackets are for IPv6, and do no harm with IPv4
            - {name: OTPD_PUBLIC, value: "$(POD).play.example.com:7198"}
          ports:
            - {name: quic, containerPort: 7198, protocol: UDP}
            - {name: websocket, containerPort: 7198}
            - {name: admin, containerPort: 7180}
          startupProbe: # the port opens when the database and the other daemons are there
            httpGet: {path: /healthz, port: admin}
            periodSeconds: 2
            failureThreshold: 60
          livenessProbe:
            httpGet: {path: /healthz, port: admin}
          readinessProbe:
            httpGet: {path: "/readyz?exclude=overloaded", port: admin} # a pod that is not ready loses its UDP flows
            periodSeconds: 2
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: cert, mountPath: /cert, readOnly: true}
      volumes:
        - {name: data, emptyDir: {}} # all that must stay is in PostgreSQL and the bucket
        - {name: cert, secret: {secretName: otpd-cert}}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: otpd}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: otpd}
---
# The admin port, 7180, is left out: only the pod's own node reaches it, for the probes. Add a rule for your Prometheus.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: otpd}
spec:
  podSelector:
    matchLabels: {app: otpd}
  policyTypes: [Ingress]
  ingress:
    - ports: # players and AI processes
        - {port: 7198, protocol: UDP}
        - {port: 7198}
        - {port: 7199}
    - from: # the other daemons
        - podSelector:
            matchLabels: {app: otpd}
      ports:
        - {port: 7200}
---
# Each daemon also has an address of its own, so that players can go from one that ends to another. It stays reachable while the
# daemon is not ready, for the players who have a session there.
apiVersion: v1
kind: Service
metadata: {name: otpd-0}
spec:
  type: LoadBalancer
  externalTrafficPolicy: Local
  publishNotReadyAddresses: true
  selector: {statefulset.kubernetes.io/pod-name: otpd-0}
  ports:
    - {name: quic, port: 7198, protocol: UDP}
    - {name: websocket, port: 7198}
---
apiVersion: v1
kind: Service
metadata: {name: otpd-1}
spec:
  type: LoadBalancer
  externalTrafficPolicy: Local
  publishNotReadyAddresses: true
  selector: {statefulset.kubernetes.io/pod-name: otpd-1}
  ports:
    - {name: quic, port: 7198, protocol: UDP}
    - {name: websocket, port: 7198}
---
apiVersion: v1
kind: Service
metadata: {name: otpd-2}
spec:
  type: LoadBalancer
  externalTrafficPolicy: Local
  publishNotReadyAddresses: true
  selector: {statefulset.kubernetes.io/pod-name: otpd-2}
  ports:
    - {name: quic, port: 7198, protocol: UDP}
    - {name: websocket, port: 7198}
