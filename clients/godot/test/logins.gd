extends SceneTree
## Resets a password, and links and unlinks a login. The arguments are the address, a reset code and a ticket.

const PASSWORD = "battery staple"


func _initialize() -> void:
	await process_frame
	var args := OS.get_cmdline_user_args()
	var game := Game.new()
	game.address = args[0]
	root.add_child(game)
	_check(await game.connect_to_server())

	_check((await game.logins.forgot_password("nobody")).error)
	_check((await game.logins.reset_password("ann", args[1], PASSWORD)).error)
	_check((await game.auth.sign_in("ann", PASSWORD)).error)

	var nonce := (await game.logins.nonce("")).value
	var ticket := Game.LoginsLinkRequestTicket.new("steam", args[2])
	var linked := (await game.logins.link(ticket, PASSWORD, "")).value
	var entered := (await game.auth.enter("steam", args[2])).value

	var subject := linked.external[0].subject
	_check((await game.logins.unlink("steam", subject, PASSWORD)).error)
	var left := (await game.logins.list()).value.external.size()
	print("nonce %d, linked %s, entered %s, left %d" % [nonce.value.length(), subject, entered.name, left])
	quit()


func _check(error: OtpdError) -> void:
	assert(error == null, error.message if error else "")
