extends SceneTree
## What a daemon and the desktop's engine seldom do, with a scripted server on loopback.

const Dialer = preload("res://addons/otpd/internal/dialer.gd")
const F = preload("res://addons/otpd/internal/frames.gd")
const Reader = preload("res://addons/otpd/internal/reader.gd")
const Writer = preload("res://addons/otpd/internal/writer.gd")

signal resume

var _server := TCPServer.new()
var _peer: WebSocketPeer
## What the client has sent, and the script has not read.
var _rest: PackedByteArray
var _game: Game
var _interests: Array[OtpdInterest]


func _initialize() -> void:
	await process_frame
	_server.listen(0, "127.0.0.1")
	process_frame.connect(_keep_calm)
	await _overflow("messages", 7, 1)
	await _overflow("bytes", 2, 1 << 19)
	await _log_in_twice()
	await _go_elsewhere(false)
	await _go_elsewhere(true)
	_resolve()
	await _remember_heirs()
	await _ask_again()
	for code: int in [35, 99, -1]:
		print(OtpdError.new("", code))
	quit()


## Fills the queue as far as the web's engine could have dropped a message. The client must take what is safe, and ask for the rest.
func _overflow(what: String, messages: int, size: int) -> void:
	await _connect(Callable())
	var link := _game._session.line._link._socket
	_game.process_mode = Node.PROCESS_MODE_DISABLED
	var padding := PackedByteArray()
	padding.resize(size)
	for i in messages:
		_peer.send(Writer.new().array(2).integer(99).bytes(padding).take())
	while link.get_available_packet_count() < messages:
		_peer.poll()
		link.poll()
	# The engine has made its buffers already, so these only change what the client believes.
	link.drops = true
	link.max_queued_packets = 8
	link.inbound_buffer_size = 2 << 20
	_game.process_mode = Node.PROCESS_MODE_ALWAYS
	await process_frame
	await process_frame
	if not _game._session.line._link:
		await _accept()
		var r := await _next(F.RETURN)
		r.skip()
		r.skip()
		print("%s: returns after %d frames" % [what, r.integer()])
	_game.free()


func _login() -> OtpdError:
	await _game.open("#2", [1])
	await resume
	_interests.append(await _game.open("#2", [2]))
	return null


## A login that awaits a signal between its requests, in two sessions.
func _log_in_twice() -> void:
	await _connect(_login)
	for session in 2:
		var first := (await _next(F.ADD_INTEREST)).integer()
		var requests := _game._session.requests
		var last := requests.last
		_game.open("#2", [3])
		print("the game waits: ", requests.last == last)
		_peer.send(Writer.new().array(5).integer(F.INTEREST_DONE).integer(first).integer(1).integer(0).text("").take())
		while not requests.idle():
			await process_frame
		resume.emit()
		print("the login waits: ", requests.last == last)
		for i in 2:
			var context := (await _next(F.ADD_INTEREST)).integer()
			_peer.send(Writer.new().array(5).integer(F.INTEREST_DONE).integer(context).integer(1).integer(0).text("").take())
		if session == 0:
			while _interests.is_empty():
				await process_frame
			_peer.send(Writer.new().array(3).integer(F.EJECT).integer(348).text("").take())
			await _welcome()
	while _interests.size() < 2:
		await process_frame
	print("same interest: ", _interests[0] == _interests[1])
	_interests.clear()
	_game.free()


## The daemon is gone, and another one does not know the session. The next session must begin at the one that has answered.
func _go_elsewhere(only_closes: bool) -> void:
	await _connect(func() -> OtpdError: return null)
	var dialer := _game._session.line.dialer
	dialer.first = dialer.at + "other/"
	_peer.close(-1)
	await _accept()
	await _next(F.RETURN)
	if only_closes:
		_peer.close(4128)
	else:
		_peer.send(Writer.new().array(3).integer(F.EJECT).integer(128).text("").take())
	while not _server.is_connection_available():
		_peer.poll()
		await process_frame
	await _welcome()
	print("goes on at the other: ", _peer.get_requested_url().ends_with("/other/"))
	_game.free()


## Each form of an address that a daemon names.
func _resolve() -> void:
	var dialer := Dialer.new()
	dialer.at = "wss://one.test/game/"
	for to: String in ["./", "//two.test:7198/", "http://two.test:7198/", "https://two.test/play", "two.test:7198"]:
		print(to, " is ", dialer.beside(to))


## A daemon that the client knows only as an heir is still worth trying when the session has ended.
func _remember_heirs() -> void:
	await _connect(func() -> OtpdError: return null)
	var dialer := _game._session.line.dialer
	_peer.send(Writer.new().array(2).integer(F.HEIRS).array(1).text(dialer.at + "heir/").take())
	_peer.send(Writer.new().array(3).integer(F.EJECT).integer(348).text("").take())
	var paths := ""
	for attempt in 4:
		await _accept()
		paths += _peer.get_requested_url()
		_peer.close(-1)
	print("dials the heir: ", paths.contains("/heir/"))
	_game.free()


## The client asks for the cluster, ever more rarely, until it gets a list. Its clock is set forward by ten seconds at a time.
func _ask_again() -> void:
	_server.stop() # forgets the attempts of the client before
	_server.listen(0, "127.0.0.1")
	await _connect(Callable())
	_game.process_mode = Node.PROCESS_MODE_DISABLED
	_game._session.line.dialer.roams = true
	var asked: Array[int] = []
	for seconds in range(0, 400, 10):
		var before := _game._cluster_at
		_game._learn_cluster()
		if _game._cluster_at != before:
			asked.append(seconds)
			_game._cluster.request_completed.emit(0, 200, [], ('["./"]' if asked.size() == 4 else "").to_utf8_buffer())
		_game._session.line.clock.offset += 10
	print("asks for the cluster at ", asked)
	_game.free()


func _connect(login: Callable) -> void:
	_game = Game.new()
	_game.address = "127.0.0.1:%d" % _server.get_local_port()
	_game.login = login
	root.add_child(_game)
	_game.connect_to_server()
	_game._session.line.dialer.roams = false # or it would ask the script for its cluster
	await _welcome()


func _welcome() -> void:
	await _accept()
	await _next(F.HELLO)
	var w := Writer.new().array(6).integer(F.WELCOME).id("#1").bytes([]).integer(1).integer(0).integer(0)
	w.array(3).integer(F.TOKEN).bytes([1]).integer(30000)
	if _game.login.is_valid():
		w.array(3).integer(F.STATE).integer(2).id("#3")
	_peer.send(w.take())
	while not _game.online:
		await process_frame


## The script answers no pings, and takes one connection at a time, however busy the machine is.
func _keep_calm() -> void:
	if is_instance_valid(_game) and _game._session:
		var line := _game._session.line
		line._doubt_at = INF
		line.dialer._next = INF if line.dialer._attempts else 0.0


func _accept() -> void:
	while not _server.is_connection_available():
		await process_frame
	var peer := WebSocketPeer.new()
	peer.outbound_buffer_size = 1 << 22
	peer.accept_stream(_server.take_connection())
	while peer.get_ready_state() != WebSocketPeer.STATE_OPEN:
		await process_frame
		peer.poll()
	_peer = peer
	_rest.clear()


## Returns a reader at the first member of the client's next frame of a kind.
func _next(kind: int) -> Reader:
	while true:
		var end := Reader.end_of(_rest, 0)
		if end == Reader.INCOMPLETE:
			await process_frame
			_peer.poll()
			while _peer.get_available_packet_count() > 0:
				_rest.append_array(_peer.get_packet())
			continue
		var r := Reader.new(_rest.slice(0, end))
		_rest = _rest.slice(end)
		r.array()
		if r.integer() == kind:
			return r
	return null
