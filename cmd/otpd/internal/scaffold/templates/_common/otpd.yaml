# Settings of the server, for `otpd dev` and in production. `otpd config default` lists all of them.

# Connections from one IP address. Players behind one router share it.
per_address: 100

# In a cluster, each machine runs its share of the game's roles, such as its maps. A role that moves is restarted.
spread_roles: true

# In production, the game writes a backup into its data directory each night. To survive the loss of the server, have it
# upload them, too. `otpd backup --new-key` prints the key.
# backup_to: s3://my-bucket/mygame
# backup_public_key: PUBLIC_KEY

# Before you deploy, uncomment one of these three groups. `otpd dev` keeps its own address and database.
# See https://github.com/otpd/otpd/blob/main/docs/games/hosting.md

# With a domain, and a certificate from Let's Encrypt:
# domain: play.example.com
# listen: :443
# migrate: auto

# Without a domain, and without encryption:
# plain_from: 0.0.0.0/0, ::/0
# listen: :80
# migrate: auto

# Behind nginx or Caddy:
# proxies: 127.0.0.1
# listen: 127.0.0.1:7198
# migrate: auto
