extends SceneTree
## Runs the scene of 0.6's template with an invalid token, and then with a good one. The argument is the address.

const TOKEN_FILE = "res://expired"


func _initialize() -> void:
	Engine.max_fps = 30
	FileAccess.open(TOKEN_FILE, FileAccess.WRITE).store_string("expired")

	var game := _start(TOKEN_FILE)
	while not game.get_children().any(func(node: Node) -> bool: return node is ConfirmationDialog):
		await process_frame
	print("asks, and keeps the token ", FileAccess.get_file_as_string(TOKEN_FILE))

	var ids: Array[String] = []
	for visit in 2:
		game = _start("res://good")
		while game.all(Game.Coin).is_empty():
			await process_frame
		ids.append(game.account)
	print("comes back: ", ids[0] == ids[1])
	quit()


func _start(token_file: String) -> Game:
	var game: Game = (load("res://main.tscn") as PackedScene).instantiate()
	game.address = OS.get_cmdline_user_args()[0]
	game.set("token_file", token_file)
	root.add_child(game)
	return game
