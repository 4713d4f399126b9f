extends Game

## Keeps the guest's token. Each player on one machine needs a file of their own.
var token_file := "user://token" + "".join(OS.get_cmdline_user_args())


func _ready() -> void:
	login = _login
	closed.connect(func(why: OtpdError) -> void: print(why.message))
	var error := await connect_to_server()
	if error:
		push_error(error.message)


## Runs at the start of each session: also after the server has restarted.
func _login() -> OtpdError:
	var secret := FileAccess.get_file_as_string(token_file)
	if secret: # guest() alone would answer an expired token with a new, empty account
		var resumed := await auth.resume(secret)
		if resumed.error:
			if resumed.error.code == OtpdError.DENIED:
				_offer_new_guest(resumed.error)
			return resumed.error

	var guest := await auth.guest(secret)
	if guest.error:
		return guest.error
	FileAccess.open(token_file, FileAccess.WRITE).store_string(guest.value.token.secret)
	var around := await follow(await own(Avatar))
	return around.error


## A game in which players sign up would also offer auth.sign_in here.
func _offer_new_guest(refusal: OtpdError) -> void:
	var dialog := ConfirmationDialog.new()
	dialog.dialog_text = refusal.message
	dialog.ok_button_text = "Start as a new guest"
	dialog.confirmed.connect(_start_as_guest)
	add_child(dialog)
	dialog.popup_centered()


func _start_as_guest() -> void:
	DirAccess.remove_absolute(token_file)
	get_tree().reload_current_scene()
