extends RefCounted
## The game's classes, with the numbers, types and limits that the server has for them.

const Compare = preload("compare.gd")
const Longer = preload("longer.gd")
const Reader = preload("reader.gd")
const Type = preload("type.gd")


class Field:
	var number: int
	## Its property or method in the generated class.
	var name: StringName
	## Such as "Avatar.Pos", for errors.
	var title: String
	## "", "event", "call" or "molecular".
	var kind: String
	## The signal for its values or events, or the property with the handler of a call.
	var notify: StringName
	var notify_entry: StringName
	var type: Type
	var reply: Type
	var parts: PackedInt32Array
	var zero: Variant
	## Who may set or send it: "all", "owner" or "".
	var send: String
	var latest: bool
	var position: bool
	var predicted: bool
	## Inputs per second, if it has the owner's inputs.
	var input: float
	## Of a call, in seconds; 0: it has none.
	var timeout: float
	## The game may accept another value than the client has set.
	var reviewed: bool
	## The value is lost with the ownership.
	var for_owner: bool
	## An Enter or a Values has its value if it has one, and an EnterOwner does.
	var shown: bool
	var shown_to_owner: bool
	## The server has this field.
	var served: bool
	## The server's type is longer than the game's.
	var longer: bool
	## It is a map or a list, which may come as a patch.
	var has_entries: bool


class Kind:
	var name: String
	## The class itself, and then those that it inherits from.
	var lineage: PackedStringArray
	var generated: GDScript
	var entered: StringName
	var by_number: Dictionary[int, Field]
	var by_name: Dictionary[StringName, Field]
	var zeros: Dictionary[StringName, Variant]
	## The field with that keyword, or null.
	var position: Field


## Both in the form of /schema.json.
var own: Dictionary
var server: Dictionary
var kinds: Dictionary[String, Kind]
## By the server's numbers. Classes that the game does not know are missing.
var numbered: Dictionary[int, Kind]

var _bindings: Dictionary


## The arguments are the constants SCHEMA and BINDINGS of a generated script.
func _init(text: String, bindings: Dictionary) -> void:
	own = JSON.parse_string(text)
	_bindings = bindings
	adopt(own)


## Takes in the server's schema. Returns the first incompatible difference, and changes nothing then.
func adopt(described: Dictionary) -> String:
	if is_same(described, server):
		return ""
	var why := "" if is_same(described, own) else Compare.difference(described, own)
	if why:
		return why
	server = described
	var served := Compare.index(server.classes, "name")
	for c: Dictionary in own.classes:
		_update(kinds.get_or_add(c.name, Kind.new()), c, Compare.index(served[c.name].fields, "n") if c.name in served else {})
	numbered.clear()
	for i in len(server.classes):
		if kinds.has(server.classes[i].name):
			numbered[i] = kinds[server.classes[i].name]
	return ""


## Objects and writes in flight keep their kinds and fields, so these are updated in place.
func _update(kind: Kind, c: Dictionary, served: Dictionary) -> void:
	var binding: Dictionary = _bindings[c.name]
	kind.name = c.name
	kind.lineage = c["is"]
	kind.lineage.reverse()
	kind.generated = binding.script
	kind.entered = binding.entered
	for mine: Dictionary in c.fields:
		var f: Field = kind.by_number.get_or_add(int(mine.n), Field.new())
		f.title = "%s.%s" % [c.name, mine.name]
		f.served = served.has(mine.n)
		f.longer = f.served and not is_same(server, own) and Compare.is_longer(served[mine.n], mine)
		var fields: Dictionary = binding.fields
		_describe(f, served.get(mine.n, mine), fields.get(mine.name, {}))
		if f.longer and mine.has("type"):
			Longer.note_lengths(f.type, mine.type)
		if f.name:
			kind.by_name[f.name] = f
		if f.kind.is_empty():
			kind.zeros[f.name] = f.zero
		if f.position and f.zero is OtpdStruct:
			kind.position = f


func _describe(f: Field, described: Dictionary, binding: Dictionary) -> void:
	f.number = described.n
	f.name = binding.get("name", &"")
	f.notify = binding.get("notify", &"")
	f.notify_entry = binding.get("entry", &"")
	f.kind = described.get("kind", "")
	f.parts = described.get("parts", [])
	f.send = described.get("send", "")
	f.latest = described.get("latest", false)
	f.position = described.get("position", false)
	f.predicted = described.get("predicted", false)
	f.input = described.get("input", 0.0)
	f.timeout = described.get("timeout", 0.0) / 1000
	var keywords := str(described.get("keywords", "")).split(" ")
	f.reviewed = keywords.has("review")
	f.shown = f.kind.is_empty() and (keywords.has("broadcast") or keywords.has("clrecv"))
	f.shown_to_owner = f.shown or (f.kind.is_empty() and keywords.has("ownrecv"))
	f.for_owner = described.get("hidden") == "others" and not keywords.has("party")
	if described.has("type"):
		f.type = Type.new(described.type, binding.get("struct"))
	if described.has("reply"):
		f.reply = Type.new(described.reply, binding.get("reply"))
	if f.kind.is_empty():
		f.zero = f.type.read(Reader.new(str(described.get("zero", "")).hex_decode()))
		f.has_entries = f.type.element != null
