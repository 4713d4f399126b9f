about: players walk around and collect coins, with client-side prediction
