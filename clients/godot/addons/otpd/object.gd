class_name OtpdObject
extends RefCounted
## An object of the world. The generated subclasses have its fields as properties, and its events and calls as methods.
##
## An assignment to a property shows at once, and is undone if the server refuses it. The signals tell what others have done: they are not
## emitted for your own writes, nor for the values with which an object enters.

## It has left the view, and [param deleted] if it is gone from the world. If it comes back, it is a new OtpdObject.
@warning_ignore("unused_signal")
signal left(deleted: bool)
## The server has put it into another zone or parent.
@warning_ignore("unused_signal")
signal moved

const _Entry = preload("internal/entry.gd")
const _Session = preload("internal/session.gd")

## A UUID, or "#4670" for a well-known object.
var id: String:
	get:
		return _entry.id
## The name of its class in the schema.
var type: String:
	get:
		return _entry.kind.name
## The id of the object below which it is, or "".
var parent: String:
	get:
		return _entry.parent
var zone: int:
	get:
		return _entry.zone
## This client is its owner.
var owned: bool:
	get:
		return _entry.owned
## It has not left.
var here: bool:
	get:
		return _entry.object != null

var _entry: _Entry
var _session: _Session
@warning_ignore("unused_private_class_variable")
var _values: Dictionary[StringName, Variant]


## Sets several fields by the names of their properties: all, or none. An object whose position leaves its cell of a grid moves to the next.
func set_fields(values: Dictionary) -> OtpdRequest:
	return _session.put(_entry, values)


## Moves an own object, through a door for example, and sets fields with that.
func move_to(to_parent: String, to_zone: int, values := {}) -> OtpdRequest:
	return _session.put(_entry, values, [to_parent, to_zone])


## Says that the game has granted this client fields that it otherwise may not set, by the names of their properties.
func allow(names: Array[StringName]) -> void:
	_entry.granted = names.duplicate()


func _write(name: StringName, value: Variant) -> OtpdRequest:
	var request := _session.put(_entry, {name: value})
	# A scene may run for another frame after its object has left, which is no mistake.
	if request.error and here and not _session.requests.over:
		push_error("otpd: " + request.error.message)
	return request


func _invoke(name: StringName, argument: Variant, timeout: float, result: OtpdResult) -> OtpdResult:
	var request := _session.invoke(_entry, name, argument, timeout)
	result.error = await request.wait()
	if not result.error:
		result.set(&"value", request.value)
	return result


func _to_string() -> String:
	return "<%s %s>" % [type, id]
