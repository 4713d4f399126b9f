class_name OtpdSpawner
extends Node
## Gives each object in view its scene, and frees that when the object leaves.
##
## If the root of a scene has the property [code]object[/code], it is set before [method Node._ready]. Declare it with the generated class:
## [code]var object: Game.Avatar[/code].

signal spawned(node: Node, object: OtpdObject)
## Emitted before the node is freed.
signal despawning(node: Node, object: OtpdObject)

## Set it before the spawner is ready. The default is the spawner's nearest ancestor that is a client.
@export var client: OtpdClient
## The scenes, by the name of the class in the schema. An object without one gets that of the nearest class that it inherits from.
@export var scenes: Dictionary[String, PackedScene]
## The node to which the scenes are added. The default is the spawner's parent.
@export var spawn_parent: Node

var _nodes: Dictionary[OtpdObject, Node]


func _ready() -> void:
	var above := get_parent()
	while above and not client:
		client = above as OtpdClient
		above = above.get_parent()
	if not client:
		push_error("otpd: %s has no client. Set its property Client." % get_path())
		return
	for type in scenes:
		if not client._session.schema.kinds.has(type):
			push_error('otpd: %s has a scene for "%s", but the schema has no such class.' % [get_path(), type])
	client.object_entered.connect(_spawn)
	client.object_left.connect(_despawn)
	_spawn_present.call_deferred() # a parent that is setting up its children cannot get more


## Returns the scene of an object, or null.
func node_of(object: OtpdObject) -> Node:
	return _nodes[object] if is_instance_valid(_nodes.get(object)) else null


func _spawn_present() -> void:
	for object in client.all():
		_spawn(object)


func _spawn(object: OtpdObject) -> void:
	if _nodes.has(object) or not object.here or not is_inside_tree():
		return
	for type in object._entry.kind.lineage:
		if scenes.get(type):
			var node := scenes[type].instantiate()
			node.name = object.id
			node.set(&"object", object)
			_nodes[object] = node
			(spawn_parent if spawn_parent else get_parent()).add_child(node)
			spawned.emit(node, object)
			return


func _despawn(object: OtpdObject, _deleted: bool) -> void:
	var node := node_of(object)
	_nodes.erase(object)
	if node:
		despawning.emit(node, object)
		node.queue_free()
