extends StreamPeerBuffer
## Reads MessagePack. A value of another type than expected sets [member problem], and reads as zero.

## Stands for U+0000, which a String cannot hold.
const NUL = "\uffff"
## Results of [method end_of].
const INCOMPLETE = -1
const INVALID = -2

var problem := ""


func _init(b := PackedByteArray()) -> void:
	big_endian = true
	data_array = b


## Returns where the value at [param at] ends.
static func end_of(b: PackedByteArray, at: int) -> int:
	var size := b.size()
	var need := 1
	while need > 0:
		if at >= size:
			return INCOMPLETE
		var c := b[at]
		at += 1
		need -= 1
		if c < 0x80 or c >= 0xe0:
			continue
		if c >= 0xca and c <= 0xd3: # a number
			at += 1 << (c & 3)
		elif c < 0xa0:
			need += (c & 15) if c >= 0x90 else 2 * (c & 15)
		elif c < 0xc0:
			at += c & 31
		elif c == 0xc1 or (c > 0xc6 and c < 0xd9):
			return INVALID
		elif c > 0xc3: # a length follows
			var width := (1 << (c - 0xc4)) if c <= 0xc6 else (1 << (c - 0xd9)) if c <= 0xdb else (2 << (c & 1))
			if at + width > size:
				return INCOMPLETE
			var n := 0
			for i in width:
				n = n << 8 | b[at + i]
			at += width
			if c <= 0xdb:
				at += n
			else:
				need += n if c <= 0xdd else 2 * n
	return at if at <= size else INCOMPLETE


func fail(want: String) -> int:
	if problem.is_empty():
		problem = "no %s before byte %d" % [want, get_position()]
	return 0


## A uint64 from 2^63 on is negative, with the same bits.
func integer() -> int:
	var c := get_u8()
	if c < 0x80:
		return c
	if c == 0xcd:
		return get_u16()
	if c == 0xcc:
		return get_u8()
	if c == 0xcf or c == 0xd3:
		return get_64()
	match c:
		0xce:
			return get_u32()
		0xd0:
			return get_8()
		0xd1:
			return get_16()
		0xd2:
			return get_32()
	return c - 256 if c >= 0xe0 else fail("int")


func real() -> float:
	var c := get_u8()
	if c == 0xca:
		return get_float()
	return get_double() if c == 0xcb else float(fail("float"))


## Reads an array of [param n] ints and floats. Positions are most of what a client reads, and each call of a script function counts.
func numbers(n: int) -> Array:
	var values := []
	if get_u8() != 0x90 + n:
		fail("struct of %d numbers" % n)
	for i in n:
		var c := get_u8()
		if c == 0xca:
			values.append(get_float())
		elif c == 0xcf:
			values.append(get_64())
		elif c < 0x80:
			values.append(c)
		elif c == 0xcb:
			values.append(get_double())
		else:
			seek(get_position() - 1)
			values.append(integer())
	return values


func boolean() -> bool:
	var c := get_u8()
	if c != 0xc2 and c != 0xc3:
		fail("bool")
	return c == 0xc3


func text() -> String:
	var c := get_u8()
	var b := take((c & 31) if c >> 5 == 5 else _length(c - 0xd9, "string"))
	if not b.has(0) and not b.has(0xef):
		return b.get_string_from_utf8()
	# Godot would stop at U+0000, and drop a leading U+FEFF.
	var safe := PackedByteArray([0x20])
	for byte in b:
		if byte == 0:
			safe.append_array(NUL.to_utf8_buffer())
		else:
			safe.append(byte)
	return safe.get_string_from_utf8().substr(1)


func bytes() -> PackedByteArray:
	var c := get_u8()
	return take(0 if c == 0xc0 else _length(c - 0xc4, "bytes"))


## Returns how many elements follow.
func array() -> int:
	var c := get_u8()
	return (c & 15) if c >> 4 == 9 else _length(c - 0xdb if c >= 0xdc else -1, "array")


## Returns how many pairs follow. Nil has none.
func map() -> int:
	var c := get_u8()
	if c == 0xc0:
		return 0
	return (c & 15) if c >> 4 == 8 else _length(c - 0xdd if c >= 0xde else -1, "map")


## Skips the next value if it is nil.
func nil() -> bool:
	var at := get_position()
	if get_u8() == 0xc0:
		return true
	seek(at)
	return false


func at_bytes() -> bool:
	var at := get_position()
	var c := get_u8()
	seek(at)
	return c >= 0xc4 and c <= 0xc6


## Returns a UUID, "#4670" for a well-known id, or "" for none.
func id() -> String:
	var b := bytes()
	if b.size() != 16:
		return ""
	if b.decode_u64(0) == 0:
		b.reverse()
		var n := b.decode_u64(0)
		return "#" + String.num_uint64(n) if n else ""
	return b.hex_encode().insert(20, "-").insert(16, "-").insert(12, "-").insert(8, "-")


## Returns [parent, zone].
func location() -> Array:
	if nil():
		return ["", 0]
	array()
	return [id(), integer()]


func skip() -> void:
	var end := end_of(data_array, get_position())
	seek(end if end >= 0 else get_size() + fail("value"))


func take(n: int) -> PackedByteArray:
	return get_data(n)[1] if n > 0 else PackedByteArray()


## Reads a length of 1, 2 or 4 bytes, for a [param width] of 0, 1 or 2. No length is more than the bytes that are left.
func _length(width: int, want: String) -> int:
	if width < 0 or width > 2:
		return fail(want)
	var n := get_u8() if width == 0 else get_u16() if width == 1 else get_u32()
	return n if n <= get_available_bytes() else fail(want)
