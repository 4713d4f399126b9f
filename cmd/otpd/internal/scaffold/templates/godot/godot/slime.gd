extends Sprite2D
## Shows a slime. The server moves it by whole tiles, and a tween makes a hop of that.

var object: Game.Slime # set by the spawner

var _hop: Tween


func _ready() -> void:
	position = Vector2(object.pos.x, object.pos.y) * Terrain.TILE
	object.pos_changed.connect(_on_pos_changed)

	var wobble := create_tween().set_loops()
	for next: int in [frame + 1, frame]:
		wobble.tween_callback(set_frame.bind(next)).set_delay(Rules.HOP_TIME / 2)


func _on_pos_changed(to: Game.SlimePos, _old: Game.SlimePos) -> void:
	if _hop:
		_hop.kill()

	_hop = create_tween().set_trans(Tween.TRANS_CUBIC).set_ease(Tween.EASE_OUT)
	_hop.tween_property(self, "position", Vector2(to.x, to.y) * Terrain.TILE, Rules.HOP_TIME)
