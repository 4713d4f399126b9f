extends RefCounted
## What the client knows of one object.

const Base = preload("base.gd")
const Schema = preload("schema.gd")


## Own writes of a field, or of the location, that are not answered yet.
class Pending:
	var count := 0
	## The value without them.
	var truth: Variant
	## The server has sent that since its last answer.
	var heard := false


## The key of the location in [member pending].
const LOCATION = &""
## By how many serials a latest value may be late: a quarter of all.
const MOST_LATE = 1 << 14

## Null once it has left.
var object: OtpdObject
var kind: Schema.Kind
var id: String
## Its alias, or the negative id of an UberDOG.
var ref: int
var parent := ""
var zone := 0
## The three reasons to keep it.
var seen := false
var owned := false
var declared := false
## The game has been told of it.
var entered := false
var incarnation := 0
var values: Dictionary[StringName, Variant]
## Fields that this client may set beyond the schema.
var granted: Array[StringName]
## The OtpdPredictor of its position, if the game has made one.
var predictor: WeakRef
## How many milliseconds apart its positions come, if the server says they are rare; else 0.
var interval := 0.0
## For how many seconds the server has last said that its inputs wait there, and when by the local clock.
var input_wait := 0.0
var input_wait_at := 0.0
var pending: Dictionary[StringName, Pending]
## By field number, the last maps and lists that came on the stream. Patches apply to these.
var bases: Dictionary[int, Variant]
## By field number, the last small values.
var small_bases: Dictionary[int, Base]
## The serial that a latest value has to be newer than, and the newer ones that were heard, by field number.
var serial := 0
var serials: Dictionary[int, int]
## A datagram has brought one of its values.
var gets_datagrams := false


## Takes the serial of a frame with all values. Only the fields whose datagrams have overtaken it keep their own.
func restart_serials(from: int) -> void:
	serial = from
	for field: int in serials.keys():
		var newer := (serials[field] - from - 1) & 0xffff < MOST_LATE
		if not (newer and entered and gets_datagrams):
			serials.erase(field)


## Whether a latest value with that serial is newer than what was heard. It counts as heard then.
func fresh(field: int, new_serial: int) -> bool:
	var last: int = serials.get(field, serial)
	if (new_serial - last - 1) & 0xffff >= 0x7fff:
		return false
	serials[field] = new_serial
	if (new_serial - serial) & 0xffff > MOST_LATE + 256: # once in 256 values is often enough
		_move_serials_along(new_serial)
	return true


## The serials of fields that stand still follow the counter. Half a round behind, they would count as newer.
func _move_serials_along(newest: int) -> void:
	serial = (newest - MOST_LATE) & 0xffff
	for field: int in serials.keys():
		if (serials[field] - serial) & 0xffff > MOST_LATE:
			serials.erase(field)
