extends RefCounted
## A value that is ready to be sent, or the reason why it cannot be. The server would end the session for each of these reasons.

const Encoded = preload("encoded.gd")
const Entry = preload("entry.gd")
const Longer = preload("longer.gd")
const Reader = preload("reader.gd")
const Schema = preload("schema.gd")
const Type = preload("type.gd")
const Writer = preload("writer.gd")

## The most bytes of values in one frame: the server reads frames of 64 KiB, of which the header takes up to 20.
const FRAME_ROOM = 65516

var error: OtpdError
var field: Schema.Field
var bytes: PackedByteArray
## As the server will read it.
var value: Variant


## Checks that the client may set, send or call a field, and encodes the value.
static func of_field(e: Entry, name: StringName, v: Variant, is_call: bool) -> Encoded:
	var f: Schema.Field = e.kind.by_name.get(name)
	var x := Encoded.new()
	if not e.object:
		x.error = gone(e)
	elif not f or is_call != (f.kind == "call"):
		x.error = OtpdError.new("%s has no %s %s." % [e.kind.name, "call" if is_call else "field", name], OtpdError.NO_FIELD)
	elif not f.served:
		x.error = OtpdError.new("The server's schema has no %s." % f.title, OtpdError.NO_FIELD)
	elif f.send != "all" and not (f.send and e.owned) and not e.granted.has(name):
		x.error = OtpdError.new("This client may not set or send %s." % f.title, OtpdError.DENIED)
	else:
		x = of_type(f, f.type, v, e.values.get(name))
	return x


## [param old] has the parts that the game does not know, if the server's type is longer.
static func of_type(f: Schema.Field, t: Type, v: Variant, old: Variant = null) -> Encoded:
	var x := Encoded.new()
	var w := Writer.new()
	if v == null and t.form == Type.Is.STRUCT and t._known == 0:
		v = t.make([])
	var refused: Array[int] = []
	var problem := t.write(w, Longer.filled(t, v, old, refused) if f.longer and v != null else v)
	if refused and not problem:
		problem = ": entry %d is changed, and has members which this program does not know: update it." % refused[0]
	x.field = f
	x.bytes = w.take()
	x.error = OtpdError.new(f.title + problem, OtpdError.CONSTRAINT) if problem else too_large(f.title, x.bytes.size())
	if not x.error:
		x.value = t.read(Reader.new(x.bytes))
	return x


static func too_large(what: String, size: int) -> OtpdError:
	if size <= FRAME_ROOM:
		return null
	return OtpdError.new("%s cannot be sent: it takes %d bytes, and the limit is %d." % [what, size, FRAME_ROOM], OtpdError.CONSTRAINT)


static func gone(e: Entry) -> OtpdError:
	return OtpdError.new("The %s %s has left. An object that enters again is a new one." % [e.kind.name, e.id], OtpdError.NO_OBJECT)


## Checks the parent and the zones of a location or an interest.
static func check_place(parent: String, zones: Array) -> OtpdError:
	var id := Writer.id_bytes(parent)
	if id.count(0) == id.size():
		return OtpdError.new('The parent cannot be "%s": it must be the id of an object.' % parent, OtpdError.CONSTRAINT)
	for zone: int in zones:
		if zone < 0 or zone >= 1 << 32:
			return OtpdError.new("A zone cannot be %d: it must be from 0 to 4294967295." % zone, OtpdError.CONSTRAINT)
	return too_large("The interest", 18 + 5 * zones.size())
