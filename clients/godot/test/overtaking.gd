extends "timing.gd"
## Values that the native library has received in datagrams, ahead of the stream.


func _initialize() -> void:
	await process_frame
	_server.listen(0, "127.0.0.1")
	process_frame.connect(_keep_calm)
	await _connect(Callable())

	_enter("Bolt", 2)
	_step(2, 5, 0)
	_serial = 65535
	_enter("Bolt", 2)
	var bolt := _game.find("#102") as Game.Bolt
	print("without datagrams: ", bolt.pos.x)

	var received := _game._session.line._received
	_say(_with_position(Writer.new().array(5).integer(F.DATAGRAM_LATEST).integer(2).integer(1), 7, 0))
	print("counted: ", _game._session.line._received - received)

	var seen: Array[float] = []
	for older: Writer in [
		_with_position(_entry(F.ENTER, "Bolt", 2).map(1), 1, 0),
		_with_position(_entry(F.ENTER_OWNER, "Bolt", 2).map(1), 2, 0),
		Writer.new().array(4).integer(F.VALUES).integer(2).integer(_serial).map(0),
		_with_position(Writer.new().array(5).integer(F.LATEST).integer(2).integer(0), 3, 0),
	]:
		_say(older)
		seen.append(bolt.pos.x)
	print("after older frames: ", seen)

	_serial = 1
	_enter("Bolt", 2)
	print("after a current one: ", bolt.pos.x)
	_game.free()
	quit()
