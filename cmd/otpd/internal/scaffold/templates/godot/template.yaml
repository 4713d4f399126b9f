about: the game of world, with a client in Godot 4 beside the page
base: world
