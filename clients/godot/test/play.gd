extends Node
## Carries out the commands of one scenario. It uses the addon as a game does: by its public API and the generated classes.

## [param more]: the suite may have another scenario.
signal ended(more: bool)

const Form = preload("form.gd")
const Playback = preload("res://addons/otpd/internal/playback.gd") # only for the command playback

var _socket := WebSocketPeer.new()
var _greeted := false
var _game := Game.new()
var _classes := {}
var _interests: Dictionary[String, OtpdInterest]
var _fail_login := false
var _kart: Game.Kart
var _predictor: OtpdPredictor
var _corrections := 0
var _bow: OtpdPredictor
var _spawner: OtpdSpawner


func _ready() -> void:
	for c: Dictionary in JSON.parse_string(Game.SCHEMA).classes:
		_classes[c.name] = {}
		for f: Dictionary in c.fields:
			var bound: Dictionary = Game.BINDINGS[c.name].fields
			_classes[c.name][f.name] = f.merged(bound.get(f.name, {}), true).merged({"reply_type": f.get("reply")})
	add_child(_game)
	_game.connection_changed.connect(func(yes: bool) -> void: _say({"saw": "connected", "value": yes}))
	_game.closed.connect(func(why: OtpdError) -> void: _say({"saw": "closed", "error": _describe(why)}))
	_game.write_refused.connect(func(_o: OtpdObject, error: OtpdError) -> void: _say({"saw": "refused", "value": error.code}))
	_game.avatar_entered.connect(_on_avatar)
	_game.bell_entered.connect(_on_entered)
	_game.chest_entered.connect(_on_chest)
	_game.archer_entered.connect(_on_archer)
	_listen(_game.board)
	_socket.inbound_buffer_size = 1 << 22
	_socket.outbound_buffer_size = 1 << 24
	_socket.connect_to_url(OS.get_environment("OTPD_CONFORM"))


func _process(_delta: float) -> void:
	_socket.poll()
	if _socket.get_ready_state() == WebSocketPeer.STATE_CLOSED:
		ended.emit(_greeted and _socket.get_close_code() == 1000)
		queue_free()
	elif _socket.get_ready_state() == WebSocketPeer.STATE_OPEN and not _greeted:
		_greeted = true
		var can := ["cancel", "patient", "send-rate", "draw", "ahead", "visit", "timeline", "timing", "rest"]
		_say({"can": can + ["udp"] if ClassDB.class_exists(&"OtpdNative") else can})
	while _socket.get_available_packet_count() > 0:
		_answer(Form.parse(_socket.get_packet().get_string_from_utf8()))


func _say(message: Dictionary) -> void:
	if _socket.get_ready_state() == WebSocketPeer.STATE_OPEN:
		_socket.send_text(Form.stringify(message))


func _describe(error: OtpdError) -> Dictionary:
	return {"text": error.message, "code": error.code, "reason": error.reason, "until": error.until()}


func _answer(c: Dictionary) -> void:
	if c.do == "exit":
		ended.emit(false)
		return
	var result: Variant = await _run(c)
	_say({"n": int(c.n), "error": _describe(result)} if result is OtpdError else {"n": int(c.n), "ok": result})


## Returns the result, or an OtpdError.
func _run(c: Dictionary) -> Variant:
	var o := _game.find(c.get("id", ""))
	if c.has("id") and not o:
		return OtpdError.new("The object %s is not here." % c.id)
	var zones: Array[int] = []
	for zone: String in c.get("zones", []):
		zones.append(int(zone))
	match c.do:
		"connect":
			_game.address = ",".join(c.addresses)
			_game.server_pin = c.pin if "pinned" in OS.get_cmdline_user_args() else ""
			_game.version = c.version
			_game.login = _login if c.login else Callable()
			return await _game.connect_to_server()
		"fail-login":
			_fail_login = true
		"disconnect":
			_game.close()
		"view":
			return _game.all().map(_view)
		"open":
			_interests[c.interest] = await _game.open(c.parent, zones)
			return _interests[c.interest].error
		"follow":
			_interests[c.interest] = await _game.follow(o, int(c.outer))
			return _interests[c.interest].error
		"alter":
			return await _interests[c.interest].alter(c.parent, zones).wait()
		"close":
			return await _interests[c.interest].close().wait()
		"allow":
			o.allow([_classes[o.type][c.field].name])
		"set", "move":
			return _write(o, c)
		"send", "call":
			return await _invoke(o, c)
		"cancel":
			_game.cancel_calls()
		"predict":
			_kart = o
			_corrections = 0
			_predictor = OtpdPredictor.new(o, _drive)
			_predictor.send_rate = c.get("rate", 0.0)
			_predictor.corrected.connect(func(_from: OtpdStruct, _to: OtpdStruct) -> void: _corrections += 1)
		"input":
			for pedal: Dictionary in c.inputs:
				var error := _predictor.input(Game.KartPedalInputsItem.new(int(pedal.X)))
				if error:
					return error
		"due":
			return _use_due_inputs()
		"predicted", "frame":
			if c.do == "frame":
				_predictor.due()
			return {"X": (_predictor.value as Game.KartRide).x, "used": _kart.ride.input, "corrections": _corrections}
		"drawn":
			return _drawn(c.advance)
		"shoot":
			return _shoot(o, int(c.get("arrows", 1)))
		"playback":
			return _replay(c.cues)
		"smooth":
			return _smooth(c.samples, c.at)
		"draw":
			return _draw_walk(c.events, c.fixed, float(c.get("ahead", 0)))
		_:
			return OtpdError.new("The driver has no command %s." % c.do)
	return null


func _login() -> OtpdError:
	if _fail_login:
		_fail_login = false
		await get_tree().process_frame # as an HTTPRequest takes its time
		var error := OtpdError.new("The network is down.")
		error.retry = true
		return error
	var result := await _game.gate.login("ann")
	if not result.error:
		_say({"saw": "login"})
	return result.error


func _write(o: OtpdObject, c: Dictionary) -> OtpdError:
	var values := {}
	for field: String in c.values if c.values else {}:
		var f: Dictionary = _classes[o.type][field]
		values[f.name] = Form.from_json(f.type, f.struct, c.values[field])
		if values[f.name] == null:
			return OtpdError.new("GDScript cannot hold the value of %s." % field)
	return (o.set_fields(values) if c.do == "set" else o.move_to(c.parent, int(c.zone), values)).error


func _invoke(o: OtpdObject, c: Dictionary) -> Variant:
	var f: Dictionary = _classes[o.type][c.field]
	if not o.has_method(f.name):
		return OtpdError.new("%s has no method %s." % [o.type, f.name])
	var value: Variant = Form.from_json(f.type, f.struct, c.value)
	var arguments := Form.members_of(value) if value is OtpdStruct else [value]
	if c.do == "send":
		return (o.callv(f.name, arguments) as OtpdRequest).error
	var result: OtpdResult = await o.callv(f.name, arguments + [float(c.get("timeout", 0)) / 1000])
	return result.error if result.error else Form.to_json(f.reply_type, result.get("value"))


func _view(o: OtpdObject) -> Dictionary:
	var values := {}
	for field: String in _classes[o.type]:
		var f: Dictionary = _classes[o.type][field]
		if not f.has("kind"):
			values[field] = Form.to_json(f.type, o.get(f.name))
	return {"id": o.id, "class": o.type, "parent": o.parent if o.parent else "none", "zone": o.zone, "owned": o.owned, "values": values}


func _on_avatar(avatar: Game.Avatar) -> void:
	_on_entered(avatar)
	avatar.ask_handler = _on_ask.bind(avatar.id)


func _on_ask(question: String, id: String) -> Variant:
	_say({"saw": "event", "id": id, "field": "Ask", "value": question})
	if question == "fail":
		return OtpdError.new("the player says no")
	return question + "!"


func _on_entered(o: OtpdObject) -> void:
	var id := o.id
	_say({"saw": "enter", "id": id})
	o.left.connect(func(deleted: bool) -> void: _say({"saw": "delete" if deleted else "leave", "id": id}))
	_listen(o)


func _listen(o: OtpdObject) -> void:
	var id := o.id
	for field: String in _classes[o.type]:
		var f: Dictionary = _classes[o.type][field]
		if f.get("kind", "field") in ["field", "event"]:
			o.connect(f.notify, func(value: Variant, _old: Variant = null) -> void:
				_say({"saw": f.get("kind", "field"), "id": id, "field": field, "value": Form.to_json(f.type, value)}))


func _on_chest(chest: Game.Chest) -> void:
	for field: String in _classes.Chest:
		var f: Dictionary = _classes.Chest[field]
		if f.has("entry"):
			chest.connect(f.entry, _on_entry.bind(chest.id, field, f.type.of))


func _on_entry(key: Variant, value: Variant, old: Variant, id: String, field: String, type: Dictionary) -> void:
	var report := {"saw": "entry", "id": id, "field": field, "key": key}
	if value != null:
		report.value = Form.to_json(type, value)
	if old != null:
		report.old = Form.to_json(type, old)
	_say(report)


func _drive(ride: Game.KartRide, pedal: Game.KartPedalInputsItem) -> Game.KartRide:
	ride.x += pedal.x / 10.0
	return ride


func _smooth(samples: Array, times: Array) -> Array:
	var smoother := OtpdSmoother.new()
	smoother.reset(float(samples[0][0]) / 1000, float(samples[0][1]))
	for sample: Array in samples.slice(1):
		smoother.add(float(sample[0]) / 1000, float(sample[1]))
	return times.map(func(time: String) -> Variant: return smoother.at(float(time) / 1000))


func _draw_walk(events: Array, fixed: bool, ahead: float) -> Array:
	var smoother := OtpdSmoother.new()
	smoother.ahead = ahead / 1000
	if not fixed:
		smoother.adaptive = true
	smoother.reset(float(events[0][0]) / 1000, float(events[0][1]))

	var places := []
	for event: Array in events.slice(1):
		if event.size() > 1:
			smoother.add(float(event[0]) / 1000, float(event[1]))
		else:
			places.append(smoother.at(float(event[0]) / 1000))
	return places


## Returns the timeline. The first call starts it, with a spawner.
func _timeline() -> OtpdTimeline:
	if not _spawner:
		var scene := PackedScene.new()
		var node := Node.new()
		scene.pack(node)
		node.free()

		_spawner = OtpdSpawner.new()
		_spawner.scenes = {"Archer": scene, "Arrow": scene}
		_spawner.spawn_parent = _spawner
		_spawner.use_timeline = true
		_game.add_child(_spawner)
		OtpdTimeline.of(_game).auto_advance = false
	return OtpdTimeline.of(_game)


func _on_archer(archer: Game.Archer) -> void:
	var id := archer.id
	archer.shout_received.connect(func(text: String) -> void:
		_timeline().later(_say.bind({"saw": "event", "id": id, "field": "Shout", "value": text})))


## Also checks that the spawner has a scene for everything that is drawn, and no others.
func _drawn(advance: bool) -> Variant:
	if advance:
		_timeline().advance()

	var figures := []
	for drawn: OtpdDrawn in _timeline().all(Game.Archer) + _timeline().all(Game.Arrow):
		figures.append({"parent": drawn.parent, "X": drawn.position.get("x")})
		if not is_equal_approx(drawn.point.x, figures[-1].X):
			return OtpdError.new("The point of %s is %s." % [drawn.position, drawn.point])
		if drawn.object:
			figures[-1].id = drawn.object.id
			if not _spawner.node_of(drawn.object):
				return OtpdError.new("%s has no scene." % drawn.object)

	var scenes := _spawner.get_children().filter(func(node: Node) -> bool: return not node.is_queued_for_deletion())
	if scenes.size() != figures.size():
		return OtpdError.new("There are %d scenes for %s." % [scenes.size(), figures])
	return figures


func _use_due_inputs() -> Variant:
	var due := _predictor.due()
	for i in due:
		var error := _predictor.input(Game.KartPedalInputsItem.new())
		if error:
			return error
	return due


func _shoot(archer: Game.Archer, arrows: int) -> OtpdError:
	if not _bow:
		_bow = OtpdPredictor.new(archer, func(stance: OtpdStruct, _shot: OtpdStruct) -> OtpdStruct: return stance)
		_bow.ease_time = 3600

	var error := _bow.input(Game.ArcherShotInputsItem.new())
	if error:
		return error

	for i in arrows:
		_bow.launch(Game.Arrow, func(_age: float) -> Game.ArrowStance: return Game.ArrowStance.new(-1 - i))
	return null


## Returns the flight of a cue, whose position is its age times its speed. All launches are one volley.
func _flight_of(cue: Dictionary) -> Playback.Flight:
	var flight := Playback.Flight.new()
	flight.path = func(age: float) -> float: return age * float(cue.get("speed", 1))
	flight.used = func() -> bool: return true
	flight.apart = func(a: float, b: float) -> float: return absf(a - b)
	flight.leads = cue.get("leads", false)
	return flight


## Drives the core of a timeline with the suite's clock.
func _replay(cues: Array) -> Array:
	var play := Playback.new()
	var track: Playback.Track = null
	var launched: Array[Playback.Track] = [] # that have no object yet
	var frames := []
	var ran := []

	for cue: Dictionary in cues:
		var c := Playback.Reading.new()
		c.local = float(cue.local)
		c.server = float(cue.server)
		c.round_trip = float(cue.roundTrip)

		var sample := Playback.Sample.new()
		sample.at = float(cue.at)
		sample.teleports = int(cue.teleports)
		sample.input = int(cue.input) if int(cue.input) else -1
		sample.value = float(cue.x)
		if track and cue.has("interval"):
			track.interval = float(cue.interval)

		match cue.do:
			"launch":
				launched.append(play.launch(c, cue.parent, _flight_of(cue)))
			"enter":
				track = play.enter(c, cue.parent, sample, launched.pop_front())
			"add":
				play.add(c, track, sample)
			"move":
				track.move(c, cue.parent)
			"leave":
				play.leave(c, track)
			"later":
				play.later(c, func() -> void: ran.append(cue))
			"frame":
				play.advance(c)
				var frame := [play.now, ran.size()]
				for t: Playback.Track in play.tracks:
					var x: float = t.at(play.now, lerpf)
					frame.append_array([t.key, int(t.drawn_parent), x])
				frames.append(frame)
	return frames
