extends SceneTree
## The conformance driver (docs/games/writing-a-client.md). It plays several scenarios at once.

const Play = preload("play.gd")

const AT_ONCE = 4


func _initialize() -> void:
	Engine.max_fps = 100
	for i in AT_ONCE:
		_next(true)


func _next(more: bool) -> void:
	if more:
		var play := Play.new()
		play.ended.connect(_next, CONNECT_DEFERRED)
		root.add_child(play)
	else:
		quit()
