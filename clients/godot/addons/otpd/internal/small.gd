extends RefCounted
## Decodes small values: latest values that come as differences from earlier ones. docs/games/writing-a-client.md has the
## format. Without datagrams, each field needs only its last value as a base.

const Base = preload("base.gd")
const Entry = preload("entry.gd")
const Reader = preload("reader.gd")
const Schema = preload("schema.gd")
const Type = preload("type.gd")

const ALIAS_LIMIT = 1 << 32
const CODE_LIMIT = 1 << 30
const DIFF_LIMIT = 1 << 47
## From this size on, the next record has only the change of a difference.
const RELATIVE_FROM = 1 << 20
const VARINT_BITS = 49
const MAX_VALUE = 255
## Zeros behind the records, more than a record has varints. So the end has to be checked only once for each record.
const PADDING = 32


## Reads the records of a frame, and returns false if they are malformed. [param show] is called as View._show.
##
## This is most of a crowd's time, and a call of a script function costs more than a varint. So the usual record is read here.
static func read(b: PackedByteArray, aliases: Dictionary[int, Entry], show: Callable) -> bool:
	var size := b.size()
	var padding := PackedByteArray()
	padding.resize(PADDING)
	padding.fill(0)
	b.append_array(padding)

	var at := 0
	var alias := 0
	var number := 0
	var kind: Schema.Kind = null
	var f: Schema.Field = null
	var type: Type = null
	var diffs := PackedInt64Array()
	diffs.resize(1 + Base.MAX_NUMBERS)
	_reset(diffs)

	while at < size:
		var step := b[at]
		var code := b[at + 1]
		if (step | code) < 0x80:
			at += 2
		else:
			var head := _read_head(b, at)
			step = head[0]
			code = head[1]
			at = head[2]
			if at > size or code >= CODE_LIMIT or alias + step >= ALIAS_LIMIT:
				return false

		if step == 0: # a new run
			number = code
			alias = 0
			kind = null
			_reset(diffs)
			continue

		alias += step
		var e: Entry = aliases.get(alias)
		if code & 1:
			if not _read_whole(b, at, code >> 1, e, number):
				return false
			at += 2 + (code >> 1)
			_reset(diffs)
		else:
			var i := -1
			while code > 1:
				code >>= 1
				i += 1
				if code & 1:
					var n := b[at]
					var shift := 7
					at += 1
					while n >> shift:
						if shift == VARINT_BITS:
							return false
						n += (b[at] - 1) << shift # less the bit that has announced this byte
						at += 1
						shift += 7
					n = (n >> 1) ^ -(n & 1)
					if absi(diffs[i]) >= RELATIVE_FROM:
						n += diffs[i]
					if absi(n) >= DIFF_LIMIT:
						return false
					diffs[i] = n

		if at > size or not e:
			continue
		var base: Base = e.small_bases.get(number)
		if not base:
			continue
		if e.kind != kind:
			kind = e.kind
			f = kind.by_number.get(number)
			type = f.type if f else null

		var v: Variant = base.next(diffs, type)
		if v == null and base.problem:
			return false
		if f and e.fresh(number, base.serial):
			show.call(e, f, f.zero if v == null else v, true)
	return at == size


## Returns the two varints with which a record starts, and where they end: beyond the records if one is too long.
static func _read_head(b: PackedByteArray, at: int) -> PackedInt64Array:
	var head: PackedInt64Array = [0, 0, b.size()]
	for i in 2:
		var shift := 0
		while shift == 0 or b[at - 1] >= 0x80:
			if shift == VARINT_BITS:
				return head
			head[i] |= (b[at] & 0x7f) << shift
			at += 1
			shift += 7
	head[2] = at
	return head


## Makes a whole value the base of a field, if its object is known. Returns false if it is malformed.
static func _read_whole(b: PackedByteArray, at: int, size: int, e: Entry, number: int) -> bool:
	var value := b.slice(at + 2, at + 2 + size)
	if size > MAX_VALUE or Reader.end_of(value, 0) != size:
		return false

	if e:
		if not e.small_bases.has(number):
			e.small_bases[number] = Base.new()
		e.small_bases[number].replace(b.decode_u16(at), value)
	return true


static func _reset(diffs: PackedInt64Array) -> void:
	diffs.fill(0)
	diffs[0] = 1
