extends SceneTree
## Blocks for longer than the server waits for a handshake or a hello, as a game does that loads a scene. Each client is at another step
## of connecting then. The argument is the address.

var _connected: Array[bool]


func _initialize() -> void:
	Engine.max_fps = 30
	for i in 3:
		await process_frame
		_connect.call_deferred()
	await process_frame
	OS.delay_msec(12000)
	while _connected.size() < 3:
		await process_frame
	print("connected ", _connected)
	quit()


func _connect() -> void:
	var game := Game.new()
	game.address = OS.get_cmdline_user_args()[0]
	root.add_child(game)
	var error := await game.connect_to_server()
	if error:
		print(error.message)
	_connected.append(error == null)
