extends RefCounted
## A type of the schema. It reads values, and checks and writes them.
##
## The server ends a session for a value that its type does not allow, so these checks are the server's (fields/check.go).

const Pattern = preload("pattern.gd")
const Reader = preload("reader.gd")
const Type = preload("type.gd")
const Writer = preload("writer.gd")

enum Is { FLOAT, INT, STRUCT, PACKED, STRING, BOOL, BYTES, ID, LIST, MAP }
## How a member of a flat struct is made from the numbers of a small value. The last two take two numbers.
enum Flat { INT, PACKED, FLOAT32, BOOL, ROW16, ROW32, FLOAT64 }

const FORMS: Dictionary[String, Is] = {
	"bool": Is.BOOL,
	"int": Is.INT,
	"bigint": Is.INT,
	"time": Is.INT,
	"duration": Is.INT,
	"float32": Is.FLOAT,
	"float64": Is.FLOAT,
	"packed": Is.PACKED,
	"string": Is.STRING,
	"bytes": Is.BYTES,
	"id": Is.ID,
	"list": Is.LIST,
	"map": Is.MAP,
	"struct": Is.STRUCT,
}
## By form.
const VARIANTS: Array[Variant.Type] = [
	TYPE_FLOAT, TYPE_INT, TYPE_OBJECT, TYPE_FLOAT, TYPE_STRING, TYPE_BOOL, TYPE_PACKED_BYTE_ARRAY, TYPE_STRING, TYPE_ARRAY, TYPE_DICTIONARY
]
const INT_MAX = 0x7fffffffffffffff
const INT_MIN = -INT_MAX - 1

var form: Is
## The name in Go, such as "uint16" or "array".
var kind: String
## The limits of an int or a length. See [method rank].
var lo := INT_MIN
var hi := INT_MAX
## The limits of a float.
var least := -INF
var most := INF
## The allowed values, if they are listed.
var choices := []
var pattern_text := ""
## Of a list or a map.
var element: Type
var key: Type
## Of a struct.
var names: PackedStringArray
var members: Array[Type]
## Of a packed number: the int that travels, such as "int16", is the value times scale, brought into [0, mod).
var packed_as := ""
var scale := 1.0
var mod := 0.0
## How many numbers a small value has if [method add_flat] can make it, or else -1.
var flat_numbers := -1

var _pattern: Pattern
## The struct travels as one row of bytes.
var _row := false
## The game's class of a struct, and how many members that has. The server's struct may have more.
var _class: GDScript = OtpdStruct
var _known := 0
## The length of the game's array, if the server's may be longer; else -1.
var known_length := -1
## Reader.numbers can read the struct.
var _numbers := false
## Of a flat struct: the Flat and the scale of each member, and room for the members and for the bits of one.
var _flat_forms: PackedInt64Array
var _flat_scales: PackedFloat64Array
var _flat_values := []
var _bits: PackedByteArray


## [param described] is a type of /schema.json. [param struct] is the game's class of the struct that it is, or that it is a list or map of.
func _init(described: Dictionary, struct: GDScript = null) -> void:
	form = FORMS[described["is"]]
	kind = described.get("kind", described["is"])
	choices = described.get("one", [])
	least = described.get("min", -INF)
	most = described.get("max", INF)
	if described.has("lo"):
		lo = rank(Writer.parse_int(described.lo))
		hi = rank(Writer.parse_int(described.hi))
		choices = Array(described.get("ints", [])).map(Writer.parse_int)
	elif form != Is.FLOAT and form != Is.PACKED:
		lo = described.get("min", INT_MIN if form == Is.INT else 0)
		hi = described.get("max", INT_MAX)
		if form == Is.INT:
			choices = choices.map(roundi)
	if described.has("program"):
		pattern_text = described.source
		_pattern = Pattern.new(described.program)
	packed_as = described.get("as", "")
	scale = described.get("scale", 1.0)
	mod = described.get("mod", 0.0)
	if form == Is.MAP:
		key = Type.new(described.get("key", {"is": "string"}))
	if form == Is.MAP or form == Is.LIST:
		element = Type.new(described.of, struct)
	elif form == Is.STRUCT:
		var inner: Array = struct.get_script_constant_map().get("_STRUCTS") if struct else []
		_class = struct if struct else _class
		_known = inner.size()
		_row = described.get("row", false)
		for name: String in described.of:
			members.append(Type.new(described.of[name], inner[names.size()] if names.size() < _known else null))
			names.append(name)
		_numbers = _known == members.size() and _known < 16 and members.all(func(m: Type) -> bool: return m.form in [Is.FLOAT, Is.INT])
		_plan_flat()


## Maps an int to one that compares in the order of this type. It is its own inverse.
func rank(n: int) -> int:
	return n ^ INT_MIN if kind == "uint64" else n


## Returns the index of a member that the game knows and that has this [member kind], or -1.
func find_member(name: String, of_kind: String) -> int:
	var i := names.find(name)
	return i if i >= 0 and i < _known and members[i].kind == of_kind else -1


## Returns a read-only value.
func read(r: Reader) -> Variant:
	if _numbers:
		var struct: OtpdStruct = _class.callv(&"new", r.numbers(_known))
		struct._read_only = true
		return struct
	if form == Is.STRUCT:
		if _row:
			return _read_row(r)
		if r.array() != members.size():
			r.fail("struct of %d members" % members.size())
		var values := []
		for m in members:
			values.append(m.read(r))
		return make(values)
	match form:
		Is.FLOAT:
			return r.real()
		Is.INT:
			return r.integer()
		Is.PACKED:
			return r.integer() / scale
		Is.STRING:
			return r.text()
		Is.BOOL:
			return r.boolean()
		Is.BYTES:
			return r.bytes()
		Is.ID:
			return r.id()
		Is.LIST:
			var list := []
			for i in r.array():
				list.append(element.read(r))
			return make_list(list)
	var map := {}
	for i in r.map():
		var name := r.text()
		map[name] = element.read(r)
	return make_map(map)


## Adds differences to the numbers of a small value, and returns the read-only struct that they make. Positions take this
## way, which needs no MessagePack. The first difference is that of the serial.
func add_flat(numbers: PackedInt64Array, diffs: PackedInt64Array) -> OtpdStruct:
	var k := 0
	for i in _known:
		var flat := _flat_forms[i]
		var n := numbers[k] + diffs[k + 1]
		numbers[k] = n
		k += 1

		if flat == Flat.FLOAT32:
			_bits.encode_u32(0, n)
			_flat_values[i] = _bits.decode_float(0)
		elif flat == Flat.INT:
			_flat_values[i] = n
		elif flat == Flat.PACKED:
			_flat_values[i] = n / _flat_scales[i]
		elif flat == Flat.BOOL:
			_flat_values[i] = (n & 1) == 1
		elif flat == Flat.ROW16:
			_bits.encode_u16(0, n)
			_flat_values[i] = (_bits.decode_s16(0) if members[i].packed_as == "int16" else n & 0xffff) / _flat_scales[i]
		else:
			numbers[k] += diffs[k + 1]
			if flat == Flat.FLOAT64:
				_bits.encode_u32(4, n)
				_bits.encode_u32(0, numbers[k])
				_flat_values[i] = _bits.decode_double(0)
			else:
				_bits.encode_u16(0, n)
				_bits.encode_u16(2, numbers[k])
				_flat_values[i] = (_bits.decode_s32(0) if members[i].packed_as == "int32" else _bits.decode_u32(0)) / _flat_scales[i]
			k += 1

	var struct: OtpdStruct = _class.callv(&"new", _flat_values)
	struct._read_only = true
	return struct


## Prepares [method add_flat] for a struct whose members are all numbers or bools, and all known to the game.
func _plan_flat() -> void:
	if _known == 0 or _known != members.size():
		return

	for m in members:
		if _row and m._width() > 1:
			_flat_forms.append(Flat.ROW16 if m._width() == 2 else Flat.ROW32)
		elif m.form == Is.PACKED and not _row:
			_flat_forms.append(Flat.PACKED)
		elif m.form == Is.FLOAT:
			_flat_forms.append(Flat.FLOAT32 if m.kind == "float32" else Flat.FLOAT64)
		elif m.form == Is.INT or m.form == Is.BOOL:
			_flat_forms.append(Flat.INT if m.form == Is.INT else Flat.BOOL)
		else:
			return
		_flat_scales.append(m.scale)

	_flat_values.resize(_known)
	_bits.resize(8)
	flat_numbers = _known + _flat_forms.count(Flat.ROW32) + _flat_forms.count(Flat.FLOAT64)


## Returns a read-only struct with a value for each member.
func make(values: Array) -> OtpdStruct:
	var struct: OtpdStruct
	if values.size() == _known:
		struct = _class.callv(&"new", values)
	else:
		struct = _class.callv(&"new", values.slice(0, _known))
		struct._rest = values.slice(_known)
	struct._read_only = true
	return struct


## Returns a typed, read-only array.
func make_list(values: Array) -> Array:
	var of_structs := element.form == Is.STRUCT
	var list := Array(values, VARIANTS[element.form], &"RefCounted" if of_structs else &"", element._class if of_structs else null)
	list.make_read_only()
	return list


## Returns a typed, read-only dictionary.
func make_map(values: Dictionary) -> Dictionary:
	var of_structs := element.form == Is.STRUCT
	var base := &"RefCounted" if of_structs else &""
	var map := Dictionary(values, TYPE_STRING, &"", null, VARIANTS[element.form], base, element._class if of_structs else null)
	map.make_read_only()
	return map


## Writes a value. Returns "", or what is wrong with it, as the rest of a sentence that starts with the value's name.
func write(w: Writer, v: Variant) -> String:
	if v is StringName:
		v = String(v)
	elif v is int and VARIANTS[form] == TYPE_FLOAT:
		v = float(v)
	elif v is float and form == Is.INT and v == floorf(v) and absf(v) <= 1 << 53:
		v = int(v)
	elif form == Is.LIST and typeof(v) > TYPE_ARRAY: # a packed array
		v = Array(v)
	if typeof(v) != VARIANTS[form] or (form == Is.STRUCT and not is_instance_of(v, _class)):
		return _must(v, "be a struct with " + ", ".join(names) if form == Is.STRUCT else "be of the type " + type_string(VARIANTS[form]))
	if choices and not choices.has(v):
		return _must(v, "be one of " + str(choices))
	match form:
		Is.BOOL:
			w.boolean(v)
		Is.INT:
			if rank(v) < lo or rank(v) > hi:
				return _must(v, "be from %d to %d" % [rank(lo), rank(hi)])
			w.integer(v, kind == "uint64")
		Is.FLOAT:
			return _write_float(w, v)
		Is.PACKED:
			return _write_packed(w, v, false)
		Is.ID:
			if Writer.id_bytes(v).is_empty():
				return _must(v, "be an id: a UUID, or # and a number")
			w.id(v)
		Is.STRUCT:
			return _write_struct(w, v)
		_:
			return _write_counted(w, v)
	return ""


func _write_float(w: Writer, v: float) -> String:
	var x := PackedFloat64Array([v, least, most])
	if kind == "float32":
		x = PackedFloat64Array(Array(PackedFloat32Array([v, least, most])))
	if (least > -INF or most < INF) and not (x[0] >= x[1] and x[0] <= x[2]):
		return _must(v, "be from %s to %s" % [least, most])
	if is_finite(v) and not is_finite(x[0]):
		return _must(v, "fit into a float32")
	if kind == "float32":
		w.put_u8(0xca)
		w.put_float(v)
	else:
		w.put_u8(0xcb)
		w.put_double(v)
	return ""


## Returns the number of bytes of a packed number in a row.
func _width() -> int:
	return packed_as.to_int() >> 3


func _write_packed(w: Writer, v: float, in_row: bool) -> String:
	var unsigned := packed_as.begins_with("u")
	var end := float(1 << (8 * _width() - int(not unsigned)))
	var low := roundf(least * scale) if least > -INF else 0.0 if unsigned or mod else -end
	var high := roundf(most * scale) if most < INF else (roundf(mod * scale) if mod else end) - 1
	var n := fmod(roundf(fposmod(v, mod) * scale), roundf(mod * scale)) if mod else roundf(v * scale)
	if not (n >= low and n <= high):
		return _must(v, "be from %s to %s" % [low / scale, high / scale])
	if in_row:
		for i in _width():
			w.put_u8((int(n) >> (8 * i)) & 0xff)
	else:
		w.integer(int(n))
	return ""


func _read_row(r: Reader) -> OtpdStruct:
	var row := StreamPeerBuffer.new()
	row.data_array = r.bytes()
	var values := []
	for m in members:
		match m.packed_as:
			"int16":
				values.append(row.get_16() / m.scale)
			"int32":
				values.append(row.get_32() / m.scale)
			"uint16":
				values.append(row.get_u16() / m.scale)
			"uint8":
				values.append(row.get_u8() / m.scale)
			"int8":
				values.append(row.get_8() / m.scale)
			_:
				values.append(row.get_u32() / m.scale)
	return make(values)


func _write_struct(w: Writer, struct: OtpdStruct) -> String:
	var values := struct._all()
	values.resize(members.size())
	var to := Writer.new() if _row else w.array(members.size())
	for i in members.size():
		var problem := members[i]._write_packed(to, values[i], true) if _row else members[i].write(to, values[i])
		if problem:
			return "." + names[i] + problem
	if _row:
		w.bytes(to.take())
	return ""


## Writes a string, bytes, a list or a map.
func _write_counted(w: Writer, v: Variant) -> String:
	var n := Writer.utf8(v).size() if form == Is.STRING else len(v)
	if n < lo or n > hi:
		var limits := "from %d to %d" % [lo, hi] if hi < INT_MAX else "at least %d" % lo
		return _must(v, "have %s %s, not %d" % [limits, "entries" if element else "bytes", n])
	match form:
		Is.STRING:
			if _pattern and not _pattern.matches(v):
				return _must(v, "match " + pattern_text)
			w.text(v)
		Is.BYTES:
			w.bytes(v)
		Is.LIST:
			w.array(n)
			for i in n:
				var problem := element.write(w, v[i])
				if problem:
					return "[%d]%s" % [i, problem]
		Is.MAP:
			w.map(n)
			var map: Dictionary = v
			for name: Variant in sorted_keys(map):
				var problem := key.write(w, name)
				if problem:
					return "'s key" + problem
				problem = element.write(w, map[name])
				if problem:
					return '["%s"]%s' % [name, problem]
	return ""


## Returns the keys of a map in the order of their bytes.
static func sorted_keys(map: Dictionary) -> Array:
	var keys := map.keys().map(func(k: Variant) -> Variant: return str(k) if k is StringName else k)
	keys.sort()
	if "".join(keys).contains(Reader.NUL):
		keys.sort_custom(func(a: Variant, b: Variant) -> bool: return Writer.utf8(str(a)).hex_encode() < Writer.utf8(str(b)).hex_encode())
	return keys


static func _must(v: Variant, rule: String) -> String:
	var shown := JSON.stringify(v) if v is String else str(v)
	return " cannot be %s: it must %s." % [shown if shown.length() <= 40 else shown.left(40) + "...", rule]
