# /etc/otpd/otpd.yaml: one daemon of a cluster. `otpd config default` prints all settings.
# It has a password and a token, so only root and the daemon may read it: chmod 640, chgrp otpd.
cluster: true
db: postgres://otpd:PASSWORD@10.0.0.9/otpd
bus_token: "" # the same on all daemons. Make one with: openssl rand -hex 32
bus: 10.0.0.1:7199 # this machine, as the other daemons see it
listen: :7198
public: play1.example.com:7198
cert: /etc/otpd/cert.pem
key: /etc/otpd/key.pem
data: /var/lib/otpd
# The leader writes a backup into its data directory each night, with pg_dump. To upload them too, set these on all
# daemons, and give the service the bucket's AWS variables: see docs/operations/backup.md.
# backup_to: s3://my-bucket/otpd
# backup_public_key: PUBLIC_KEY
