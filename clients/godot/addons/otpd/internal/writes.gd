extends RefCounted
## Sets, events and moves: what the client changes of objects.

signal refused(object: OtpdObject, error: OtpdError)

const Encoded = preload("encoded.gd")
const Entry = preload("entry.gd")
const F = preload("frames.gd")
const Grids = preload("grids.gd")
const Latest = preload("latest.gd")
const Line = preload("line.gd")
const Reader = preload("reader.gd")
const Requests = preload("requests.gd")
const View = preload("view.gd")
const Writer = preload("writer.gd")

var _line: Line
var _requests: Requests
var _view: View
var _grids: Grids
var _latest: Latest


func _init(line: Line, requests: Requests, view: View, grids: Grids, latest: Latest) -> void:
	_line = line
	_requests = requests
	_view = view
	_grids = grids
	_latest = latest
	line.handlers[F.DONE] = _on_done
	line.handlers[F.REFUSED] = _on_refused


## Sends values, events included. [param to] is [parent, zone], or empty if the object only follows its position.
func put(request: Requests.Request, e: Entry, values: Dictionary, to: Array) -> void:
	var list: Array[Encoded] = []
	for name: StringName in values:
		list.append(Encoded.of_field(e, name, values[name], false))
		if list[-1].error:
			_requests.finish(request, list[-1].error)
			return
	list.sort_custom(func(a: Encoded, b: Encoded) -> bool: return a.field.number < b.field.number)
	if to.is_empty():
		to = _step(e, list)
	var error := _check(e, list, to)
	if error:
		_requests.finish(request, error)
	elif to.is_empty() and list.all(func(x: Encoded) -> bool: return x.field.latest):
		for x in list:
			_latest.put(e, x)
		_requests.finish(request)
	else:
		_send(request, e, list, to)


## Returns where an object goes whose position is among the values, or nothing if it stays in its zone.
func _step(e: Entry, list: Array[Encoded]) -> Array:
	for x in list:
		if x.field.position:
			var names := x.field.type.names
			var members := (x.value as OtpdStruct)._all()
			var i := names.find("X")
			var j := names.find("Y")
			var zone := _grids.next_zone(e.parent, e.zone, members[i], members[j])
			var was: OtpdStruct = e.values.get(x.field.name)
			if zone == Grids.OUTSIDE and was and _grids.returns(e.parent, e.zone, was._all()[i], was._all()[j], members[i], members[j]):
				return []
			if zone != e.zone:
				return [e.parent, zone]
	return []


func _check(e: Entry, list: Array[Encoded], to: Array) -> OtpdError:
	var size := 21 if to else -3 # the location takes up to 24 bytes, and the number of each further field 3
	for x in list:
		size += 3 + x.bytes.size()
	if to.is_empty():
		return Encoded.too_large("This set of " + e.kind.name, size)
	if not e.object:
		return Encoded.gone(e)
	if not e.owned:
		return OtpdError.new("This client may not move a %s that it does not own." % e.kind.name, OtpdError.DENIED)
	if to == [e.parent, Grids.OUTSIDE] and _grids.by_parent.has(e.parent):
		var g := _grids.by_parent[e.parent]
		var limits := [e.kind.name, g.cols * g.cell / 2, g.rows * g.cell / 2]
		return OtpdError.new("The position of %s must be on the grid: within ±%s, ±%s." % limits, OtpdError.PLACE)
	if Writer.id_bytes(to[0]) == Writer.id_bytes(e.id):
		return OtpdError.new("An object cannot be its own parent.", OtpdError.CONSTRAINT)
	var error := Encoded.check_place(to[0], [to[1]])
	return error if error else Encoded.too_large("This move of " + e.kind.name, size)


func _send(request: Requests.Request, e: Entry, list: Array[Encoded], to: Array) -> void:
	_latest.flush()
	request.settle = _settle.bind(e, list, to)
	var w := _line.frame(F.MOVE if to else F.SET, 4 if to else 3).integer(_requests.number(request)).integer(e.ref)
	if to:
		w.array(2).id(to[0]).integer(to[1])
		_view.hold(e, null, to)
	w.map(list.size())
	for x in list:
		w.integer(x.field.number).raw(x.bytes)
		if x.field.kind.is_empty():
			_view.hold(e, x.field, x.value)


## An answer has the object's counter of latest values, and a refusal also the current values.
func _settle(request: Requests.Request, r: Reader, e: Entry, list: Array[Encoded], to: Array) -> void:
	var object := e.object
	var truth := {}
	if not request.error:
		truth[Entry.LOCATION] = to
		for x in list:
			# The game may have changed a value that it reviews. That one has arrived before the answer.
			if not (x.field.reviewed and e.pending.has(x.field.name) and e.pending[x.field.name].heard):
				truth[x.field.name] = x.value
	elif r:
		var at := r.location()
		truth = _view.read_truth(e, r)
		if at[0]:
			truth[Entry.LOCATION] = at
	var serial := r.integer() if r else 0
	for x in list:
		_view.release(e, x.field, truth.get(x.field.name), serial)
	if to:
		_view.release(e, null, truth.get(Entry.LOCATION), serial)
	if request.error and r and object:
		refused.emit(object, request.error)


func _on_done(r: Reader) -> void:
	var context := r.integer()
	r.skip() # the version
	_requests.confirm(context, r)


func _on_refused(r: Reader) -> void:
	var context := r.integer()
	if context == 0:
		_latest.on_refused(r)
		return
	r.integer()
	r.integer()
	_requests.answer(context, r)
