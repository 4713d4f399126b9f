extends SceneTree
## Draws the herd for BenchmarkClients. The argument is the address.

var _game := Game.new()
var _frames := 0


func _initialize() -> void:
	Engine.max_fps = 60
	_game.address = OS.get_cmdline_user_args()[0]
	_game.login = _login
	root.add_child(_game)
	await process_frame
	_game.connect_to_server()


func _process(_delta: float) -> bool:
	var herd := OtpdTimeline.of(_game).all(Game.Sheep)
	var sum := Vector2.ZERO
	for drawn in herd:
		sum += drawn.point

	_frames += 1
	if _frames % 60 == 0:
		print("draws %d at %f" % [herd.size(), sum.x + sum.y])
	return false


func _login() -> OtpdError:
	await _game.gate.enter(true)
	return (await _game.open("#2", [1])).error
