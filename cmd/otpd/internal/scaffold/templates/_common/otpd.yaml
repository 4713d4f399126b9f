# Settings of the server, for `otpd dev` and in production. `otpd config default` lists all of them.

# A client sees only what is around its own objects, and the zones that the game permits.
interests: permitted

# Connections from one IP address. Players behind one router share it.
per_address: 100
