extends SceneTree
## Paces up and down in examples/arena, and prints what examples/c prints. The argument is the address.

var _game := Game.new()
var _predictor: OtpdPredictor
var _frames := 0


func _initialize() -> void:
	Engine.max_fps = 30
	_game.address = OS.get_cmdline_user_args()[0]
	_game.login = _login
	_game.connection_changed.connect(_tell_carrier)
	root.add_child(_game)
	await process_frame
	_tell_carrier(await _game.connect_to_server() == null)


func _process(_delta: float) -> bool:
	if not _predictor:
		return false

	_frames += 1
	for i in _predictor.due():
		_predictor.input(Game.FighterStickInputsItem.new(1 if _frames % 120 < 60 else -1))

	for drawn in OtpdTimeline.of(_game).all(Game.Fighter):
		if _frames % 15 == 0:
			print("Fighter %s at %.2f" % [drawn.object.id, drawn.point.x])
	return false


func _login() -> OtpdError:
	var guest := await _game.auth.guest("")
	if guest.error:
		return guest.error

	var me := await _game.own(Game.Fighter)
	var around := await _game.follow(me)
	_predictor = OtpdPredictor.new(me, _step)
	print("logged in as ", me.id)
	return around.error


func _step(body: Game.FighterBody, stick: Game.FighterStickInputsItem) -> Game.FighterBody:
	body.x = clampf(body.x + stick.x * 5.0 / 30, -15, 15)
	return body


func _tell_carrier(connected: bool) -> void:
	print("connected by " + _game.network_carrier if connected else "reconnecting")
