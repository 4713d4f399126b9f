extends Node2D
## The street of otpd demo. Start it with the address that the demo prints for clients: godot -- 127.0.0.1:PORT

const Avatar = preload("avatar.gd")

## The size of a zone, in pixels.
const CELL = 25 * Avatar.PIXELS
const CELLS = 8

var me: Game.Avatar

var _name := "godot-%d" % randi_range(1, 999999)
var _password := Crypto.new().generate_random_bytes(16).hex_encode()
var _registered := false

@onready var game: Game = $Game
@onready var status: Label = $Screen/Status


func _ready() -> void:
	for address in OS.get_cmdline_user_args().slice(0, 1):
		game.address = address
	game.login = _login
	game.closed.connect(_show)
	var error := await game.connect_to_server()
	if error:
		_show(error)


func _process(_delta: float) -> void:
	if me and me.here:
		var line := "%s: %d gold, %d health, %d avatars in view\nArrows walk, Enter greets, B buys a beer"
		status.text = line % [me.name, me.gold, me.hp, game.all(Game.Avatar).size()] if game.online else "Reconnecting..."


func _unhandled_key_input(event: InputEvent) -> void:
	if not (me and me.here and event.is_pressed()) or event.is_echo():
		return
	var body: Avatar = ($Game/Spawner as OtpdSpawner).node_of(me)
	match (event as InputEventKey).keycode:
		KEY_ENTER:
			me.say("Hello from Godot!")
			body.speak("Hello from Godot!") # own events do not come back
		KEY_B:
			var receipt := await me.buy("beer")
			body.speak(receipt.error.for_player if receipt.error else "A beer for %d gold" % receipt.value.paid)


func _draw() -> void:
	for row in CELLS:
		for col in CELLS:
			var corner := (Vector2(col, row) - Vector2.ONE * CELLS / 2) * CELL
			draw_rect(Rect2(corner, Vector2.ONE * CELL), Color("54724d") if (row + col) % 2 else Color("4f6c49"))


## Runs at the start of each session: also after the server has restarted.
func _login() -> OtpdError:
	var result: OtpdResult
	if _registered:
		result = await game.auth.login(_name, _password)
	else:
		result = await game.auth.register(_name, _password)
		_registered = not result.error
	if not result.error:
		result = await game.realm.enter(_name)
	if result.error:
		return result.error
	me = await game.own(Game.Avatar)
	return (await game.follow(me)).error


func _show(why: OtpdError) -> void:
	status.text = why.for_player
