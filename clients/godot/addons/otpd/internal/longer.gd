extends RefCounted
## A server's structs may have more members than the game's, and its arrays more elements. If the game writes a value without them, they
## stay as they were. The rules are those of fields.Type.Reshape.

const Entries = preload("entries.gd")
const Reader = preload("reader.gd")
const Type = preload("type.gd")
const Values = preload("values.gd")


## Returns v with the parts that it lacks: those of [param old], or zero. A value of the wrong type stays as it is, for Type.write.
static func filled(t: Type, v: Variant, old: Variant) -> Variant:
	if v == null:
		return old if old != null else _zero(t)
	if t.form == Type.Is.STRUCT and is_instance_of(v, t._class):
		return _filled_struct(t, (v as OtpdStruct)._all(), (old as OtpdStruct)._all() if old else [])
	if t.form == Type.Is.MAP and v is Dictionary:
		var map := {}
		for key: Variant in v:
			map[key] = filled(t.element, v[key], old[key] if old and key in old else null)
		return map
	if t.form == Type.Is.LIST and v is Array:
		return _filled_list(t, v, old if old else [])
	return v


static func _filled_struct(t: Type, values: Array, old: Array) -> OtpdStruct:
	values.resize(t.members.size())
	old.resize(t.members.size())
	for i in values.size():
		var m := t.members[i]
		values[i] = filled(m, values[i], old[i])
		if m.form == Type.Is.LIST:
			values[i] = m.make_list(values[i])
		elif m.form == Type.Is.MAP:
			values[i] = m.make_map(values[i])
	return t.make(values)


static func _filled_list(t: Type, list: Array, old: Array) -> Array:
	var fixed := t.kind == "array"
	var from := _origins(old.slice(0, list.size()) if fixed else old, list, fixed)
	var whole := []
	for j in maxi(t.hi, list.size()) if fixed else list.size():
		var i: int = from[j] if j < list.size() else j
		whole.append(filled(t.element, list[j] if j < list.size() else null, old[i] if i >= 0 and i < old.size() else null))
	return whole


## Returns, for each element of a list, the index of the old one that it continues, or -1.
static func _origins(old: Array, list: Array, fixed: bool) -> Array[int]:
	var from: Array[int] = []
	var left: Array[int] = []
	var replaced: Dictionary[int, int] = {}
	var shift := 0
	for run in Entries.splices(old, list, fixed, _continued_by):
		from.append_array(range(from.size() + shift, run.y + run.w + shift))
		left.append_array(range(run.x, run.x + run.z))
		for k in run.w:
			replaced[run.y + k] = run.x + k if k < run.z else -1
		shift = run.x + run.z - run.y - run.w
	from.append_array(range(from.size() + shift, list.size() + shift))
	for j in replaced:
		var found := left.find_custom(func(i: int) -> bool: return _continued_by(old[i], list[j]))
		from[j] = left.pop_at(found) if found >= 0 else -1
	for j in replaced:
		if from[j] < 0 and left.has(replaced[j]):
			from[j] = replaced[j]
	return from


## Whether a value agrees with an old one in all that it has.
static func _continued_by(old: Variant, v: Variant) -> bool:
	if v is OtpdStruct and old is OtpdStruct:
		return _continued_by((old as OtpdStruct)._all(), (v as OtpdStruct)._all())
	if v is Array and old is Array:
		return len(v) <= len(old) and range(len(v)).all(func(i: int) -> bool: return _continued_by(old[i], v[i]))
	if v is Dictionary and old is Dictionary:
		return (v as Dictionary).keys().all(func(k: Variant) -> bool: return k in old and _continued_by(old[k], v[k]))
	return Values.same(old, v)


## The value of a new part, as fields.Type.Zero has it.
static func _zero(t: Type) -> Variant:
	var v: Variant
	match t.form:
		Type.Is.BOOL:
			v = false
		Type.Is.INT:
			v = t.rank(clampi(t.rank(0), t.lo, t.hi))
		Type.Is.FLOAT, Type.Is.PACKED:
			v = clampf(0, t.least, t.most)
		Type.Is.STRING, Type.Is.ID:
			v = Reader.NUL.repeat(t.lo)
		Type.Is.BYTES:
			v = "00".repeat(t.lo).hex_decode()
		Type.Is.LIST:
			v = range(t.lo).map(func(_i: int) -> Variant: return _zero(t.element))
		Type.Is.MAP:
			v = {}
		Type.Is.STRUCT:
			v = _filled_struct(t, [], [])
	return t.choices[0] if t.choices and not t.choices.has(v) else v
