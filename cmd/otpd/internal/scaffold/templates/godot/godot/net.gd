extends Game
## The autoload Net: the client and its login, which outlive all scenes.

enum State {
	NEW, ## Nothing has called play yet.
	CONNECTING, ## Also while it waits to try again.
	PLAYING, ## Also while the addon reconnects, which it does by itself.
	REFUSED, ## The token has expired or was revoked, or the account is banned.
	ENDED, ## The player was thrown out, and decides whether to come back.
}

const RETRY_SECONDS = 2.0

var state := State.NEW
## A line for the player.
var status := ""
## The account is playing in another window, or on another device.
var is_elsewhere := false
var profile := Profile.new()

## Counts the calls of play, so that an earlier one notices when it is replaced.
var _attempt := 0
var _retry := Timer.new()


func _ready() -> void:
	login = _login
	connection_changed.connect(_on_connection_changed)
	closed.connect(_on_closed)

	_retry.one_shot = true
	_retry.process_mode = PROCESS_MODE_ALWAYS
	_retry.timeout.connect(_on_retry_timeout)
	add_child(_retry)


## Starts a new session with the stored token, or as a new guest. Without a server it keeps trying.
func play() -> void:
	_attempt += 1
	_retry.stop()
	close()

	is_elsewhere = false
	_report(State.CONNECTING, "Connecting…")
	_try_to_connect()


func play_as_new_guest() -> void:
	profile.save_token("", "", Profile.GUEST_DEVICE)
	play()


## The own avatar, or null while there is no session to play in.
func me() -> Avatar:
	if state == State.PLAYING and online:
		for avatar: Avatar in all(Avatar):
			if avatar.owned:
				return avatar
	return null


## Revokes this window's token. The account stays signed in on other devices.
func sign_out() -> OtpdError:
	var revoked := await auth.revoke(profile.device)
	if not revoked.error:
		play_as_new_guest()
	return revoked.error


## Turns the guest into an account, which keeps everything.
func sign_up(user: String, password: String) -> OtpdError:
	var signed := await auth.sign_up(user, password)
	if not signed.error:
		profile.save_token(profile.load_token(), signed.value.name, profile.device)
	return signed.error


## A session never changes its account, so a second client fetches the token. After a wrong password the game goes on.
func sign_in(user: String, password: String) -> OtpdError:
	var other := Game.new()
	other.address = profile.address()
	other.version = version
	other.tls = tls
	other.server_pin = server_pin
	other.login = _fetch_token.bind(other, user, password)
	add_child(other)

	var error := await other.connect_to_server()
	other.queue_free()
	if not error:
		play()
	return error


func _fetch_token(other: Game, user: String, password: String) -> OtpdError:
	var signed := await other.auth.sign_in(user, password)
	if signed.error:
		return signed.error

	var device := "%s %x" % [OS.get_name(), randi()]
	var token := await other.auth.token(device)
	if not token.error:
		profile.save_token(token.value.secret, signed.value.name, device)
	return token.error


func _try_to_connect() -> void:
	var attempt := _attempt
	address = profile.address()
	var error := await connect_to_server()
	if attempt != _attempt or not is_inside_tree():
		return

	if not error:
		_on_connection_changed(true)
	elif _is_temporary(error):
		var why := error.for_player if error.code or error.reason else error.message
		_report(State.CONNECTING, why + "\nTrying again…")
		_retry.start(RETRY_SECONDS)
	else:
		_on_closed(error)


## Runs at the start of each session: also after the server has restarted.
func _login() -> OtpdError:
	var secret := profile.load_token()
	var guest := await auth.guest(secret)
	if guest.error:
		return guest.error

	var device := profile.device if guest.value.token.secret == secret else Profile.GUEST_DEVICE
	profile.save_token(guest.value.token.secret, guest.value.identity.name, device)

	var around := await follow(await own(Avatar))
	return around.error


func _is_temporary(error: OtpdError) -> bool:
	if error.code:
		return error.is_unknown() or error.code in [Code.NO_OBJECT, Code.NO_AI, Code.NOT_READY, Code.TIMEOUT]
	return error.reason in [0, Reason.FULL, Reason.NOT_READY, Reason.SHUTDOWN]


func _on_connection_changed(connected: bool) -> void:
	var carrier := "QUIC" if network_carrier == "quic" else "WebSocket"
	_report(State.PLAYING, "Connected by " + carrier if connected else "The connection is lost. Reconnecting…")
	if not connected:
		_retry.start(RETRY_SECONDS)


func _on_retry_timeout() -> void:
	var reconnecting := state == State.PLAYING and not online
	if state == State.CONNECTING:
		_try_to_connect()
	elif reconnecting and address != profile.address(): # otpd dev is back on another port
		play()
	elif reconnecting:
		_retry.start(RETRY_SECONDS)


func _on_closed(why: OtpdError) -> void:
	if why.code or why.reason:
		print(why.message) # for you: it may name a field or a session
	is_elsewhere = why.reason == Reason.LOGGED_IN_ELSEWHERE

	if why.code != Code.DENIED:
		_report(State.ENDED, why.for_player)
	elif "banned" in why.message:
		_report(State.REFUSED, why.for_player)
	else:
		_report(State.REFUSED, "You were signed out. Please sign in again.")


func _report(new_state: State, text: String) -> void:
	state = new_state
	status = text
