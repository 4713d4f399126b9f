class_name Figure
extends Sprite2D
## Shows an avatar. The timeline has the others a little late, so they move evenly. The Player moves the own one.

## Below its row of things, sprites.png has a row for each outfit, with three frames from each of these columns on.
enum View { FRONT = 0, SIDE = 3, BACK = 6 }

const OUTFITS = 4
const STEP_MSEC = 130.0

var object: Game.Avatar # the spawner sets these two
var drawn: OtpdDrawn

@onready var _label: Label = $Name


func _ready() -> void:
	position = drawn.point * Terrain.TILE
	frame_coords.y = 1 + object.id.right(2).hex_to_int() % OUTFITS
	object.health_changed.connect(_on_health_changed)


func _process(_delta: float) -> void:
	_label.text = object.name
	if not object.owned:
		var to := drawn.point * Terrain.TILE
		stand_at(to, to - position)


## Call it in each frame. With a [param facing] of zero, the figure does not turn.
func stand_at(to: Vector2, facing: Vector2) -> void:
	var view := frame_coords.x - frame_coords.x % 3
	if facing.x:
		view = View.SIDE
		flip_h = facing.x < 0
	elif facing.y:
		view = View.BACK if facing.y < 0 else View.FRONT

	var pose := 0 if to == position else 1 + int(Time.get_ticks_msec() / STEP_MSEC) % 2
	frame_coords.x = view + pose
	position = to


func _on_health_changed(health: int, old: int) -> void:
	if health < old:
		OtpdTimeline.of(Net).later(_flash)


func _flash() -> void:
	create_tween().tween_property(self, "self_modulate", Color.WHITE, 0.3).from(Color.RED)
