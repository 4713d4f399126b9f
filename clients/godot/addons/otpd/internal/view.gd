extends RefCounted
## The objects that the session sees or owns, kept up to date by the server's frames.

## An object needs its link to the session.
signal created(object: OtpdObject)
signal entered(object: OtpdObject)
## Emitted before the game hears of the leave.
signal leaving(e: Entry)
signal left(object: OtpdObject, deleted: bool)
## The client owns an object that it may not have owned before.
signal gained(object: OtpdObject)
## The server has told an object's interval, or [member knows_intervals] has changed.
signal interval_changed(e: Entry)

const Clock = preload("clock.gd")
const Entries = preload("entries.gd")
const Entry = preload("entry.gd")
const F = preload("frames.gd")
const Line = preload("line.gd")
const Reader = preload("reader.gd")
const Schema = preload("schema.gd")
const Small = preload("small.gd")
const Values = preload("values.gd")

## Aliases from here on name UberDOGs.
const UBERDOGS = 1 << 31
## The reason of a Leave for an object that is gone.
const DELETED = 3

var objects: Dictionary[String, Entry]
var uberdogs: Dictionary[String, Entry]
var aliases: Dictionary[int, Entry]
## The server tells the intervals of all objects.
var knows_intervals := false

var _line: Line
var _schema: Schema


func _init(line: Line, schema: Schema) -> void:
	_line = line
	_schema = schema
	line.handlers.merge({
		F.ENTER: _on_enter.bind(false),
		F.ENTER_OWNER: _on_enter.bind(true),
		F.DECLARE: _on_declare,
		F.LEAVE: _on_leave.bind(&"seen"),
		F.LEAVE_OWNER: _on_leave.bind(&"owned"),
		F.UNDECLARE: _on_leave.bind(&"declared"),
		F.LOCATION: _on_location,
		F.UPDATE: _on_update,
		F.UPDATES: _on_updates,
		F.VALUES: _on_values,
		F.LATEST: _on_latest,
		F.DATAGRAM_LATEST: _on_latest.bind(true),
		F.LATEST_BATCH: _on_latest_batch,
		F.ALIASES: _on_aliases,
		F.SMALL: _on_small,
		F.INTERVALS: _on_intervals,
		F.INPUTS_WAIT: _on_inputs_wait,
	})
	line.carried.connect(_drop_small_bases)
	line.welcomed.connect(_know_intervals.bind(false))


## UberDOGs never enter or leave.
func add_uberdogs() -> void:
	for id: String in _schema.own.uberdogs:
		var e := _create(id, _schema.kinds[_schema.own.uberdogs[id]])
		e.ref = -id.substr(1).to_int()
		uberdogs[id] = e
		aliases[UBERDOGS - e.ref] = e


## All objects leave.
func clear() -> void:
	for e: Entry in objects.values():
		_leave(e, false)


## Gives the objects the aliases of the daemon that has adopted the session, and drops those that it does not name.
func fail_over(r: Reader) -> void:
	const NONE = [0, false, false, false]
	var kept: Dictionary[String, Array] = {}
	for i in r.array():
		r.array()
		var id := r.id()
		kept[id] = [r.integer(), r.boolean(), r.boolean(), r.boolean()]
	var all := objects.values()
	for e: Entry in all:
		aliases.erase(e.ref)
	for e: Entry in all:
		e.ref = kept.get(e.id, NONE)[0]
		if e.ref:
			aliases[e.ref] = e
	for e: Entry in all:
		var flags: Array = kept.get(e.id, NONE)
		_keep(e, flags[1], flags[2], flags[3], false)


## Reads the map of fields in a refusal, and returns their values by name.
func read_truth(e: Entry, r: Reader) -> Dictionary:
	var truth := {}
	for i in r.map():
		var f: Schema.Field = e.kind.by_number.get(r.integer())
		if f and f.kind.is_empty():
			truth[f.name] = f.zero if r.nil() else f.type.read(r)
		else:
			r.skip()
	return truth


## Shows an own value that is on its way. What others set meanwhile is kept for [method release]. Without a field it is the location.
func hold(e: Entry, f: Schema.Field, v: Variant) -> void:
	var key := f.name if f else Entry.LOCATION
	if not e.pending.has(key):
		e.pending[key] = Entry.Pending.new()
		e.pending[key].truth = e.values[key] if f else [e.parent, e.zone]
	e.pending[key].count += 1
	if f:
		e.values[key] = v
	else:
		e.parent = v[0]
		e.zone = v[1]


## Ends one [method hold]. [param v] is the server's value, or null if it has not told. [param serial] is its counter of latest values.
func release(e: Entry, f: Schema.Field, v: Variant, serial: int) -> void:
	var key := f.name if f else Entry.LOCATION
	var p: Entry.Pending = e.pending.get(key)
	if not p:
		return
	if v != null and (not f or not f.latest or serial == 0 or e.fresh(f.number, serial)):
		p.truth = v
	p.heard = false
	p.count -= 1
	if p.count > 0:
		return
	e.pending.erase(key)
	if f:
		_show(e, f, p.truth, false)
	else:
		_move(e, p.truth)


func _create(id: String, kind: Schema.Kind) -> Entry:
	var e := Entry.new()
	e.id = id
	e.kind = kind
	e.values = kind.zeros.duplicate()
	e.object = kind.generated.new()
	e.object._entry = e
	e.object._values = e.values
	created.emit(e.object)
	return e


## Returns the object with that id, which has this alias from now on.
func _name(id: String, kind: Schema.Kind, alias: int) -> Entry:
	var e: Entry = objects[id] if objects.has(id) else _create(id, kind)
	if aliases.get(e.ref) == e:
		aliases.erase(e.ref)
	e.ref = alias
	aliases[alias] = e
	objects[id] = e
	return e


## An object comes into view or becomes the client's own, or is described once more.
func _on_enter(r: Reader, as_owner: bool) -> void:
	var alias := r.integer()
	var id := r.id()
	var kind: Schema.Kind = _schema.numbered.get(r.integer())
	if not kind:
		return
	var at := r.location()
	var serial := r.integer()
	var owned := as_owner or r.boolean()
	r.array()
	var incarnation := r.integer()
	r.integer()
	r.integer()
	if objects.has(id) and objects[id].entered and objects[id].incarnation != incarnation:
		_leave(objects[id], true)
		if not _line.open: # a handler has closed the client
			return
	var e := _name(id, kind, alias)
	e.incarnation = incarnation
	e.restart_serials(serial)
	e.seen = e.seen or not as_owner
	e.owned = e.owned or owned
	if not as_owner:
		_set_interval(e, 0)
	_move(e, at)
	_replace(e, r, as_owner)
	if e.object and not e.entered:
		e.entered = true
		entered.emit(e.object)
	if e.object and owned:
		gained.emit(e.object)


func _on_declare(r: Reader) -> void:
	var alias := r.integer()
	var id := r.id()
	var kind: Schema.Kind = _schema.numbered.get(r.integer())
	if kind:
		_name(id, kind, alias).declared = true


## [param reason] is the member of Entry that no longer holds.
func _on_leave(r: Reader, reason: StringName) -> void:
	var e: Entry = aliases.get(r.integer())
	if not e or e.ref < 0:
		return
	_keep(e, reason != &"seen", reason != &"owned", reason != &"declared", reason != &"declared" and r.integer() == DELETED)


## Takes away the reasons to keep an object that are false here. It leaves with the last one.
func _keep(e: Entry, seen: bool, owned: bool, declared: bool, deleted: bool) -> void:
	var disowned := e.owned and not owned
	e.seen = e.seen and seen
	e.owned = e.owned and owned
	e.declared = e.declared and declared
	if not (e.seen or e.owned or e.declared):
		_leave(e, deleted)
	elif disowned:
		# Nobody has set the values that only the owner sees, so no signal is emitted.
		for f: Schema.Field in e.kind.by_name.values():
			if f.for_owner:
				e.pending.erase(f.name)
				e.values[f.name] = f.zero


func _leave(e: Entry, deleted: bool) -> void:
	var object := e.object
	if not object: # a handler has closed the client while all objects were leaving
		return
	e.object = null
	aliases.erase(e.ref)
	objects.erase(e.id)
	if e.entered:
		e.entered = false
		leaving.emit(e)
		object.left.emit(deleted)
		left.emit(object, deleted)


func _on_location(r: Reader) -> void:
	var e: Entry = aliases.get(r.integer())
	if e:
		_move(e, r.location())


func _on_update(r: Reader) -> void:
	var e: Entry = aliases.get(r.integer())
	if e:
		_read_field(e, r.integer(), r, true)


func _on_updates(r: Reader) -> void:
	var e: Entry = aliases.get(r.integer())
	if e:
		for i in r.map():
			_read_field(e, r.integer(), r, true)


func _on_values(r: Reader) -> void:
	var e: Entry = aliases.get(r.integer())
	if e:
		e.restart_serials(r.integer())
		_replace(e, r, false)


func _on_latest(r: Reader, datagram := false) -> void:
	var e: Entry = aliases.get(r.integer())
	if not e:
		return
	if datagram:
		e.gets_datagrams = true
	var serial := r.integer()
	var f: Schema.Field = e.kind.by_number.get(r.integer())
	if f and e.fresh(f.number, serial):
		_show(e, f, f.zero if r.nil() else f.type.read(r), true)


## The bin has triples: the steps from the alias and the serial before, and a value.
func _on_latest_batch(r: Reader) -> void:
	var number := r.integer()
	var batch := Reader.new(r.bytes())
	var alias := 0
	var serial := 0
	var kind: Schema.Kind = null
	var f: Schema.Field = null
	while batch.get_available_bytes() > 0 and batch.problem.is_empty():
		alias = (alias + batch.integer()) & 0xffffffff
		serial = (serial + batch.integer()) & 0xffff
		var e: Entry = aliases.get(alias)
		if e and e.kind != kind:
			kind = e.kind
			f = kind.by_number.get(number)
		if e and f and e.fresh(number, serial):
			_show(e, f, f.zero if batch.nil() else f.type.read(batch), true)
		else:
			batch.skip()
	if batch.problem:
		r.fail("valid batch")


func _on_small(r: Reader) -> void:
	r.integer() # only datagrams need the frame's number
	if not Small.read(r.bytes(), aliases, _show):
		r.fail("valid small values")


func _on_intervals(r: Reader) -> void:
	_know_intervals(r.boolean())

	var interval := r.integer()
	for i in r.array():
		var e: Entry = aliases.get(r.integer())
		if e:
			_set_interval(e, interval)


func _know_intervals(complete: bool) -> void:
	if complete != knows_intervals:
		knows_intervals = complete
		for e: Entry in objects.values():
			interval_changed.emit(e)


func _set_interval(e: Entry, interval: float) -> void:
	if interval != e.interval:
		e.interval = interval
		interval_changed.emit(e)


func _on_inputs_wait(r: Reader) -> void:
	var e: Entry = aliases.get(r.integer())
	if e:
		e.input_wait = r.integer() / 1000.0
		e.input_wait_at = Clock.local()


func _drop_small_bases() -> void:
	for e: Entry in objects.values():
		e.small_bases.clear()


## The session has moved to another agent.
func _on_aliases(r: Reader) -> void:
	_drop_small_bases()
	var old := aliases.duplicate()
	for e: Entry in objects.values():
		aliases.erase(e.ref)
	for i in r.array() >> 1:
		var e: Entry = old.get(r.integer())
		var alias := r.integer()
		if e:
			e.ref = alias
			aliases[alias] = e
	_line.frame(F.ALIASES_TAKEN, 0)


## Takes in the present values. A field that is left out has no value, if the frame would have had it.
func _replace(e: Entry, r: Reader, as_owner: bool) -> void:
	var unset: Dictionary = e.kind.by_number.duplicate() if e.entered else {}
	for overtaken in e.serials:
		unset.erase(overtaken)
	for i in r.map():
		var number := r.integer()
		unset.erase(number)
		_read_field(e, number, r, false)
	for f: Schema.Field in unset.values():
		if e.object and not r.problem and (f.shown_to_owner if as_owner else f.shown):
			_show(e, f, f.zero, false)


## [param live]: somebody has just set it. [param whole]: it is not a part of a molecular field.
func _read_field(e: Entry, number: int, r: Reader, live: bool, whole := true) -> void:
	var f: Schema.Field = e.kind.by_number.get(number)
	if not f:
		r.skip()
		return
	if f.parts:
		r.array()
		for part in f.parts:
			_read_field(e, part, r, live, false)
		return
	var v: Variant
	if f.has_entries and r.at_bytes():
		v = Entries.patched(f.type, e.bases.get(number, f.zero), r)
	else:
		v = f.zero if r.nil() else f.type.read(r)
	if f.has_entries and whole:
		e.bases[number] = v
	if r.problem or not e.object or (live and f.latest): # a Latest repeats it
		return
	if f.latest and e.serials.has(number): # a datagram has brought a newer value
		return
	if f.kind.is_empty():
		_show(e, f, v, live)
	elif f.type.form == f.type.Is.STRUCT and f.type._known == 0:
		e.object.emit_signal(f.notify)
	else:
		e.object.emit_signal(f.notify, v)


func _move(e: Entry, at: Array) -> void:
	if e.pending.has(Entry.LOCATION):
		e.pending[Entry.LOCATION].truth = at
	elif e.parent != at[0] or e.zone != at[1]:
		e.parent = at[0]
		e.zone = at[1]
		if e.entered:
			e.object.moved.emit()


## Takes in the server's value. [param always]: the signal is emitted even if it is the same.
func _show(e: Entry, f: Schema.Field, v: Variant, always: bool) -> void:
	var name := f.name
	if e.pending.has(name):
		e.pending[name].truth = v
		e.pending[name].heard = true
		return
	var values := e.values
	var old: Variant = values[name]
	values[name] = v
	if f.has_entries and e.entered and e.object.has_connections(f.notify_entry):
		for change in Entries.changes(f.type, old, v):
			if e.entered:
				e.object.emit_signal(f.notify_entry, change[0], change[1], change[2])
	if e.entered and (always or not Values.same(old, v)):
		e.object.emit_signal(f.notify, v, old)
