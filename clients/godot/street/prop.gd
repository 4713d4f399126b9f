extends Node2D
## Something that stands on the street.

const Avatar = preload("avatar.gd")

## The spawner sets it.
var object: OtpdObject


func _ready() -> void:
	var pos: OtpdStruct = object.get("pos")
	position = Vector2(pos.get("x"), pos.get("y")) * Avatar.TO_SCREEN
	visible = object.parent == "#1000"


func _draw() -> void:
	if object is Game.Tavern:
		draw_rect(Rect2(-32, -72, 64, 72), Color("7b4b2a"))
		draw_rect(Rect2(-9, -26, 18, 26), Color("f2c14e"))
		draw_string(ThemeDB.fallback_font, Vector2(-100, -78), (object as Game.Tavern).name, HORIZONTAL_ALIGNMENT_CENTER, 200, 14)
	elif object is Game.Lamp:
		draw_circle(Vector2.ZERO, 36, Color("ffe08a22"))
		draw_circle(Vector2.ZERO, 5, Color("ffe08a") if (object as Game.Lamp).on else Color.DIM_GRAY)
	else:
		draw_circle(Vector2.ZERO, 9, Color("ffd23f") if object is Game.Bell else Color("c98b4a"))
