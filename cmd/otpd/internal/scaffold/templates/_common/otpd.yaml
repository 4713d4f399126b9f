# Settings of the server, for `otpd dev` and in production. `otpd config default` lists all of them.

# A client sees only what is around its own objects, and the zones that the game permits.
interests: permitted

# Connections from one IP address. Players behind one router share it.
per_address: 100

# In a cluster, each machine runs its share of the game's roles, such as its maps. A role that moves is restarted.
spread_roles: true
