extends Control
## The first scene. It opens the world once the player is logged in, and is shown again for Esc or when the game ends.

const MIN_PASSWORD = 8
const MAX_PASSWORD = 128 # bytes
## The codes with which Auth says what is wrong with a name or a password.
const ABOUT_THE_LOGIN = [Game.Code.EXISTS, Game.Code.VALUE, Game.Code.DENIED, Game.Code.UNIQUE]

## False if the player has come from the world, and is still in it.
var _awaits_login := false
## A request is on its way.
var _busy := false
## Enter signs in. Signing up takes a click and the password once more, so a typo never makes an account.
var _signing_up := false
## What happens if the player leaves the guest behind.
var _after_question: Callable

@onready var _status: Label = %Status
@onready var _who: Label = %Who
@onready var _problem: Label = %Problem
@onready var _advice: Label = %Advice
@onready var _user: LineEdit = %User
@onready var _password: LineEdit = %Password
@onready var _repeated: LineEdit = %Repeated
@onready var _buttons: Control = %Buttons
@onready var _play: Button = %Play
@onready var _new_guest: Button = %NewGuest
@onready var _sign_out: Button = %SignOut
@onready var _submit: Button = %Submit
@onready var _sign_up: Button = %SignUp
@onready var _question: ConfirmationDialog = %Question


func _ready() -> void:
	_play.pressed.connect(_on_play_pressed)
	_new_guest.pressed.connect(_leave_guest.bind(Net.play_as_new_guest))
	_sign_out.pressed.connect(_attempt.bind(Net.sign_out))
	_sign_up.pressed.connect(_on_sign_up_pressed)
	_submit.pressed.connect(_on_submitted)
	_user.text_submitted.connect(_password.grab_focus.unbind(1))
	_password.text_submitted.connect(_on_submitted.unbind(1))
	_repeated.text_submitted.connect(_on_submitted.unbind(1))
	_question.confirmed.connect(func() -> void: _after_question.call())

	if Net.state == Net.State.NEW:
		Net.play()
	_refresh()


func _process(_delta: float) -> void:
	_refresh()
	if Net.state != Net.State.PLAYING:
		_awaits_login = true
	elif (_awaits_login or Input.is_action_just_pressed("ui_cancel")) and not _busy and not _question.visible:
		get_tree().change_scene_to_file("res://world.tscn")


func _refresh() -> void:
	var playing := Net.me() != null
	var refused := Net.state == Net.State.REFUSED
	var guest := Net.profile.is_guest()
	_signing_up = _signing_up and playing

	_status.text = Net.status
	_play.text = "Play here" if Net.is_elsewhere else "Play"
	_play.disabled = _busy or Net.state == Net.State.CONNECTING
	_new_guest.visible = refused

	_who.visible = playing
	_who.text = ("Playing as " if guest else "Signed in as ") + Net.profile.account_name
	_sign_out.visible = playing and not guest

	for part: Control in [_user, _password, _buttons]:
		part.visible = refused or (playing and guest)
	_advice.visible = _signing_up and guest
	_repeated.visible = _signing_up and guest
	_submit.text = "Create account" if _signing_up else "Sign in"
	_sign_up.text = "Back" if _signing_up else "Sign up"
	_sign_up.visible = playing

	for button: Button in [_new_guest, _sign_out, _submit, _sign_up]:
		button.disabled = _busy


func _on_play_pressed() -> void:
	_awaits_login = true
	if Net.state != Net.State.PLAYING:
		Net.play()


func _on_sign_up_pressed() -> void:
	_signing_up = not _signing_up
	_problem.text = ""


func _on_submitted() -> void:
	var user := _user.text.strip_edges()
	var password := _password.text

	if user.is_empty() or password.length() < MIN_PASSWORD:
		_problem.text = "Enter a name, and a password of at least %d characters." % MIN_PASSWORD
	elif password.to_utf8_buffer().size() > MAX_PASSWORD:
		_problem.text = "That password is too long."
	elif not _signing_up:
		_leave_guest(_attempt.bind(Net.sign_in.bind(user, password)))
	elif _repeated.text != password:
		_problem.text = "The two passwords differ."
	else:
		_attempt(Net.sign_up.bind(user, password))


## The token is a guest's only key, so the player is asked before it is replaced, unless there is nothing to lose.
func _leave_guest(action: Callable) -> void:
	var me := Net.me()
	if not Net.profile.is_guest() or (me and me.wood == Rules.FIRST_WOOD):
		action.call()
		return

	_after_question = action
	_question.title = "Leave %s behind?" % Net.profile.account_name
	_question.popup_centered()
	_question.get_cancel_button().grab_focus()


## Runs one request at a time, so that a double click sends nothing twice.
func _attempt(request: Callable) -> void:
	if _busy:
		return

	_busy = true
	_problem.text = ""
	var error: OtpdError = await request.call()
	_busy = false

	if error:
		_problem.text = error.message if error.code in ABOUT_THE_LOGIN else error.for_player
	else:
		_awaits_login = true
