extends Node2D

const Player = preload("player.gd")

var object: Game.Coin # set by the spawner


func _ready() -> void:
	position = Vector2(object.pos.x, object.pos.y) * Player.PIXELS


func _draw() -> void:
	draw_circle(Vector2.ZERO, 5, Color.GOLD)
