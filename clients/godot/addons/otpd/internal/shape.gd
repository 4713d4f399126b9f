extends RefCounted
## Reads and interpolates the structs of a position. It leaves out the members that only the server's struct has.

const Sample = preload("track.gd").Sample
const Type = preload("type.gd")

var _type: Type
## Indexes of members. The first three are -1 if the struct has no such member.
var _at: int
var _teleports: int
var _input: int
var _x: int
var _y: int
var _floats: PackedInt32Array
var _angles: PackedInt32Array


func _init(type: Type, predicted: bool) -> void:
	_type = type
	_at = type.find_member("At", "time")
	_teleports = type.find_member("Teleports", "uint8")
	_input = type.find_member("Input", "uint32") if predicted else -1
	_x = type.names.find("X")
	_y = type.names.find("Y")

	for i in type._known:
		if type.members[i].mod:
			_angles.append(i)
		elif type.members[i].form in [Type.Is.FLOAT, Type.Is.PACKED]:
			_floats.append(i)


func sample(value: OtpdStruct) -> Sample:
	var members := value._members()
	var s := Sample.new()
	s.value = value
	s.point = Vector2(members[_x], members[_y])
	if _at >= 0:
		s.at = members[_at] / 1e6
	if _teleports >= 0:
		s.teleports = members[_teleports]
	if _input >= 0:
		s.input = members[_input]
	return s


func apart(a: OtpdStruct, b: OtpdStruct) -> float:
	return sample(a).point.distance_to(sample(b).point)


func teleported(a: OtpdStruct, b: OtpdStruct) -> bool:
	return _teleports >= 0 and a._members()[_teleports] != b._members()[_teleports]


## Interpolates the floats, and turns angles the short way. The other members are those of [param a].
func between(a: OtpdStruct, b: OtpdStruct, weight: float) -> OtpdStruct:
	var members := a._members()
	var to := b._members()
	for i in _floats:
		members[i] = lerpf(members[i], to[i], weight)

	for i in _angles:
		var mod := _type.members[i].mod
		var way: float = to[i] - members[i]
		members[i] = fposmod(members[i] + (way - mod * roundf(way / mod)) * weight, mod)
	return _type.make(members)
