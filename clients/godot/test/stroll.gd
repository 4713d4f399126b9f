extends SceneTree
## Plays the street by its keys: walks through several zones to a tavern, buys a beer, and greets.
## The arguments are the address, and optionally a file for a screenshot.

const Street = preload("res://street/street.gd")

const TAVERN = Vector2(62.5, 56)


func _initialize() -> void:
	Engine.max_fps = 30
	RenderingServer.render_loop_enabled = false
	var street: Street = (load("res://street/street.tscn") as PackedScene).instantiate()
	root.add_child(street)
	create_timer(100).timeout.connect(_tell_state.bind(street))
	while not street.me:
		await process_frame
	var me := street.me
	await _walk(me, TAVERN - Vector2(30, 0))
	var zone := me.zone
	await _walk(me, TAVERN)
	var gold := me.gold
	_press(KEY_B)
	await me.gold_changed
	_press(KEY_ENTER)
	await me.hp_changed
	print("paid %d, changed zones %s" % [gold - me.gold, me.zone != zone])
	print("sees ", street.game.all(Game.Tavern).map(func(t: Game.Tavern) -> String: return t.name))
	me.pos.x = 0
	me.gold = 1
	print("unchanged ", me.pos.x != 0 and me.gold != 1)
	for file in OS.get_cmdline_user_args().slice(1):
		RenderingServer.render_loop_enabled = true
		await create_timer(1).timeout
		root.get_texture().get_image().save_png(file)
	quit()


## The test gives up after two minutes, and shows only what was printed.
func _tell_state(street: Street) -> void:
	printerr("stuck: ", street.status.text)
	if street.me:
		printerr("at %f, %f in zone %d" % [street.me.pos.x, street.me.pos.y, street.me.zone])


func _walk(me: Game.Avatar, to: Vector2) -> void:
	var way := Vector2.INF
	while way.length() > 3:
		way = to - Vector2(me.pos.x, me.pos.y)
		var pressed := {"ui_right": way.x > 1.5, "ui_left": way.x < -1.5, "ui_up": way.y > 1.5, "ui_down": way.y < -1.5}
		for action: String in pressed:
			if pressed[action] and way.length() > 3:
				Input.action_press(action)
			else:
				Input.action_release(action)
		await process_frame


func _press(key: Key) -> void:
	var event := InputEventKey.new()
	event.keycode = key
	event.pressed = true
	root.push_input(event)
