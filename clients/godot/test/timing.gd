extends "scripted.gd"
## Intervals, queued inputs and projectiles, where the conformance suite cannot show them. Times are milliseconds.

const Reading = preload("res://addons/otpd/internal/gauge.gd").Reading

## The server's time at the start of a test.
const EPOCH = 1_000_000


## A timeline whose clock belongs to the test.
class Stepped extends OtpdTimeline:
	var time := 0

	func _read_clock() -> Reading:
		var c := Reading.new()
		c.local = time
		c.server = EPOCH + time
		c.round_trip = 50
		return c


var _timeline: Stepped
var _spawner: OtpdSpawner
var _gun: OtpdPredictor
var _serial := 0
## The projectiles and their scenes, in the order of their launches.
var _shots: Array[OtpdDrawn]
var _scenes: Array[Node]
## What has happened to them.
var _log: PackedStringArray
var _failed := false


func _initialize() -> void:
	await process_frame
	_server.listen(0, "127.0.0.1")
	process_frame.connect(_keep_calm)

	var tests: Array[Callable] = [
		_class_with_rewind_keeps_its_lead, _class_without_rewind_falls_back, _fan_keeps_its_paths_and_scenes,
		_fan_survives_objects_that_never_step, _fan_survives_a_clock_that_is_set_back, _server_may_make_more_objects,
		_confirmed_projectile_keeps_its_object, _late_timeline_gets_the_intervals, _only_enter_resets_the_interval,
		_gaps_count_unless_intervals_are_complete, _interval_counts_without_a_position, _queued_steps_are_left_out_once,
		_two_inputs_are_no_fan, _projectile_takes_the_class_of_its_object,
	]
	for test in tests:
		await _set_up()
		test.call()
		print("%s %s" % ["FAIL" if _failed else "ok", test.get_method()])
		_tear_down()
	print("all tests have run")
	quit()


func _class_with_rewind_keeps_its_lead() -> void:
	_expect(absi(_flown(Game.Bullet, "Bullet") - 1100) < 50, true)


func _class_without_rewind_falls_back() -> void:
	_expect(_flown(Game.Bolt, "Bolt") < 1000, true)


func _fan_keeps_its_paths_and_scenes() -> void:
	_launch(Game.Bullet, [-1, 0, 1])
	_run(100)
	_enter("Bullet", 2)
	_enter("Bullet", 3)
	_run(40)
	_expect(_fan(), "-1:none 0:none 1:none")

	_step(2, 40, 40)
	_expect(_fan(), "-1:none 0:none 1:#102")

	_enter("Bullet", 4)
	_step(3, 40, -40)
	_run(40)
	_step(4, 40, 0)
	_expect(_fan(), "-1:#103 0:#104 1:#102")

	_say(Writer.new().array(3).integer(F.LEAVE).integer(2).integer(3))
	_run(200)
	_expect(_fan(), "-1:#103 0:#104")
	_expect(", ".join(_log), "2 is #102, 0 is #103, 1 is #104, 2 ends as #102")
	_expect(_scenes.size(), 3)


## One object leaves at once, one never moves, and the third is never made.
func _fan_survives_objects_that_never_step() -> void:
	_launch(Game.Bullet, [-1, 0, 1])
	_run(50)
	_enter("Bullet", 2)
	_enter("Bullet", 3)
	_say(Writer.new().array(3).integer(F.LEAVE).integer(2).integer(3))

	_run(1000)
	_expect(_fan(), "0:#103")
	_expect(", ".join(_log), "0 is #102, 0 ends as #102, 2 ends as none, 1 is #103")


func _fan_survives_a_clock_that_is_set_back() -> void:
	_launch(Game.Bullet, [0, 0])
	_run(50)
	_enter("Bullet", 2)
	_enter("Bullet", 3)

	_timeline._play.now += 5000
	_run(10)
	_expect(_fan(), "0:#102 0:#103")


func _server_may_make_more_objects() -> void:
	_launch(Game.Bullet, [-1, 1])
	_run(100)
	for alias: int in [2, 3, 4]:
		_enter("Bullet", alias)

	_run(40)
	_step(4, 40, 0)
	_step(3, 40, -40)
	_step(2, 40, 40)
	_run(200)
	_expect(_fan(), "-1:#103 1:#102 0:#104")


func _confirmed_projectile_keeps_its_object() -> void:
	_launch(Game.Bullet, [-1])
	_run(100)
	_enter("Bullet", 2)
	_expect(_fan(), "-1:#102")

	_launch(Game.Bullet, [1])
	_run(40)
	_step(2, 40, 40)
	_expect(_fan(), "-1:#102 1:none")
	_expect(", ".join(_log), "0 is #102")


func _two_inputs_are_no_fan() -> void:
	_launch(Game.Bullet, [-1])
	_expect(_gun.input(Game.GunnerShotInputsItem.new()), null)
	_launch(Game.Bullet, [1])
	_run(100)
	_enter("Bullet", 2)
	_expect(_fan(), "-1:#102 1:none")


func _projectile_takes_the_class_of_its_object() -> void:
	_launch(Game.Bolt, [0])
	_enter("Bullet", 2)
	_expect(_timeline.all(Game.Bullet), _shots)


func _late_timeline_gets_the_intervals() -> void:
	_enter("Bolt", 2)
	_tell(true, 500, [9, 2])
	_expect(_trails(2), true)


func _only_enter_resets_the_interval() -> void:
	_enter("Bolt", 2)
	_tell(true, 500, [2])
	_enter("Bolt", 2, F.ENTER_OWNER)
	_expect(_trails(2), true)

	_enter("Bolt", 2)
	_expect(_trails(2), false)


func _gaps_count_unless_intervals_are_complete() -> void:
	_enter("Bolt", 2)
	_tell(false, 500, [2])
	_expect(_trails(2), false)
	_expect(_trails(4), true)

	_tell(false, 0, [2])
	_tell(true, 0, [])
	_expect(_trails(4), false)

	_game._session.line.welcomed.disconnect(_game._session._log_in)
	_say(Writer.new().array(6).integer(F.WELCOME).id("#1").bytes([]).integer(1).integer(0).integer(0))
	_expect(_trails(4), true)


func _interval_counts_without_a_position() -> void:
	_enter("Bolt", 2)
	_tell(true, 1000, [2])
	_expect(_trails(8), true)

	_tell(true, 0, [2])
	_run(700)
	_expect(_timeline.all(Game.Bolt)[0].point.x, 8.0)


func _queued_steps_are_left_out_once() -> void:
	var before := Time.get_ticks_usec() * 1e-6
	_say(Writer.new().array(3).integer(F.INPUTS_WAIT).integer(1).integer(1000))
	var after := Time.get_ticks_usec() * 1e-6

	_expect(roundi(_gun._steps_until(before + 1.2) * 10), 15)
	_expect(roundi(_gun._steps_until(after + 1.3) * 10), 75)


## Connects a client that owns the Gunner with the alias 1. Its timeline starts with its first use.
func _set_up() -> void:
	await _connect(Callable())
	_failed = false
	_say(_entry(F.ENTER_OWNER, "Gunner", 1).map(0))
	_gun = OtpdPredictor.new(_game.find("#101"), func(pos: OtpdStruct, _shot: OtpdStruct) -> OtpdStruct: return pos)


func _tear_down() -> void:
	_game.free()
	_timeline = null
	_gun = null
	_shots.clear()
	_scenes.clear()
	_log.clear()


func _start_timeline() -> void:
	if _timeline:
		return

	_timeline = Stepped.new(_game._session)
	_game._session.timeline = _timeline

	var scene := PackedScene.new()
	var node := Node.new()
	scene.pack(node)
	node.free()

	_spawner = OtpdSpawner.new()
	_spawner.scenes = {"Bolt": scene}
	_spawner.spawn_parent = _spawner
	_spawner.use_timeline = true
	_game.add_child(_spawner)

	_timeline.appeared.connect(func(drawn: OtpdDrawn) -> void: _shots.append(drawn))
	_spawner.spawned.connect(func(added: Node, _object: OtpdObject) -> void: _scenes.append(added))
	_spawner.despawning.connect(func(freed: Node, object: OtpdObject) -> void:
		_log.append("%d ends as %s" % [_scenes.find(freed), _name_of(object)]))


func _expect(got: Variant, want: Variant) -> void:
	if got != want:
		_failed = true
		print("  got %s, want %s" % [got, want])


func _name_of(object: OtpdObject) -> String:
	return object.id if object else "none"


## Returns the side on which each projectile is drawn, and its object. It also checks the scenes.
func _fan() -> String:
	var words: PackedStringArray = []
	for i in _shots.size():
		var drawn := _shots[i]
		var shown := drawn in _timeline.all()
		_expect(_scenes[i].is_queued_for_deletion(), not shown)
		if shown:
			words.append("%d:%s" % [signf(drawn.point.y), _name_of(drawn.object)])
		if shown and drawn.object:
			_expect(_spawner.node_of(drawn.object), _scenes[i])
	return " ".join(words)


## Launches a projectile for each slope. Its X is its age.
func _launch(type: GDScript, slopes: Array[int]) -> void:
	_start_timeline()
	for slope in slopes:
		_gun.launch(type, func(age: float) -> Game.BoltPos: return Game.BoltPos.new(age * 1000, slope * age * 1000))
		var i := _shots.size() - 1
		_shots[i].confirmed.connect(func() -> void: _log.append("%d is %s" % [i, _name_of(_shots[i].object)]))


## Returns where a projectile is drawn 1,100 ms after its launch.
func _flown(type: GDScript, type_name: String) -> int:
	_launch(type, [0])
	_run(100)
	_enter(type_name, 2)

	for age in range(40, 1001, 40):
		_run(40)
		_step(2, age, 0)
	return roundi(_shots[0].point.x)


## Walks the alias 2 in steps that are 500 ms apart. Returns whether it is drawn late.
func _trails(steps: int) -> bool:
	for x in range(1, steps + 1):
		_run(200)
		_step(2, x, 0)
		_run(300)
	return _timeline.all(Game.Bolt)[0].point.x < steps


func _run(time: int) -> void:
	_start_timeline()
	for i in range(0, time, 10):
		_timeline.time += 10
		_timeline.advance()


## Has the client take a frame at once.
func _say(frame: Writer) -> void:
	var line := _game._session.line
	line._rest = frame.take()
	line._take_frames(line._link)


func _tell(complete: bool, interval: int, aliases: Array[int]) -> void:
	var w := Writer.new().array(4).integer(F.INTERVALS).boolean(complete).integer(interval).array(aliases.size())
	for alias in aliases:
		w.integer(alias)
	_say(w)


## Begins the frame by which the object #(100 + alias) enters. Its fields are still missing.
func _entry(frame: int, type_name: String, alias: int) -> Writer:
	var schema := _game._session.schema
	var number: int = schema.numbered.find_key(schema.kinds[type_name])
	var w := Writer.new().array(9 if frame == F.ENTER else 8).integer(frame).integer(alias).id("#%d" % (100 + alias))
	w.integer(number).array(2).id("#2").integer(1).integer(_serial)
	if frame == F.ENTER:
		w.boolean(false)
	return w.array(3).integer(1).integer(1).integer(1)


func _enter(type_name: String, alias: int, frame: int = F.ENTER) -> void:
	var w := _entry(frame, type_name, alias).map(2)
	w.integer(_game._session.schema.kinds.Bolt.by_name.origin.number).array(2).id("#101").integer(0)
	_say(_with_position(w, 0, 0))


func _step(alias: int, x: float, y: float) -> void:
	_serial += 1
	_say(_with_position(Writer.new().array(5).integer(F.LATEST).integer(alias).integer(_serial), x, y))


func _with_position(w: Writer, x: float, y: float) -> Writer:
	w.integer(_game._session.schema.kinds.Bolt.position.number).array(3)
	for coordinate: float in [x, y]:
		w.put_u8(0xcb)
		w.put_double(coordinate)
	return w.integer((EPOCH + (_timeline.time if _timeline else 0)) * 1_000_000)
