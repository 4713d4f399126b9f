extends StreamPeerBuffer
## Writes MessagePack. The methods return the writer, so that they can be chained.

const Reader = preload("reader.gd")
const Writer = preload("writer.gd")

const LAST_ID = "18446744073709551615"


func _init() -> void:
	big_endian = true


static func utf8(s: String) -> PackedByteArray:
	if not s.contains(Reader.NUL):
		return s.to_utf8_buffer()
	var b := PackedByteArray()
	for part in s.split(Reader.NUL):
		b.append_array(part.to_utf8_buffer())
		b.append(0)
	return b.slice(0, -1)


## Parses a decimal int64 or uint64. String.to_int refuses the latter.
static func parse_int(digits: String) -> int:
	var n := 0
	for digit in digits.trim_prefix("-").to_ascii_buffer():
		n = n * 10 + digit - 0x30
	return -n if digits.begins_with("-") else n


## Returns the 16 bytes of an id, or none if the text is not an id.
static func id_bytes(s: String) -> PackedByteArray:
	if s.is_empty() or s.begins_with("#"):
		var digits := s.substr(1) if s else "0"
		var b := PackedByteArray()
		if digits and digits.lstrip("0123456789").is_empty() and digits.length() <= 20 and digits.lpad(20, "0") <= LAST_ID:
			b.resize(16)
			b.encode_s64(0, parse_int(digits))
			b.reverse()
		return b
	var hex := s.replace("-", "")
	return hex.hex_decode() if hex.length() == 32 and hex.lstrip("0123456789abcdefABCDEF").is_empty() else PackedByteArray()


## Returns all that was written, and starts again.
func take() -> PackedByteArray:
	var b := data_array
	clear()
	return b


func raw(b: PackedByteArray) -> Writer:
	put_data(b)
	return self


## With [param unsigned], a negative number stands for the uint64 with its bits.
func integer(n: int, unsigned := false) -> Writer:
	if n >= 1 << 32 or (n < 0 and unsigned):
		put_u8(0xcf)
		put_64(n)
	elif n >= 0x80:
		_length(0xcc, n)
	elif n >= -0x20:
		put_8(n)
	elif n >= -0x80:
		put_u8(0xd0)
		put_8(n)
	elif n >= -0x8000:
		put_u8(0xd1)
		put_16(n)
	elif n >= -0x80000000:
		put_u8(0xd2)
		put_32(n)
	else:
		put_u8(0xd3)
		put_64(n)
	return self


func boolean(yes: bool) -> Writer:
	put_u8(0xc3 if yes else 0xc2)
	return self


func nil() -> Writer:
	put_u8(0xc0)
	return self


func text(s: String) -> Writer:
	var b := utf8(s)
	if b.size() < 32:
		put_u8(0xa0 | b.size())
	else:
		_length(0xd9, b.size())
	return raw(b)


func bytes(b: PackedByteArray) -> Writer:
	_length(0xc4, b.size())
	return raw(b)


func id(s: String) -> Writer:
	return bytes(id_bytes(s))


func array(n: int) -> Writer:
	return _count(0x90, 0xdc, n)


func map(n: int) -> Writer:
	return _count(0x80, 0xde, n)


## [param first] is the code for a number of one byte. Those for two and four follow it.
func _length(first: int, n: int) -> void:
	if n < 0x100:
		put_u8(first)
		put_u8(n)
	elif n < 0x10000:
		put_u8(first + 1)
		put_u16(n)
	else:
		put_u8(first + 2)
		put_u32(n)


func _count(short: int, long: int, n: int) -> Writer:
	if n < 16:
		put_u8(short | n)
	elif n < 0x10000:
		put_u8(long)
		put_u16(n)
	else:
		put_u8(long + 1)
		put_u32(n)
	return self
