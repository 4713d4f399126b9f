extends RefCounted
## Whether the game's schema fits the server's, both in the form of /schema.json. These are the rules of evolve.Compare and evolve.Grow.

const Type = preload("type.gd")
const Writer = preload("writer.gd")


## Returns the first difference that makes the schemas incompatible, or "".
static func difference(server: Dictionary, own: Dictionary) -> String:
	const DIFFER = "%s %s on the server and %s in this client"
	var classes := index(own.classes, "name")
	for a: Dictionary in server.classes:
		if not classes.has(a.name):
			continue
		var b: Dictionary = classes[a.name]
		if a.get("parents") != b.get("parents"):
			return DIFFER % ["class %s has the parents" % a.name, a.get("parents", []), b.get("parents", [])]
		var fields := index(b.fields, "n")
		for x: Dictionary in a.fields:
			var y: Dictionary = fields.get(x.n, {})
			if x.has("line") and y and not _fit(x, y): # only the class that declares a field has its line
				return DIFFER % ["class %s has" % a.name, x.line, y.get("line", y.name)]
	for id: String in server.uberdogs:
		if id not in own.uberdogs:
			continue
		if server.uberdogs[id] != own.uberdogs[id]:
			return DIFFER % ["uberdog %s is of the class" % id, server.uberdogs[id], own.uberdogs[id]]
		if (id in server.anonymous) != (id in own.anonymous):
			return "uberdog %s is anonymous in only one of the schemas" % id
	return ""


## Returns a list of dictionaries by one of their members.
static func index(list: Array, member: String) -> Dictionary:
	var all := {}
	for x: Dictionary in list:
		all[x[member]] = x
	return all


## Whether a field of the server has longer types than the game's.
static func is_longer(served: Dictionary, own: Dictionary) -> bool:
	if served.has("line") and served.line == own.get("line"):
		return false
	return ["type", "reply"].any(func(k: String) -> bool: return served.has(k) and own.has(k) and _longer(served[k], own[k]))


static func _longer(served: Dictionary, own: Dictionary) -> bool:
	if served["is"] != own["is"] or not served.has("of"):
		return false
	if served["is"] != "struct":
		return (served.get("kind") == "array" and served.get("max", 0) > own.get("max", 0)) or _longer(served.of, own.of)
	var members: Dictionary = served.of
	return members.keys().any(func(name: String) -> bool: return name not in own.of or _longer(members[name], own.of[name]))


## Whether two fields differ in nothing but limits, and what the server's longer types add.
static func _fit(served: Dictionary, own: Dictionary) -> bool:
	if served.line == own.get("line"):
		return true
	for k: String in ["name", "kind", "parts", "send", "latest", "position", "input"]:
		if served.get(k) != own.get(k):
			return false
	# An index matters only to the database.
	if str(served.get("keywords", "")).replace(" index", "") != str(own.get("keywords", "")).replace(" index", ""):
		return false
	if served.get("zero") != own.get("zero") and not is_longer(served, own):
		return false
	for k: String in ["type", "reply"]:
		if served.has(k):
			var a := Type.new(served[k])
			var b := Type.new(own[k])
			if not _alike(a, b, true) and not _alike(a, b, false):
				return false
	return true


## Whether two types have the same bytes, and the one with the wider limits allows every value of the other.
static func _alike(served: Type, own: Type, served_is_wider: bool) -> bool:
	if [served.form, served.kind, served.packed_as, served.scale, served.mod] != [own.form, own.kind, own.packed_as, own.scale, own.mod]:
		return false
	if served.names.slice(0, own.names.size()) != own.names:
		return false
	for i in own.members.size():
		if not _alike(served.members[i], own.members[i], served_is_wider):
			return false
	if own.element and not _alike(served.element, own.element, served_is_wider):
		return false
	if own.key and not _alike(served.key, own.key, served_is_wider):
		return false
	if own.kind == "array":
		return served.hi >= own.hi
	return _includes(served, own) if served_is_wider else _includes(own, served)


static func _includes(a: Type, b: Type) -> bool:
	if b.choices:
		return b.choices.all(func(v: Variant) -> bool: return a.write(Writer.new(), v).is_empty())
	if a.choices or (a.pattern_text and a.pattern_text != b.pattern_text):
		return false
	if a.form == Type.Is.FLOAT or a.form == Type.Is.PACKED:
		return a.least <= b.least and b.most <= a.most
	return a.lo <= b.lo and b.hi <= a.hi
