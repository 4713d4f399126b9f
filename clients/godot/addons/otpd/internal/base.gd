extends "reader.gd"
## The last small value of a field, to whose numbers the next differences are added. Types read it like any other value.

const Type = preload("type.gd")

enum Form { INT, FLOAT_BITS, WORD, BYTE, BOOL }
## A whole value is read as it is. Its numbers are looked for only when a difference follows.
enum Stage { UNREAD, READ, NUMBERED }

## Only so many numbers of a value have differences.
const MAX_NUMBERS = 28

var serial := 0

var _stage := Stage.UNREAD
## Those that have fewer than 64 bits may have a carry above these.
var _numbers: PackedInt64Array
var _offsets: PackedInt64Array
var _forms: PackedInt64Array


func replace(new_serial: int, value: PackedByteArray) -> void:
	serial = new_serial
	data_array = value
	_stage = Stage.UNREAD


## Returns the value of [method replace] at first. After that, it adds the differences to the serial and the numbers.
## The result is null for nil, without a type, and after a problem.
func next(diffs: PackedInt64Array, type: Type) -> Variant:
	if _stage != Stage.NUMBERED:
		if _stage == Stage.UNREAD:
			_stage = Stage.READ
			return _read(type)
		_find_numbers()

	serial = (serial + diffs[0]) & 0xffff
	if type and type.flat_numbers == _numbers.size():
		return type.add_flat(_numbers, diffs)

	for i in _numbers.size():
		var n := _numbers[i] + diffs[i + 1]
		var form := _forms[i]
		_numbers[i] = n
		seek(_offsets[i])
		if form == Form.INT:
			put_64(n)
		elif form == Form.FLOAT_BITS:
			put_u32(n)
		elif form == Form.WORD:
			put_u8(n)
			put_u8(n >> 8)
		else:
			put_u8(n if form == Form.BYTE else 0xc2 | (n & 1))
	return _read(type)


func _read(type: Type) -> Variant:
	seek(0)
	if not type or nil():
		return null
	var value: Variant = type.read(self)
	return null if problem else value


## Notes where the numbers are. All ints get eight bytes, so that they can change in place.
func _find_numbers() -> void:
	_stage = Stage.NUMBERED
	_numbers.clear()
	_offsets.clear()
	_forms.clear()

	var value := data_array
	var wide := StreamPeerBuffer.new()
	wide.big_endian = true
	seek(0)

	while get_available_bytes() > 0:
		var at := get_position()
		var c := value[at]
		var is_int := c < 0x80 or c >= 0xe0 or (c >= 0xcc and c <= 0xd3)
		if is_int and (c != 0xcf or value[at + 1] < 0x80): # from 2^63 on it is no number
			var n := integer()
			wide.put_u8(0xcf) # a reader takes its bits as signed
			_note(Form.INT, wide.get_position(), n)
			wide.put_64(n)
		else:
			_read_token(c, wide.get_position() - at)
			wide.put_data(value.slice(at, get_position()))
	data_array = wide.data_array


## Reads a token that keeps its size. [param shift] is by how much the ints before it have grown.
func _read_token(c: int, shift: int) -> void:
	if c == 0xca or c == 0xcb:
		get_u8()
		for i in 1 if c == 0xca else 2:
			_note(Form.FLOAT_BITS, get_position() + shift, get_u32())
	elif c >> 4 == 9 or c == 0xdc or c == 0xdd:
		array()
	elif c >> 4 == 8 or c == 0xde or c == 0xdf:
		map()
	elif c == 0xc2 or c == 0xc3:
		_note(Form.BOOL, get_position() + shift, get_u8())
	elif c >= 0xc4 and c <= 0xc6:
		var bin := bytes()
		var start := get_position() + shift - bin.size()
		for i in range(0, bin.size() - 1, 2):
			_note(Form.WORD, start + i, bin.decode_u16(i))
		if bin.size() & 1:
			_note(Form.BYTE, start + bin.size() - 1, bin[-1])
	else:
		skip()


func _note(form: Form, offset: int, n: int) -> void:
	if _numbers.size() < MAX_NUMBERS:
		_forms.append(form)
		_offsets.append(offset)
		_numbers.append(n)
