extends SceneTree
## Prints the CPU time of a frame with 1,000 smoothed Node2Ds, whose positions all arrive in every sixth frame: 10 a second at 60 frames.
## The server is scripted, on loopback, and time is counted in frames, so the work is the same on a busy machine. It needs Linux.
## Positions come as small values, or with the argument "whole" in batches.

const Writer = preload("res://addons/otpd/internal/writer.gd")

const OBJECTS = 1000
const TICKS = 50
const FRAMES_PER_TICK = 6


class Body extends Node2D:
	static var now := 0.0
	var path := OtpdSmoother.new()

	func _process(_delta: float) -> void:
		position = path.at(now)

	func on_pos(pos: Game.AvatarPos, _old: Game.AvatarPos) -> void:
		path.add(pos.at / 1e6, Vector2(pos.x, pos.y))


var _game := Game.new()
var _peer := WebSocketPeer.new()


func _initialize() -> void:
	OS.low_processor_usage_mode_sleep_usec = 0
	root.add_child(_game)
	await process_frame
	_game.avatar_entered.connect(_on_avatar)
	await _accept()
	var classes: Array = JSON.parse_string(Game.SCHEMA).classes
	var avatar := classes.find_custom(func(c: Dictionary) -> bool: return c.name == "Avatar")
	var pos: int = (classes[avatar].fields as Array).filter(func(f: Dictionary) -> bool: return f.name == "Pos")[0].n
	var encode := _batch if "whole" in OS.get_cmdline_user_args() else _small
	var ticks := range(1, TICKS + 1).map(encode.bind(pos))
	var w := Writer.new().array(6).integer(2).id("#1").bytes([]).integer(1).integer(0).integer(0)
	for i in OBJECTS:
		w.array(9).integer(143).integer(i + 1).id("#%d" % (i + 2)).integer(avatar).nil().integer(0).boolean(false).raw([0x93, 0, 0, 0]).map(0)
	_peer.send(w.take())
	while _game.get_child_count() < OBJECTS:
		await _frame()
	var cpu := _cpu_ms()
	for tick: PackedByteArray in ticks:
		_peer.send(tick)
		for i in FRAMES_PER_TICK:
			Body.now += 0.1 / FRAMES_PER_TICK
			await _frame()
	cpu = _cpu_ms() - cpu
	var arrived := _game.get_children().filter(func(b: Body) -> bool: return b.position.y > TICKS - 3).size()
	var quiet := _cpu_ms()
	for i in 100:
		Body.now += 1e-4
		await _frame()
	quiet = (_cpu_ms() - quiet) / 100
	print("%d arrived: %.2f ms of CPU a frame; %.2f ms without updates, %.2f ms with all" % [
		arrived, cpu / TICKS / FRAMES_PER_TICK, quiet, cpu / TICKS - quiet * (FRAMES_PER_TICK - 1)])
	quit()


func _accept() -> void:
	var server := TCPServer.new()
	server.listen(0, "127.0.0.1")
	_game.address = "127.0.0.1:%d" % server.get_local_port()
	_game.connect_to_server()
	while not server.is_connection_available():
		await process_frame
	_peer.outbound_buffer_size = 1 << 20
	_peer.accept_stream(server.take_connection())
	while _peer.get_ready_state() != WebSocketPeer.STATE_OPEN:
		await _frame()
	_peer.set_no_delay(true)


## Any frame is a sign of life, also one that the client does not know.
func _frame() -> void:
	_peer.poll()
	while _peer.get_available_packet_count() > 0:
		_peer.get_packet()
		if _game.online:
			_peer.send([0x91, 99])
	await process_frame


func _batch(tick: int, field: int) -> PackedByteArray:
	var w := Writer.new()
	for i in OBJECTS:
		w.integer(1).integer(0 if i else tick).array(3)
		for coordinate: float in [i, tick]:
			w.put_u8(0xca)
			w.put_float(coordinate)
		w.integer(tick * 100000)
	return Writer.new().array(3).integer(119).integer(field).bytes(w.take()).take()


## Each object has a speed of its own, so each record has differences for both coordinates.
func _small(tick: int, field: int) -> PackedByteArray:
	var w := Writer.new().raw([0, field])
	for i in OBJECTS:
		var bits := _position_bits(i, tick)
		if tick == 1:
			w.raw([1, 16 << 1 | 1, 1, 0]).array(3)
			for coordinate in bits:
				w.put_u8(0xca)
				w.put_32(coordinate)
			w.integer(100000)
			continue

		var before := _position_bits(i, tick - 1)
		w.raw([1, 0b01100 if i else 0b11100])
		_put_diff(w, bits[0] - before[0])
		_put_diff(w, bits[1] - before[1])
		if i == 0:
			_put_diff(w, 100000)
	return Writer.new().array(3).integer(109).integer(0).bytes(w.take()).take()


## The walk ends at (TICKS, TICKS), and its differences take three bytes.
func _position_bits(i: int, tick: int) -> PackedInt32Array:
	var coordinate := TICKS + (tick - TICKS) * (0.3 + i * 1e-4)
	return PackedFloat32Array([coordinate, coordinate]).to_byte_array().to_int32_array()


func _put_diff(w: Writer, diff: int) -> void:
	var zigzag := diff << 1
	while zigzag >= 0x80:
		w.put_u8(zigzag | 0x80)
		zigzag >>= 7
	w.put_u8(zigzag)


func _on_avatar(avatar: Game.Avatar) -> void:
	var body := Body.new()
	body.path.reset(0, Vector2.ZERO)
	avatar.pos_changed.connect(body.on_pos)
	_game.add_child(body)


func _cpu_ms() -> float:
	return FileAccess.open("/proc/thread-self/schedstat", FileAccess.READ).get_line().get_slice(" ", 0).to_int() * 1e-6
