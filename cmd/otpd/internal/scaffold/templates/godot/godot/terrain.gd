class_name Terrain
extends Node2D
## The map, and what blocks an avatar. otpd dev makes the map's scene from the Tiled file, with the server's walls.

## The side of a tile in the world, and of a frame in sprites.png. A map with other tiles is scaled to that.
const TILE = 16.0

var walls := OtpdTiles.new(_blocks)

var _fences: Dictionary[Vector2i, Game.Fence]

@onready var _rows: PackedStringArray = $Map.get_meta("walls")


func _ready() -> void:
	scale = Vector2.ONE * TILE / $Map.get_meta("tile_size")

	Net.fence_entered.connect(_add_fence)
	for fence: Game.Fence in Net.all(Game.Fence):
		_add_fence(fence)


func _blocks(x: int, y: int) -> bool:
	if y < 0 or y >= _rows.size() or x < 0 or x >= _rows[y].length():
		return true
	return _rows[y][x] == "#" or _fences.has(Vector2i(x, y))


func _add_fence(fence: Game.Fence) -> void:
	var tile := Vector2i(floori(fence.pos.x), floori(fence.pos.y))
	_fences[tile] = fence
	fence.left.connect(_on_fence_left.bind(tile))


func _on_fence_left(_deleted: bool, tile: Vector2i) -> void:
	if _fences.has(tile) and not _fences[tile].here: # the next fence may have come first
		_fences.erase(tile)
