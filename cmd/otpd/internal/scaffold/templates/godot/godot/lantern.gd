extends Node2D

const Player = preload("player.gd")

var object: Game.Lantern # set by the spawner


func _ready() -> void:
	position = Vector2(object.pos.x, object.pos.y) * Player.PIXELS


func _draw() -> void:
	draw_circle(Vector2.ZERO, 30, Color(Color.ORANGE, 0.2))
	draw_rect(Rect2(-4, -6, 8, 12), Color.ORANGE)
