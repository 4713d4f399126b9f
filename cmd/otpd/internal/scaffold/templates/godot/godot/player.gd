class_name Player
extends Node2D
## Steers the own avatar, and carries the camera. The avatar is predicted, so it moves at once, and stops at the same
## walls as on the server.

## The server has answered a wish to build.
signal answered(text: String)

@export var terrain: Terrain
@export var spawner: OtpdSpawner

## Each session has a new one. It may be null, or have left, while the client reconnects.
var avatar: Game.Avatar
var predictor: OtpdPredictor

var _facing := Vector2.DOWN
## The mouse or a finger is held on the map.
var _pointing := false

@onready var _target: Sprite2D = $Target


func _ready() -> void:
	Net.avatar_entered.connect(_on_avatar_entered)
	for present: Game.Avatar in Net.all(Game.Avatar):
		_on_avatar_entered(present)


func _process(_delta: float) -> void:
	visible = avatar != null and avatar == Net.me()
	if not visible:
		return

	_steer(_stick())
	var body: Game.AvatarBody = predictor.shown
	position = Vector2(body.x, body.y) * Terrain.TILE
	_target.global_position = Rules.tile_ahead(predictor.value, _facing) * Terrain.TILE

	var figure: Figure = spawner.node_of(avatar)
	if figure:
		figure.stand_at(position, _facing)


func _unhandled_input(event: InputEvent) -> void:
	if event.is_action_pressed("build"):
		build()
	elif event.is_action_pressed("walk_to_pointer"):
		_pointing = true


## Builds a fence on the tile ahead, or takes down the one that is there.
func build() -> void:
	if not Net.me():
		return

	var tile := Rules.tile_ahead(predictor.value, _facing)
	var built := await avatar.build(tile.x, tile.y)
	if built.error:
		answered.emit(built.error.for_player)
	else:
		answered.emit("Your fence stays, even if the server restarts." if built.value else "You have the wood back.")


func _on_avatar_entered(entered: Game.Avatar) -> void:
	if entered.owned:
		avatar = entered
		predictor = OtpdPredictor.new(avatar, Rules.step.bind(terrain.walls))


func _stick() -> Vector2i:
	_pointing = _pointing and Input.is_action_pressed("walk_to_pointer")
	var way := Input.get_vector("walk_left", "walk_right", "walk_up", "walk_down")
	if _pointing:
		way = get_local_mouse_position()
	return Vector2i(way.normalized().round())


func _steer(stick: Vector2i) -> void:
	var due := predictor.due() # also while standing, since it sends unconfirmed inputs again
	if stick:
		_facing = Vector2(stick.x, 0) if stick.x else Vector2(stick)
		for i in due:
			predictor.input(Game.AvatarStickInputsItem.new(stick.x, stick.y))
