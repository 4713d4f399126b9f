extends SceneTree
## Runs the scene of 0.6's template twice. Both players walk right, and each must see the other arrive at the edge.
## The argument is the address.

const Player = preload("res://player.gd")


func _initialize() -> void:
	Engine.max_fps = 30
	var games: Array[Game] = []
	for i in 2:
		games.append((load("res://main.tscn") as PackedScene).instantiate())
		games[i].address = OS.get_cmdline_user_args()[0]
		games[i].set("token_file", "res://token%d" % i)
		root.add_child(games[i])
	Input.action_press("ui_right")
	while not games.all(func(game: Game) -> bool: return game.get_children().filter(_arrived).size() == 2):
		await process_frame
	print("both see both")
	quit()


func _arrived(node: Node) -> bool:
	return node is Player and is_equal_approx((node as Player).position.x, Player.EDGE * Player.PIXELS)
