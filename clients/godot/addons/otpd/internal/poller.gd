extends Node
## Gives the client a turn at the start of each frame, also while the tree is paused. It is a node of its own, because
## the game's nodes below the client would inherit the client's process mode.

signal due


func _init() -> void:
	process_mode = PROCESS_MODE_ALWAYS
	process_priority = -1001 # before the _process of the client's subclass


func _process(_delta: float) -> void:
	due.emit()
