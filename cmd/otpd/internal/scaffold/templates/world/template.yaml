about: players collect coins and place lanterns that stay, with client-side prediction
