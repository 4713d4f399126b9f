extends SceneTree
## Shows each Dot as a smoothed Node2D at 60 frames a second, and prints the main thread's CPU time. The argument is the address.

const FRAMES = 600


class Body extends Node2D:
	var game: Game
	var path := OtpdSmoother.new()
	var updates := 0

	func _process(_delta: float) -> void:
		position = path.at(game.now())

	func on_pos(pos: Game.DotPos, _old: Game.DotPos) -> void:
		updates += 1
		path.add(pos.at * 1e-9, Vector2(pos.x, pos.y))


var _game := Game.new()


func _initialize() -> void:
	Engine.max_fps = 60
	OS.low_processor_usage_mode_sleep_usec = 0
	root.add_child(_game)
	await process_frame
	_game.address = OS.get_cmdline_user_args()[0]
	_game.login = _game.auth.guest.bind("")
	_game.dot_entered.connect(_on_dot)
	var error := await _game.connect_to_server()
	while not error and (await _game.open("#1", [1])).error: # the game may not have created it yet
		await create_timer(0.1).timeout
	await create_timer(1).timeout
	var updates := _updates()
	var cpu := _cpu_ms()
	for i in FRAMES:
		await process_frame
	cpu = _cpu_ms() - cpu
	var moved := _game.get_children().filter(func(b: Body) -> bool: return b.position.y > 0).size()
	print("%d moving, %d updates and %.2f ms of CPU a frame" % [moved, float(_updates() - updates) / FRAMES, cpu / FRAMES])
	quit()


func _on_dot(dot: Game.Dot) -> void:
	var body := Body.new()
	body.game = _game
	body.path.reset(_game.now(), Vector2.ZERO)
	dot.pos_changed.connect(body.on_pos)
	_game.add_child(body)


func _updates() -> int:
	return _game.get_children().reduce(func(sum: int, b: Body) -> int: return sum + b.updates, 0)


## Needs Linux.
func _cpu_ms() -> float:
	return FileAccess.open("/proc/thread-self/schedstat", FileAccess.READ).get_line().get_slice(" ", 0).to_int() * 1e-6
