extends SceneTree
## Which carrier a game gets. The arguments are the demo's address, its pin, and an address that passes on only TCP.

const Native = preload("res://addons/otpd/internal/native.gd")


func _initialize() -> void:
	await process_frame
	var address := OS.get_cmdline_user_args()[0]
	var pin := OS.get_cmdline_user_args()[1]
	var without_udp := OS.get_cmdline_user_args()[2]

	await _try("development", address)
	await _try("pin", address, pin)
	if Native.is_present():
		await _try("no UDP", without_udp)
		await _try("no UDP, pin", without_udp, pin)
		await _try("path", "ws://%s/game/" % address)
		await _try("own TLS", address, "", TLSOptions.client())
		await _try("untrusted", "wss://" + address)
		await _try("wrong pin", address, "0".repeat(64))
		await _try("short pin", address, "00")
		await _send_too_much(address)
		await _outlive_the_certificate(address, pin)
		ProjectSettings.set_setting("network/tls/certificate_bundle_override", "res://roots.crt")
		await _try("own roots", address)
		_pass_bad_arguments()
	quit()


func _try(what: String, address: String, pin := "", tls: TLSOptions = null) -> void:
	var game := Game.new()
	game.address = address
	game.server_pin = pin
	game.tls = tls
	game.login = func() -> OtpdError: return null # so that it asks for the cluster
	root.add_child(game)

	var error := await game.connect_to_server()
	while not error and address.count("/") == 0 and game._session.line.dialer.others.is_empty():
		await process_frame
	print("%s: %s" % [what, error.message if error else game.network_carrier])
	game.queue_free()


## No frame may follow one that the library has refused, so the session has to go on with another connection.
func _send_too_much(address: String) -> void:
	var game := Game.new()
	game.address = address
	root.add_child(game)
	await game.connect_to_server()
	var line := game._session.line
	while line._token.is_empty():
		await process_frame

	var session := line._session
	var bytes := PackedByteArray()
	bytes.resize(17 << 20)
	line._send(bytes)
	await line.carried
	var which := "same" if line._session == session else "new"
	print("after a refused message: %s session, %s" % [which, game.network_carrier])
	game.queue_free()


func _outlive_the_certificate(address: String, pin: String) -> void:
	var game := Game.new()
	game.address = address
	game.server_pin = pin
	game.login = func() -> OtpdError: return null
	root.add_child(game)
	await game.connect_to_server()

	var line := game._session.line
	line.dialer.pin = "0".repeat(64)
	line._link.abort()
	for attempt in 2:
		line.dialer.failure = ""
		while "server_pin" not in line.dialer.failure:
			await process_frame
	game.queue_free()


func _pass_bad_arguments() -> void:
	var bytes := PackedByteArray([1])
	var open := Native.new({})
	var results: Array[int] = []
	for arguments: Array in [
		[&"state"], [&"state", 1, bytes, 1], [&"send", "1", bytes], [&"receive", 1, "text"], [&"open", 0, bytes],
		[&"open", 0, PackedByteArray()], [&"state", -1, bytes], [&"state", (1 << 32) + open._handle, bytes],
	]:
		results.append(ClassDB.callv(&"class_call_static", [Native.CLASS] + arguments))
	print("bad arguments: ", results)
