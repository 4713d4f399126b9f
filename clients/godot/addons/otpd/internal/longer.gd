extends RefCounted
## A server's structs may have more members than the game's, and its arrays more elements. If the game writes a value without them, they
## stay as they were. The rules are those of fields.Type.Reshape.

const Reader = preload("reader.gd")
const Type = preload("type.gd")
const Writer = preload("writer.gd")


## Notes in t how long the game's arrays are. [param own] is the game's type, as /schema.json describes it.
static func note_lengths(t: Type, own: Dictionary) -> void:
	if t.form == Type.Is.STRUCT:
		var members: Dictionary = own.of
		for i in mini(t.members.size(), members.size()):
			note_lengths(t.members[i], members.values()[i])
	elif t.element:
		t.known_length = own.get("max", 0) if t.kind == "array" else -1
		note_lengths(t.element, own.of)


## Returns v with the parts that it lacks: those of [param old], or zero. A value of the wrong type stays as it is, for Type.write.
## If an entry of a list could lose those parts, or get the parts of another, its index is added to [param refused].
static func filled(t: Type, v: Variant, old: Variant, refused: Array[int] = []) -> Variant:
	if v == null:
		return old if old != null else _zero(t)
	if t.form == Type.Is.STRUCT and is_instance_of(v, t._class):
		return _filled_struct(t, (v as OtpdStruct)._all(), (old as OtpdStruct)._all() if old else [], refused)
	if t.form == Type.Is.MAP and v is Dictionary:
		var map := {}
		for key: Variant in v:
			map[key] = filled(t.element, v[key], old[key] if old and key in old else null, refused)
		return map
	if t.form == Type.Is.LIST and v is Array:
		return _filled_list(t, v, old if old else [], refused)
	return v


static func _filled_struct(t: Type, values: Array, old: Array, refused: Array[int] = []) -> OtpdStruct:
	values.resize(t.members.size())
	old.resize(t.members.size())
	for i in values.size():
		var m := t.members[i]
		values[i] = filled(m, values[i], old[i], refused)
		if m.form == Type.Is.LIST:
			values[i] = m.make_list(values[i])
		elif m.form == Type.Is.MAP:
			values[i] = m.make_map(values[i])
	return t.make(values)


static func _filled_list(t: Type, list: Array, old: Array, refused: Array[int]) -> Array:
	var fixed := t.kind == "array"
	var from := _origins(t.element, old.slice(0, list.size()) if fixed else old, list, refused)
	var whole := []
	for j in maxi(t.hi, list.size()) if fixed else list.size():
		if j < list.size():
			whole.append(filled(t.element, list[j], from.get(j), refused))
		else:
			whole.append(filled(t.element, null, old[j] if j < old.size() else null))
	return whole


## Returns, by the indexes of a list, the old entries whose unknown parts they get. The rules are those of fields/origins.go, except
## that an entry which has all its parts needs no old one.
static func _origins(t: Type, old: Array, list: Array, refused: Array[int]) -> Dictionary:
	var partial := range(list.size()).filter(func(j: int) -> bool: return _lacks_parts(t, list[j]))
	if old.is_empty() or partial.is_empty():
		return {}

	var look := func(v: Variant) -> String: return _text(t, filled(t, _cut(t, v), null))
	var seen := old.map(look)
	var written := list.map(look)
	var all := old.map(func(v: Variant) -> String: return _text(t, v))
	var is_at := _group(partial, written)
	var equal := _group(range(old.size()), all)
	for j in list.size():
		if not _lacks_parts(t, list[j]):
			(equal.get(_text(t, list[j]), []) as Array).pop_front()

	var left := []
	for indexes: Array in equal.values():
		left.append_array(indexes)
	left.sort()
	var was_at := _group(left, seen)
	var adds := is_at.keys().any(func(key: String) -> bool: return len(is_at[key]) > len(was_at.get(key, [])))
	var keeps_order := _is_subsequence(written, seen) or _is_subsequence(seen, written)

	var from := {}
	for key: String in was_at:
		var before: Array = was_at[key]
		var now: Array = is_at.get(key, [])
		if before.all(func(i: int) -> bool: return all[i] == key):
			continue
		var stay := before.all(func(i: int) -> bool: return i < list.size() and written[i] == key and _lacks_parts(t, list[i]))
		var differ := before.any(func(i: int) -> bool: return all[i] != all[before[0]])
		var certain := (not differ or keeps_order) if now.size() == before.size() else (not adds and (not differ or now.is_empty()))
		if not stay and not certain:
			refused.append(before[0])
			return {}
		var places := before if stay else now
		for k in places.size():
			from[places[k]] = old[before[k]]
	return from


static func _group(indexes: Array, keys: Array) -> Dictionary:
	var groups := {}
	for i: int in indexes:
		(groups.get_or_add(keys[i], []) as Array).append(i)
	return groups


static func _is_subsequence(a: Array, b: Array) -> bool:
	var n := 0
	for key: String in b:
		if n < a.size() and a[n] == key:
			n += 1
	return n == a.size()


## Returns the same text for all values that the server cannot tell apart. An invalid value is refused elsewhere.
static func _text(t: Type, v: Variant) -> String:
	var w := Writer.new()
	return "" if t.write(w, v) else w.take().hex_encode()


static func _lacks_parts(t: Type, v: Variant) -> bool:
	if t.form == Type.Is.STRUCT and v is OtpdStruct:
		var values := (v as OtpdStruct)._all()
		return values.size() != t.members.size() or range(values.size()).any(func(i: int) -> bool: return _lacks_parts(t.members[i], values[i]))
	if t.form == Type.Is.MAP and v is Dictionary:
		return (v as Dictionary).values().any(func(x: Variant) -> bool: return _lacks_parts(t.element, x))
	if t.form == Type.Is.LIST and v is Array:
		return (t.kind == "array" and len(v) < t.hi) or (v as Array).any(func(x: Variant) -> bool: return _lacks_parts(t.element, x))
	return false


## Returns v without the parts that the game's own type lacks.
static func _cut(t: Type, v: Variant) -> Variant:
	if t.form == Type.Is.STRUCT and is_instance_of(v, t._class):
		var values := (v as OtpdStruct)._members()
		for i in values.size():
			values[i] = _cut(t.members[i], values[i])
		return _filled_struct(t, values, [])
	if t.form == Type.Is.MAP and v is Dictionary:
		var map := {}
		for key: Variant in v:
			map[key] = _cut(t.element, v[key])
		return map
	if t.form == Type.Is.LIST and v is Array:
		var list: Array = v if t.known_length < 0 else (v as Array).slice(0, t.known_length)
		return list.map(func(x: Variant) -> Variant: return _cut(t.element, x))
	return v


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
