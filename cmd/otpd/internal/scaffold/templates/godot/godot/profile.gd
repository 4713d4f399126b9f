class_name Profile
extends RefCounted
## Which server this window plays on, and the token that brings its player back to the same account.

const MAX_WINDOWS = 16
## The device of the tokens that Auth.Guest makes.
const GUEST_DEVICE = "guest"

## The name of the account that the token is for, or "".
var account_name: String:
	get: return _about.get_value("token", "name", "")
## The server's name for the token, by which it is revoked.
var device: String:
	get: return _about.get_value("token", "device", GUEST_DEVICE)

## Each server has a file of its own, so that none is shown a token for another.
var _token_file: String
## Empty for otpd dev.
var _address := ""
var _about := ConfigFile.new()
var _window_lock := PacketPeerUDP.new()


func _init() -> void:
	var server := "dev"
	if not FileAccess.file_exists("res://project.godot"): # an export has its settings in another file
		_address = ProjectSettings.get_setting_with_override("game/server")
		server = "live"

	for argument in OS.get_cmdline_user_args():
		if argument.begins_with("--server="):
			_address = argument.trim_prefix("--server=")
			server = _address.sha256_text()

	_token_file = "user://%s-%d.token" % [server, _claim_window()]
	if FileAccess.file_exists(_token_file + ".cfg"):
		_about.load(_token_file + ".cfg")


## Ask before each attempt, since otpd dev may have been started on another port meanwhile.
func address() -> String:
	if _address:
		return _address

	var file := ProjectSettings.globalize_path("res://").path_join("../otpd-data/dev.addr")
	return FileAccess.get_file_as_string(file).strip_edges() if FileAccess.file_exists(file) else "127.0.0.1:7198"


func is_guest() -> bool:
	return account_name.begins_with("guest#")


func load_token() -> String:
	return FileAccess.get_file_as_string(_token_file) if FileAccess.file_exists(_token_file) else ""


## The token is a guest's only key, so the old file stays until the new one is whole.
func save_token(secret: String, p_account_name: String, p_device: String) -> void:
	_about.set_value("token", "name", p_account_name)
	_about.set_value("token", "device", p_device)
	_about.save(_token_file + ".cfg")

	var draft := _token_file + ".new"
	var file := FileAccess.open(draft, FileAccess.WRITE)
	if file:
		file.store_string(secret)
		file.close()

	if FileAccess.get_file_as_string(draft) != secret or DirAccess.rename_absolute(draft, _token_file) != OK:
		push_error("%s cannot be saved, so the player will not be remembered." % _token_file)


## In the editor and in debug exports, each window is another player. Returns the lowest number that no other window
## has. A local port serves as the lock, because the system frees that even if the game is killed.
func _claim_window() -> int:
	if OS.is_debug_build():
		var first_port := 10_000 + OS.get_user_data_dir().hash() % 9000
		for window in MAX_WINDOWS:
			if _window_lock.bind(first_port + window, "127.0.0.1") == OK:
				return window
	return 0
