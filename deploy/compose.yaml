# Two daemons that share a world, with their database, on one machine:
#
#     (umask 077; printf 'TOKEN=%s\nPASSWORD=%s\n' $(openssl rand -hex 32) $(openssl rand -hex 32) >>deploy/.env) # once
#     docker compose -f deploy/compose.yaml up --build
#     docker compose -f deploy/compose.yaml exec one otpd status
#
# TOKEN and PASSWORD are secrets, which Compose reads from deploy/.env. HOST is where players reach this machine.
#
# The leader writes a backup into its volume each night. To upload them too, add OTPD_BACKUP_TO, OTPD_BACKUP_PUBLIC_KEY
# and the AWS variables to deploy/.env: see docs/operations/backup.md.
x-daemon: &daemon
  build: {context: .., dockerfile: deploy/Dockerfile} # without an image name: two services must not build the same tag
  restart: unless-stopped
  stop_grace_period: 30s # 10s more than drain
  depends_on: [postgres]
  healthcheck:
    test: wget -q -O /dev/null http://127.0.0.1:7180/healthz
    start_period: 60s

x-settings: &settings
  OTPD_CLUSTER: "true"
  OTPD_DB: postgres://postgres:${PASSWORD:?set it in deploy/.env}@postgres/postgres
  OTPD_BUS_TOKEN: ${TOKEN:?set it in deploy/.env}
  OTPD_MIGRATE: auto
  OTPD_BACKUP_TO: "${OTPD_BACKUP_TO:-}"
  OTPD_BACKUP_PUBLIC_KEY: "${OTPD_BACKUP_PUBLIC_KEY:-}"
  AWS_ACCESS_KEY_ID: "${AWS_ACCESS_KEY_ID:-}"
  AWS_SECRET_ACCESS_KEY: "${AWS_SECRET_ACCESS_KEY:-}"
  AWS_ENDPOINT_URL: "${AWS_ENDPOINT_URL:-}"
  AWS_REGION: "${AWS_REGION:-}"
  OTPD_PLAIN_FROM: 172.16.0.0/12,192.168.0.0/16 # Docker's networks: a browser on this machine comes from their gateway, without TLS

services:
  postgres:
    image: postgres:17
    restart: unless-stopped
    environment: {POSTGRES_PASSWORD: "${PASSWORD:?set it in deploy/.env}"}
    volumes: [world:/var/lib/postgresql/data]

  one:
    <<: *daemon
    hostname: one
    environment: {<<: *settings, OTPD_BUS: "one:7199", OTPD_PUBLIC: "${HOST:-127.0.0.1}:7198"}
    ports: ["7198:7198/udp", "7198:7198/tcp", "127.0.0.1:7199:7199"]
    volumes: [one:/data]

  two:
    <<: *daemon
    hostname: two
    environment: {<<: *settings, OTPD_BUS: "two:7199", OTPD_PUBLIC: "${HOST:-127.0.0.1}:7298"}
    ports: ["7298:7198/udp", "7298:7198/tcp"]
    volumes: [two:/data]

volumes:
  world:
  one:
  two:
