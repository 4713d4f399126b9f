extends Node2D
## A player on the street. The own one walks by the arrow keys. The others are shown a little late, between the positions that were sent.

## Per metre. The street's Y goes up.
const PIXELS = 9.0
const TO_SCREEN = Vector2(PIXELS, -PIXELS)
## In metres, and per second.
const EDGE = Vector2(99, 99)
const SPEED = 12.0

## The spawner sets it.
var object: Game.Avatar

var _path := OtpdSmoother.new()
var _words := ""

@onready var _game: Game = get_parent()


func _ready() -> void:
	_path.reset(_game.now(), _place())
	position = _place() * TO_SCREEN
	object.pos_changed.connect(_on_pos_changed)
	object.say_received.connect(speak)
	object.moved.connect(_on_moved)
	_on_moved()
	if object.owned:
		add_child(Camera2D.new())


func _process(delta: float) -> void:
	if not object.owned:
		position = _path.at(_game.now()) * TO_SCREEN
		return
	var direction := Input.get_vector("ui_left", "ui_right", "ui_down", "ui_up")
	if direction and object.pos.at: # a new avatar hears next where it stands
		var to := (_place() + direction * SPEED * delta).clamp(-EDGE, EDGE)
		object.pos = Game.AvatarPos.new(to.x, to.y, int(_game.now() * 1e6))
	position = _place() * TO_SCREEN


func _draw() -> void:
	draw_circle(Vector2.ZERO, PIXELS, Color.WHITE if object.owned else Color(0, 0, 0, 0.4), true, -1, true)
	draw_circle(Vector2.ZERO, PIXELS - 2, Color.from_hsv(object.id.hash() % 12 / 12.0, 0.55, 0.9), true, -1, true)
	draw_string(ThemeDB.fallback_font, Vector2(-100, 24), object.name, HORIZONTAL_ALIGNMENT_CENTER, 200, 12)
	draw_string(ThemeDB.fallback_font, Vector2(-200, -16), _words, HORIZONTAL_ALIGNMENT_CENTER, 400, 14, Color.KHAKI)


## Shows words above the avatar for some seconds.
func speak(words: String) -> void:
	_words = words
	queue_redraw()
	if words:
		create_tween().tween_callback(speak.bind("")).set_delay(5)


func _place() -> Vector2:
	return Vector2(object.pos.x, object.pos.y)


func _on_pos_changed(pos: Game.AvatarPos, _old: Game.AvatarPos) -> void:
	_path.add(pos.at / 1e6, Vector2(pos.x, pos.y))


func _on_moved() -> void:
	visible = object.parent == "#1000" # not in a tavern
