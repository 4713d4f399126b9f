extends "timing.gd"
## What a game does to its scene tree: it pauses it, frees scenes, and takes them out for a while.


## A scene that gives its methods to the addon.
class Menu extends Node:
	signal clicked

	var logins := 0
	var frames := 0

	func _process(_delta: float) -> void:
		frames += 1

	func log_in() -> void:
		logins += 1

	func wait_for_click(_question := "") -> void:
		await clicked

	func step(pos: OtpdStruct, _shot: OtpdStruct) -> OtpdStruct:
		return pos

	func blocks(_x: int, _y: int) -> bool:
		return false


## Collects what the addon gives to push_error.
class Errors extends Logger:
	var texts: PackedStringArray

	func _log_error(
			_function: String, _file: String, _line: int, code: String, _rationale: String, _notify: bool, _type: int,
			_traces: Array[ScriptBacktrace]) -> void:
		texts.append(code)


var _errors := Errors.new()
var _menu: Menu


func _initialize() -> void:
	await process_frame
	process_frame.connect(_keep_calm)
	OS.add_logger(_errors)

	var tests: Array[Callable] = [
		_pause_stops_the_game_but_not_the_session, _freed_login_is_reported, _freed_login_does_not_connect,
		_next_scene_takes_the_login_over, _freed_step_sends_nothing, _freed_map_blocks,
		_cached_scene_catches_up.bind(false), _cached_scene_catches_up.bind(true), _spawner_does_not_guess,
	]
	if "interrupted" in OS.get_cmdline_user_args():
		tests = [
			_half_a_login_fails, _half_a_login_runs_again, _established_login_plays_on, _freed_handler_refuses_its_call,
			_call_ends_with_its_session,
		]

	for test in tests:
		_server.listen(0, "127.0.0.1")
		_failed = false
		_menu = Menu.new()

		await test.call()
		_expect(_errors.texts, PackedStringArray())
		print("%s %s" % ["FAIL" if _failed else "ok", test.get_method()])

		await process_frame # the client cannot be freed within one of its signals
		_tear_down()
		_server.stop()
		_errors.texts.clear()
		if is_instance_valid(_menu):
			_menu.free()

	OS.remove_logger(_errors)
	print("all tests have run")
	quit()


func _pause_stops_the_game_but_not_the_session() -> void:
	paused = true
	await _connect(Callable())
	_game.add_child(_menu)
	await _frames()
	_expect(_menu.frames, 0)
	_expect(_game._cluster.can_process(), true)

	paused = false
	await _frames()
	_expect(_menu.frames > 0, true)


func _freed_login_is_reported() -> void:
	await _connect(_menu.log_in)
	_menu.free()
	await _frames()
	_expect_error("login")
	_expect(_game.online, true)

	_eject()
	_expect("login" in _game._session.requests.over.message, true)
	_expect(_game._session.requests.over.reason, 348)


func _freed_login_does_not_connect() -> void:
	_game = Game.new()
	_game.address = "127.0.0.1:%d" % _server.get_local_port()
	_game.login = _menu.log_in
	root.add_child(_game)
	_menu.free()
	_expect("login" in (await _game.connect_to_server()).message, true)


func _next_scene_takes_the_login_over() -> void:
	await _connect(_menu.log_in)
	_replace_menu()
	_eject()
	_expect(_game._session.requests.over, null)
	if not _failed:
		await _welcome()
		_expect(_menu.logins, 1)


func _half_a_login_fails() -> void:
	var start := await _begin_login()
	_menu.free()
	await _frames()
	_expect(start.done and "login" in start.error.message, true)
	_expect_error("login")


func _half_a_login_runs_again() -> void:
	var start := await _begin_login()
	_replace_menu()
	await _frames()
	_expect([start.done, start.error, _menu.logins], [true, null, 1])


## A login may change the scene while its last call is on its way.
func _established_login_plays_on() -> void:
	var start := await _begin_login()
	var requests := _game._session.requests
	var last_call := requests.begin()
	requests.number(last_call)
	_menu.free()
	await _frames()

	_game._session.gate.established = true
	requests.finish(last_call)
	await _frames()
	_expect([start.done, start.error, _game._session.gate.closed], [true, null, false])
	_expect_error("login")


func _freed_handler_refuses_its_call() -> void:
	await _ask_the_menu()
	_menu.free()
	var answer := await _next(F.ANSWER)
	_expect([answer.integer(), answer.integer()], [7, OtpdError.HANDLER])
	_expect(_game._session.calls._answering.size(), 0)


## The next session has another call of that number.
func _call_ends_with_its_session() -> void:
	await _ask_the_menu()
	_eject()
	_expect(_game._session.calls._answering.size(), 0)


func _freed_step_sends_nothing() -> void:
	await _set_up()
	_gun = OtpdPredictor.new(_game.find("#101"), _menu.step)
	_menu.free()
	for i in 2:
		_expect(_gun.input(Game.GunnerShotInputsItem.new()) != null, true)
	_expect(_gun._apply(_gun.value, null), _gun.value)
	_expect_error("step")


func _freed_map_blocks() -> void:
	_game = Game.new()
	var walls := OtpdTiles.new(_menu.blocks)
	_menu.free()
	_expect(walls.slide(0.5, 0.5, 3, 0, 0.3).x, 0.5)
	_expect(walls.ray(0.5, 0.5, 3, 0).clear, false)
	_expect_error("OtpdTiles")


## The client is beside the scene, as an autoload is.
func _cached_scene_catches_up(use_timeline: bool) -> void:
	await _set_up()
	_start_timeline()
	var spawner := OtpdSpawner.new()
	spawner.scenes = _spawner.scenes
	spawner.use_timeline = use_timeline
	_menu.add_child(spawner, false, Node.INTERNAL_MODE_BACK)
	root.add_child(_menu)
	_enter("Bolt", 2)
	_enter("Bolt", 3)
	_run(500)

	for visit: int in [3, 4]:
		await _frames()
		root.remove_child(_menu)
		_say(Writer.new().array(3).integer(F.LEAVE).integer(visit).integer(3))
		_enter("Bolt", visit + 1)
		_run(500)

		root.add_child(_menu)
		await _frames()
		var names := _menu.get_children().map(func(node: Node) -> String: return node.name)
		_expect(names, ["#102", "#%d" % (101 + visit)])


func _spawner_does_not_guess() -> void:
	await _connect(Callable())
	var other := Game.new()
	root.add_child(other)
	_menu.add_child(OtpdSpawner.new())
	root.add_child(_menu)
	await _frames()
	_expect_error("has no client")
	other.free()


## Returns the request of connect_to_server, whose login waits for the menu.
func _begin_login() -> OtpdRequest:
	await _connect(_menu.wait_for_click)
	_game._session.gate.established = false
	return _game._session._start


func _ask_the_menu() -> void:
	await _set_up()
	var gunner: Game.Gunner = _game.find("#101")
	gunner.ask_handler = _menu.wait_for_click
	var ask := _game._session.schema.kinds.Gunner.by_name.ask.number
	_say(Writer.new().array(6).integer(F.CALLED).integer(7).integer(1).integer(ask).integer(1000).text("Trade?"))


func _replace_menu() -> void:
	_menu.free()
	_menu = Menu.new()
	_game.login = _menu.log_in
	_game._session.line.dialer.roams = false # as in _connect


func _eject() -> void:
	_say(Writer.new().array(3).integer(F.EJECT).integer(348).text(""))


func _frames() -> void:
	for i in 3:
		await process_frame


## Expects that exactly one error was pushed.
func _expect_error(part: String) -> void:
	_expect(_errors.texts.size() == 1 and part in _errors.texts[0], true)
	_errors.texts.clear()
