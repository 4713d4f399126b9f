extends Control
## What is shown on top of the map, and the way back to the menu.

@export var player: Player

@onready var _health: ProgressBar = %Health
@onready var _wood: Label = %Wood
@onready var _message: Label = %Message
@onready var _status: Label = %Status
@onready var _curtain: PanelContainer = %Curtain


func _ready() -> void:
	_health.max_value = Rules.FULL_HEALTH
	(%Build as Button).pressed.connect(player.build)
	(%Account as Button).pressed.connect(_open_menu)
	player.answered.connect(_message.set_text)
	Net.auth.notice_received.connect(_message.set_text) # from otpd say


func _process(_delta: float) -> void:
	if player.avatar:
		_health.value = player.avatar.health
		_wood.text = "%d wood" % player.avatar.wood

	var players := Net.all(Game.Avatar).size()
	_status.text = Net.status
	if Net.online and players > 1:
		_status.text += " · %d players are here" % players
	_curtain.visible = Net.me() == null

	if Net.state != Net.State.PLAYING or Input.is_action_just_pressed("ui_cancel"):
		_open_menu()


func _open_menu() -> void:
	get_tree().change_scene_to_file("res://menu.tscn")
