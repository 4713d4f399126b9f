extends Sprite2D
## Shows something that never moves: a log or a fence.

var drawn: OtpdDrawn # set by the spawner


func _ready() -> void:
	position = drawn.point * Terrain.TILE
