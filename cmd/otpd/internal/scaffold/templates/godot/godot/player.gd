extends Node2D
## The own avatar is predicted, so it moves at once. The timeline draws the others a little late, so they move evenly.

const Rules = preload("rules.gd")
const PIXELS = 14.0 # per metre

var object: Game.Avatar # the spawner sets these two
var drawn: OtpdDrawn
var predictor: OtpdPredictor


func _ready() -> void:
	if object.owned:
		predictor = OtpdPredictor.new(object, Rules.step)
	object.score_changed.connect(queue_redraw.unbind(2))
	position = drawn.point * PIXELS


func _process(_delta: float) -> void:
	if predictor:
		_steer()
	position = drawn.point * PIXELS


func _unhandled_input(event: InputEvent) -> void:
	if object.owned and event.is_action_pressed("ui_accept"):
		var placed := await object.place()
		if placed.error:
			print(placed.error.message)


func _draw() -> void:
	draw_circle(Vector2.ZERO, 9, Color.WHITE if object.owned else Color.SKY_BLUE)
	draw_string(ThemeDB.fallback_font, Vector2(-100, -14), "%s: %d" % [object.name, object.score], HORIZONTAL_ALIGNMENT_CENTER, 200, 13)


func _steer() -> void:
	var stick := Vector2i(Input.get_vector("ui_left", "ui_right", "ui_up", "ui_down").sign())
	if Input.is_mouse_button_pressed(MOUSE_BUTTON_LEFT): # or a finger
		stick = Vector2i(get_local_mouse_position() / (PIXELS / 2)).sign()
	for i in predictor.due():
		if stick:
			predictor.input(Game.AvatarStickInputsItem.new(stick.x, stick.y))
