class_name OtpdSpawner
extends Node
## Gives each object in view its scene, and frees that when the object leaves.
##
## If the root of a scene has the property [code]object[/code], it is set before [method Node._ready]. Declare it with the generated class:
## [code]var object: Game.Avatar[/code].

signal spawned(node: Node, object: OtpdObject)
## Emitted before the node is freed.
signal despawning(node: Node, object: OtpdObject)

## Set it before the spawner is ready. The default is the spawner's nearest ancestor that is a client, or else the
## autoload that is one.
@export var client: OtpdClient
## The scenes, by the name of the class in the schema. An object without one gets that of the nearest class that it inherits from.
@export var scenes: Dictionary[String, PackedScene]
## The node to which the scenes are added. The default is the spawner's parent.
@export var spawn_parent: Node
## Objects with a position have their scenes for as long as the client's [OtpdTimeline] draws them, and so do launched
## projectiles. The spawner also sets the property [code]drawn[/code] of these scenes, to an [OtpdDrawn]. The object of
## a projectile is null until [signal OtpdDrawn.confirmed], also in the signals. Set this before the spawner is ready.
@export var use_timeline := false

var _nodes: Dictionary[OtpdObject, Node]
## The scenes of the projectiles that have no object yet.
var _launched: Dictionary[OtpdDrawn, Node]


func _ready() -> void:
	if not client:
		client = _default_client()
	if not client:
		push_error("otpd: %s has no client. Set its property Client." % get_path())
		return
	for type in scenes:
		if not client._session.schema.kinds.has(type):
			push_error('otpd: %s has a scene for "%s", but the schema has no such class.' % [get_path(), type])
	client.object_entered.connect(_spawn)
	client.object_left.connect(_despawn)
	if use_timeline:
		OtpdTimeline.of(client).appeared.connect(_spawn_drawn)
		OtpdTimeline.of(client).disappeared.connect(_despawn_drawn)
	_spawn_present.call_deferred() # a parent that is setting up its children cannot get more


# No scenes are added while the spawner is out of the tree, so it catches up when it is back.
func _notification(what: int) -> void:
	if what == NOTIFICATION_ENTER_TREE and is_node_ready():
		_spawn_present.call_deferred()


## Returns the scene of an object, or null.
func node_of(object: OtpdObject) -> Node:
	return _nodes[object] if is_instance_valid(_nodes.get(object)) else null


func _default_client() -> OtpdClient:
	var above := get_parent()
	while above:
		if above is OtpdClient:
			return above
		above = above.get_parent()

	var autoloads := get_tree().root.get_children().filter(func(node: Node) -> bool: return node is OtpdClient)
	return autoloads[0] if autoloads.size() == 1 else null


func _spawn_present() -> void:
	if not is_instance_valid(client):
		return

	for object in client.all():
		_spawn(object)
	if use_timeline:
		for drawn in OtpdTimeline.of(client).all():
			_spawn_drawn(drawn)


func _spawn(object: OtpdObject) -> void:
	if object.here and not _is_drawn(object):
		_add_scene(object._entry.kind.lineage, object, null)


func _despawn(object: OtpdObject, _deleted: bool) -> void:
	if not _is_drawn(object):
		_free_scene(_nodes, object, object)


func _spawn_drawn(drawn: OtpdDrawn) -> void:
	_add_scene(drawn._kind.lineage, drawn.object, drawn)


func _despawn_drawn(drawn: OtpdDrawn) -> void:
	if drawn.object:
		_free_scene(_nodes, drawn.object, drawn.object)
	else:
		_free_scene(_launched, drawn, null)


func _is_drawn(object: OtpdObject) -> bool:
	return use_timeline and object._entry.kind.position != null


## One of [param object] and [param drawn] may be null.
func _add_scene(lineage: PackedStringArray, object: OtpdObject, drawn: OtpdDrawn) -> void:
	if _nodes.has(object) or _launched.has(drawn) or not is_inside_tree():
		return
	var node := _instantiate_nearest(lineage)
	if not node:
		return

	if drawn:
		node.set(&"drawn", drawn)
	if object:
		_give_object(node, object)
	else:
		_launched[drawn] = node
		drawn.confirmed.connect(_on_launch_confirmed)

	(spawn_parent if spawn_parent else get_parent()).add_child(node)
	spawned.emit(node, object)


func _instantiate_nearest(lineage: PackedStringArray) -> Node:
	for type in lineage:
		if scenes.get(type):
			return scenes[type].instantiate()
	return null


func _give_object(node: Node, object: OtpdObject) -> void:
	node.name = object.id
	node.set(&"object", object)
	_nodes[object] = node


# Binding the projectile to its own signal would keep it from being freed, so this looks for it.
func _on_launch_confirmed() -> void:
	for drawn: OtpdDrawn in _launched.keys():
		if drawn.object:
			if is_instance_valid(_launched[drawn]):
				_give_object(_launched[drawn], drawn.object)
			_launched.erase(drawn)


## Frees the scene that [param nodes] has for a key, unless the game has freed it.
func _free_scene(nodes: Dictionary, key: RefCounted, object: OtpdObject) -> void:
	var node: Node = nodes[key] if is_instance_valid(nodes.get(key)) else null
	nodes.erase(key)
	if node:
		despawning.emit(node, object)
		node.queue_free()
