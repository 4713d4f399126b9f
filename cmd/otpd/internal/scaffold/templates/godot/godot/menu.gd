extends Control
## The first scene. It opens the world once the player is logged in, and is shown again for Esc or when the game ends.

const MIN_PASSWORD = 8

## False if the player has come from the world, and is still in it.
var _awaits_login := false
## A sign-in or a sign-up is on its way.
var _busy := false

@onready var _status: Label = %Status
@onready var _problem: Label = %Problem
@onready var _advice: Label = %Advice
@onready var _user: LineEdit = %User
@onready var _password: LineEdit = %Password
@onready var _play: Button = %Play
@onready var _new_guest: Button = %NewGuest
@onready var _sign_in: Button = %SignIn
@onready var _sign_up: Button = %SignUp


func _ready() -> void:
	_play.pressed.connect(_on_play_pressed)
	_new_guest.pressed.connect(Net.play_as_new_guest)
	_sign_in.pressed.connect(_submit.bind(Net.sign_in))
	_sign_up.pressed.connect(_submit.bind(Net.sign_up))
	_user.text_submitted.connect(_password.grab_focus.unbind(1))
	_password.text_submitted.connect(_submit.bind(Net.sign_in).unbind(1))
	Net.changed.connect(_refresh)

	if Net.state == Net.State.NEW:
		Net.play()
	_refresh()


func _process(_delta: float) -> void:
	if Net.state != Net.State.PLAYING:
		_awaits_login = true
	elif (_awaits_login or Input.is_action_just_pressed("ui_cancel")) and not _busy:
		get_tree().change_scene_to_file("res://world.tscn")


func _refresh() -> void:
	_status.text = Net.status
	_play.disabled = _busy or Net.state == Net.State.CONNECTING

	var guest := Net.signed_in_as.is_empty()
	_advice.visible = guest
	_sign_up.visible = guest
	_new_guest.visible = not guest or Net.state == Net.State.REFUSED # a guest would lose the account
	_new_guest.text = "Start as a new guest" if guest else "Sign out " + Net.signed_in_as

	_new_guest.disabled = _busy
	_sign_in.disabled = _busy
	_sign_up.disabled = _busy or Net.state != Net.State.PLAYING


func _on_play_pressed() -> void:
	_awaits_login = true
	if Net.state != Net.State.PLAYING:
		Net.play()


func _submit(action: Callable) -> void:
	if _busy:
		return
	if _user.text.is_empty() or _password.text.length() < MIN_PASSWORD:
		_problem.text = "Enter a name, and a password of at least %d characters." % MIN_PASSWORD
		return

	_busy = true
	_problem.text = ""
	_refresh()
	var error: OtpdError = await action.call(_user.text, _password.text)
	_busy = false
	_refresh()

	if error:
		_problem.text = error.message
	else:
		_awaits_login = true
