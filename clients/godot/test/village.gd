extends Node
## An autoload that plays the template by its keys and buttons. The first argument names the part to play.
## godot_template_test.go acts on the lines that it prints.

const PASSWORD = "correct horse"

var _corrections := 0


func _ready() -> void:
	var args := OS.get_cmdline_user_args()
	if args:
		Engine.max_fps = 30
		await call(args[0])
		print("all tests have run")
		get_tree().quit()


func first_window() -> void:
	_check_sentences()
	await _shows("Menu", "%Status", "No server answers")
	get_tree().paused = true
	print("waits for a server")
	await _until(func() -> bool: return Net.online)
	get_tree().paused = false
	await _in_world()
	await _stops_at_walls_and_fences()

	print("waits for company")
	await _until(func() -> bool: return _figures().size() == 2 and _figures()[0].position == _figures()[1].position)
	await _shows("World", "Overlay/Hud/%Status", "2 players")
	_player().build()
	await _until(func() -> bool: return _figures().size() == 1)

	var account := Net.account
	print("waits for a restart")
	await _shows("World", "Overlay/Hud/%Status", "Reconnecting")
	assert((_node("Overlay/Hud/%Curtain") as Control).visible)
	await _until(func() -> bool: return not _player().avatar.here)
	await _in_world()
	assert(not (_node("Overlay/Hud/%Curtain") as Control).visible)
	assert(Net.account == account)
	await _walk_until_blocked(KEY_LEFT)

	var address := Net.address
	print("waits for another port")
	await _until(func() -> bool: return Net.address != address)
	await _in_world()
	assert(Net.account == account)

	await _keeps_a_registered_player()

	print(_player().avatar.name, " waits for a ban")
	await _shows("Menu", "%Status", "cheating")
	assert(Net.state == Net.State.ENDED)
	assert(not (_node("%SignOut") as Button).visible)

	_click("%Play")
	await _until(func() -> bool: return (_node("%NewGuest") as Button).visible)
	_click("%NewGuest")
	assert((_node("%Question") as Window).visible, "a ban ends, so the guest is still worth something")


## Walks up to the first player, who then builds a fence.
func second_window() -> void:
	await _in_world()
	await _until(func() -> bool: return _figures().size() == 2)
	_key(KEY_W, true)
	await _until(func() -> bool: return not Net.all(Game.Fence).is_empty())


func visit() -> void:
	await _in_world()
	var ground: TileMapLayer = _node("Terrain/Map/Ground")
	var atlas: TileSetAtlasSource = ground.tile_set.get_source(0)
	assert(ground.get_used_cells().size() == 56 * 44 and atlas.texture.get_width() == 256)

	await _until(func() -> bool: return Net.all(Game.Slime).any(_player().spawner.node_of))
	await _until(func() -> bool: return Net.all(Game.Log).any(_player().spawner.node_of))
	print("plays as %s: %s" % [Net.account, (_node("Overlay/Hud/%Status") as Label).text])


func _check_sentences() -> void:
	assert(OtpdError.new("", 0, Game.Reason.LOGGED_IN_ELSEWHERE).message.begins_with("You are playing"))
	assert(OtpdError.new("session 1a2e", 0, Game.Reason.NO_SESSION).for_player.ends_with("was interrupted."))
	assert(OtpdError.new("", 0, 501).for_player.ends_with("(reason 501)."))
	assert(OtpdError.new("game over", 0, 501).for_player == "game over")
	assert(OtpdError.new("Avatar.Build", Game.Code.RATE).for_player.begins_with("That was too fast"))
	assert(OtpdError.new("Avatar.Build", Game.Code.DENIED).for_player.begins_with("That is not possible"))
	assert(OtpdError.new("you are muted: spam", Game.Code.DENIED).for_player == "you are muted: spam")


## The test has put a wall on the map, three tiles above the start.
func _stops_at_walls_and_fences() -> void:
	_player().predictor.corrected.connect(func(_from: OtpdStruct, _to: OtpdStruct) -> void: _corrections += 1)
	await _build("4 wood", 1)
	assert(is_equal_approx(await _walk_until_blocked(KEY_S), 21.69))
	await _build("5 wood", 0)
	assert(_player().terrain.walls.ray(23.5, 21.5, 23.5, 22.5).clear)
	assert(is_equal_approx(await _walk_until_blocked(KEY_UP), 19.31))
	assert(_corrections == 0)

	await _tap(KEY_SPACE)
	await _shows("World", "Overlay/Hud/%Message", "cannot build there")
	_player()._facing = Vector2.RIGHT


func _keeps_a_registered_player() -> void:
	var account := Net.account
	await _open_menu("Playing as guest#")
	assert(not (_node("%SignOut") as Button).visible, "a guest cannot sign out")
	await _enter("short", "at least 8")

	# The guest has spent some wood.
	await _enter(PASSWORD, "")
	var question: ConfirmationDialog = _node("%Question")
	assert(question.visible)
	question.get_ok_button().pressed.emit()
	await _shows("Menu", "%Problem", "is wrong")
	assert(Net.account == account)

	_click("%SignUp")
	await _enter(PASSWORD, "differ")
	(_node("%Repeated") as LineEdit).text = PASSWORD
	_click("%Submit")
	await _in_world()
	await _until(func() -> bool: return _player().avatar.name == "flippy")
	assert(Net.account == account)
	assert(not _player().terrain.walls.ray(23.5, 19.5, 24.5, 19.5).clear, "a new scene knows the old fence")

	await _get_thrown_out()
	await _enter(PASSWORD, "")
	await _in_world()
	assert(Net.account == account)

	await _signs_out()
	await _open_menu("Playing as guest#")
	await _enter(PASSWORD, "") # a new guest has nothing to lose
	await _in_world()
	assert(Net.account == account)

	await _get_thrown_out()
	_click("%NewGuest")
	await _in_world()
	assert(Net.account != account)


func _signs_out() -> void:
	var token := Net.profile.load_token()
	await _open_menu("Signed in as flippy")
	_click("%SignOut")
	await _in_world()

	var other := await _other_device()
	assert((await other.auth.guest(token)).error.code == Game.Code.DENIED, "the token is revoked")
	other.queue_free()


## Another device takes the account, and revokes this window's token.
func _get_thrown_out() -> void:
	var token := Net.profile.load_token()
	var other := await _other_device()
	assert((await other.auth.sign_in("flippy", PASSWORD)).error == null)
	assert((await other.auth.revoke("")).error == null)
	other.queue_free()

	await _shows("Menu", "%Status", "You are playing in another window")
	assert((_node("%Play") as Button).text == "Play here")
	_click("%Play")
	await _shows("Menu", "%Status", "Please sign in again")
	assert(Net.profile.load_token() == token and not (_node("%SignUp") as Button).visible)


func _other_device() -> Game:
	var other := Game.new()
	other.address = Net.address
	add_child(other)
	await other.connect_to_server()
	return other


func _open_menu(who: String) -> void:
	await _tap(KEY_ESCAPE)
	await _shows("Menu", "%Who", who)


## Fills in the form, and presses Enter.
func _enter(password: String, problem: String) -> void:
	(_node("%User") as LineEdit).text = "flippy"
	var field: LineEdit = _node("%Password")
	assert(field.visible)
	field.text = password
	field.text_submitted.emit(password)
	if problem:
		await _shows("Menu", "%Problem", problem)


func _build(wood: String, fences: int) -> void:
	await _tap(KEY_SPACE)
	await _shows("World", "Overlay/Hud/%Wood", wood)
	await _until(func() -> bool: return Net.all(Game.Fence).size() == fences)


## Holds a key for 30 inputs, which reach each wall of this test. Returns the server's Y once it has used them all.
func _walk_until_blocked(key: Key) -> float:
	var me := _player().avatar
	var first := me.body.input
	_key(key, true)
	await _until(func() -> bool: return me.body.input >= first + 30)
	_key(key, false)
	await _until(func() -> bool: return _player().predictor._unused.is_empty())
	return me.body.y


func _key(key: Key, pressed: bool) -> void:
	var event := InputEventKey.new()
	event.keycode = key
	event.physical_keycode = key
	event.pressed = pressed
	Input.parse_input_event(event)


func _tap(key: Key) -> void:
	_key(key, true)
	await get_tree().process_frame
	_key(key, false)


func _click(path: String) -> void:
	var button: Button = _node(path)
	assert(button.visible and not button.disabled)
	button.pressed.emit()


func _node(path: String) -> Node:
	return get_tree().current_scene.get_node(path)


func _player() -> Player:
	return _node("Player")


func _figures() -> Array[Figure]:
	var figures: Array[Figure] = []
	figures.assign(_node("Objects").get_children().filter(func(node: Node) -> bool: return node is Figure))
	return figures


func _in_world() -> void:
	await _shows("World", "Overlay/Hud/%Status", "Connected")
	await _until(func() -> bool: return _player().visible and _player().spawner.node_of(_player().avatar) != null)


func _shows(scene: String, label: String, text: String) -> void:
	print("looks for: ", text)
	await _until(func() -> bool:
		var current := get_tree().current_scene
		return current and current.name == scene and text in (_node(label) as Label).text)


func _until(condition: Callable) -> void:
	await get_tree().process_frame
	while not condition.call():
		await get_tree().process_frame
