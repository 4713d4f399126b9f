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
	var guest := await auth.guest(FileAccess.get_file_as_string(token_file))
	if guest.error:
		return guest.error
	FileAccess.open(token_file, FileAccess.WRITE).store_string(guest.value.token.secret)
	var around := await follow(await own(Avatar))
	return around.error
