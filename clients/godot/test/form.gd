extends RefCounted
## Converts between the addon's values and the JSON of the driver protocol. It checks only whether GDScript can hold a value.

@warning_ignore_start("incompatible_ternary")

const SPECIAL = {"NaN": NAN, "Infinity": INF, "-Infinity": -INF}


## Numbers become strings, since JSON would lose digits of them. U+0000 becomes U+FFFF, as in the addon.
static func parse(text: String) -> Dictionary:
	var numbers := RegEx.create_from_string(r'"(?:[^"\\]++|\\.)*+"(*SKIP)(*FAIL)|(-?\d[\d.eE+-]*)')
	return JSON.parse_string(numbers.sub(text, '"$1"', true).replace(r"\u0000", "\uffff"))


static func stringify(message: Dictionary) -> String:
	return JSON.stringify(message, "", false, true).replace("\uffff", r"\u0000").replace(r"\v", r"\u000b")


static func members_of(struct: OtpdStruct) -> Array:
	var declared := struct.get_property_list().filter(func(p: Dictionary) -> bool:
		return p.usage & PROPERTY_USAGE_SCRIPT_VARIABLE and p.name[0] != "_")
	return declared.map(func(p: Dictionary) -> Variant: return struct.get(p.name))


## Returns null for a value that has no form in GDScript.
static func from_json(t: Dictionary, struct: GDScript, v: Variant) -> Variant:
	match t["is"]:
		"int", "bigint", "duration":
			return _parse_int(v, t.get("kind") == "uint64")
		"float32", "float64", "packed":
			return _parse_float(v)
		"bytes":
			return str(v).substr(2).hex_decode()
		"time":
			return _parse_time(v)
		"id":
			return "" if v == "none" else v
		"list":
			var list := (v as Array).map(func(x: Variant) -> Variant: return from_json(t.of, struct, x))
			return null if list.has(null) else list
		"map":
			var map := {}
			for key: String in v:
				map[key] = from_json(t.of, struct, v[key])
			return null if map.values().has(null) else map
		"struct":
			return _struct_from_json(t.of, struct, v)
	return v


static func to_json(t: Dictionary, v: Variant) -> Variant:
	match t["is"]:
		"bigint", "int", "duration":
			return String.num_uint64(v) if t.get("kind") == "uint64" else str(v)
		"float32", "float64", "packed":
			return "NaN" if is_nan(v) else SPECIAL.find_key(v) if is_inf(v) else _digits(v)
		"bytes":
			return "0x" + (v as PackedByteArray).hex_encode()
		"time":
			var fraction := posmod(v, 1_000_000_000)
			return "%s.%09dZ" % [Time.get_datetime_string_from_unix_time(roundi(v * 1e-9 - fraction * 1e-9)), fraction]
		"id":
			return v if v else "none"
		"list":
			var known := (v as Array).slice(0, t.max if t.get("kind") == "array" else len(v))
			return Array(known, TYPE_NIL, &"", null).map(func(x: Variant) -> Variant: return to_json(t.of, x))
		"map":
			var map := {}
			for key: String in v:
				map[key] = to_json(t.of, v[key])
			return map
		"struct":
			var members := members_of(v)
			var map := {}
			for name: String in t.of:
				map[name] = to_json(t.of[name], members[map.size()])
			return map
	return v


static func _struct_from_json(types: Dictionary, struct: GDScript, v: Dictionary) -> OtpdStruct:
	var zeros := members_of(struct.new())
	var members := []
	for name: String in types:
		var value: Variant = from_json(types[name], struct.get_script_constant_map()._STRUCTS[members.size()], v[name])
		if value == null:
			return null
		if value is Array: # the constructor takes typed ones
			(zeros[members.size()] as Array).assign(value)
			value = zeros[members.size()]
		members.append(value)
	return struct.callv(&"new", members)


static func _parse_int(text: String, unsigned: bool) -> Variant:
	var n := 0
	for digit in text.trim_prefix("-").to_ascii_buffer():
		n = n * 10 + digit - 0x30
	n = -n if text.begins_with("-") else n
	if text == (String.num_uint64(n) if unsigned else str(n)):
		return n
	return null if text.is_valid_int() else _parse_float(text)


## String.to_float may be off by some units of the last place, so this looks for the neighbour that prints as the text.
static func _parse_float(text: String) -> float:
	if SPECIAL.has(text):
		return SPECIAL[text]
	var exponent := text.get_slice("e", 1).to_int() if text.contains("e") else 0
	var near := text.get_slice("e", 0).to_float() * pow(10, exponent >> 1) * pow(10, exponent - (exponent >> 1))
	var bits := PackedFloat64Array([near]).to_byte_array().decode_s64(0)
	for step in range(-8, 9):
		var candidate := PackedInt64Array([bits + step]).to_byte_array().decode_double(0)
		if _digits(candidate).replace("e+", "e") == text.replace("e+", "e"):
			return candidate
	return near


static func _digits(v: float) -> String:
	return "-0" if v == 0 and PackedFloat64Array([v]).to_byte_array()[7] else String.num_scientific(v)


static func _parse_time(text: String) -> Variant:
	var seconds := Time.get_unix_time_from_datetime_string(text.left(19))
	var fraction := text.substr(20).trim_suffix("Z").rpad(9, "0").to_int()
	if absf(seconds + fraction * 1e-9) > 9223372036.8547:
		return null
	return seconds * 1_000_000_000 + fraction
