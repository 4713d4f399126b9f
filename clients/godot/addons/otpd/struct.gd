class_name OtpdStruct
extends RefCounted
## The base of the generated structs.
##
## The structs, arrays and dictionaries that an object shows are read-only, since changing one would send nothing. Assign a new one, or a
## [method duplicate].

const _Values = preload("internal/values.gd")

@warning_ignore("unused_private_class_variable")
var _read_only := false
## An Array of the members that only the server's struct has, or null.
var _rest: Variant


## Returns a deep copy that can be changed.
func duplicate() -> OtpdStruct:
	var copy: OtpdStruct = (get_script() as GDScript).callv(&"new", _Values.copy(_members()))
	copy._rest = _rest
	return copy


## Compares the members. [code]==[/code] compares identity, as for all objects.
func equals(other: OtpdStruct) -> bool:
	return _Values.same(self, other)


func _members() -> Array:
	return []


func _all() -> Array:
	return _members() + _rest if _rest else _members()


func _refuse_change() -> void:
	push_error("otpd: This struct is read-only. Assign a new one to the field, or change a duplicate().")


func _to_string() -> String:
	return "(%s)" % ", ".join(_members().map(str))
