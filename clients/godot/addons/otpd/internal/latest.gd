extends RefCounted
## Own values of latest fields. Only the newest counts, so a game can set one in every frame, and also while the connection is lost.

signal refused(object: OtpdObject, error: OtpdError)

const Clock = preload("clock.gd")
const Encoded = preload("encoded.gd")
const Entry = preload("entry.gd")
const F = preload("frames.gd")
const Line = preload("line.gd")
const Reader = preload("reader.gd")
const View = preload("view.gd")


## The newest value of one field, until it is acknowledged.
class Slot:
	var entry: Entry
	var encoded: Encoded
	var sent := false
	var serial := 0


## How many times a second values are sent, at most. Inputs do not wait for that.
var rate := 30.0

var _line: Line
var _view: View
## By the id of the object, then by the number of the field.
var _slots: Dictionary[String, Dictionary]
## By the id of the object. They go on if it leaves and comes back.
var _counters: Dictionary[String, int]
var _unsent: Array[Slot]
var _due := 0.0


func _init(line: Line, view: View) -> void:
	_line = line
	_view = view
	line.handlers[F.LATEST_DONE] = _on_done
	view.left.connect(_on_left)


func put(e: Entry, x: Encoded) -> void:
	var slots: Dictionary = _slots.get_or_add(e.id, {})
	var slot: Slot = slots.get(x.field.number)
	if slot and slot.entry == e:
		e.values[x.field.name] = x.value
		if slot.sent:
			_unsent.append(slot)
	else:
		slot = Slot.new()
		slot.entry = e
		slots[x.field.number] = slot
		_unsent.append(slot)
		_view.hold(e, x.field, x.value)
	slot.encoded = x
	slot.sent = false
	if x.field.input:
		_due = 0
	poll.call_deferred()


func poll() -> void:
	var now := Clock.local()
	if _unsent and _line.open and now >= _due:
		_due = maxf(_due, now - 0.5 / rate) + 1 / rate
		flush()


## Sends what waits. It comes before each write and call, which must not overtake it.
func flush() -> void:
	for slot in _unsent:
		var e := slot.entry
		var f := slot.encoded.field
		if not e.object:
			continue
		if f.send != "all" and not e.owned and not e.granted.has(f.name): # it was taken from the client meanwhile
			_settle.call_deferred(slot, null, 0)
			continue
		slot.sent = true
		slot.serial = (_counters.get(e.id, 0) + 1) & 0xffff
		_counters[e.id] = slot.serial
		_line.frame(F.SET_LATEST, 4).integer(e.ref).integer(slot.serial).integer(f.number).raw(slot.encoded.bytes)
	_unsent.clear()


## Repeats the values that a dead daemon has not acknowledged.
func fail_over() -> void:
	for slots: Dictionary in _slots.values():
		for slot: Slot in slots.values():
			if slot.sent:
				slot.sent = false
				_unsent.append(slot)


func clear() -> void:
	_slots.clear()
	_counters.clear()
	_unsent.clear()


## Reads a Refused from its alias on.
func on_refused(r: Reader) -> void:
	var e: Entry = _view.aliases.get(r.integer())
	var serial := r.integer()
	var code := r.integer()
	var error := OtpdError.new(r.text(), code)
	for slot: Slot in _sent_of(e):
		if slot.serial == serial:
			var object := e.object
			r.location()
			_settle(slot, _view.read_truth(e, r).get(slot.encoded.field.name), r.integer())
			refused.emit(object, error)


func _on_done(r: Reader) -> void:
	var e: Entry = _view.aliases.get(r.integer())
	var serial := r.integer()
	var now := r.integer()
	for slot: Slot in _sent_of(e):
		if slot.sent and (serial - slot.serial) & 0xffff < 0x8000:
			_settle(slot, slot.encoded.value, now)


func _on_left(object: OtpdObject, _deleted: bool) -> void:
	_slots.erase(object.id)


func _sent_of(e: Entry) -> Array:
	if not e or not _slots.has(e.id):
		return []
	return _slots[e.id].values().filter(func(slot: Slot) -> bool: return slot.sent)


func _settle(slot: Slot, truth: Variant, now: int) -> void:
	var slots: Dictionary = _slots.get(slot.entry.id, {})
	if slots.get(slot.encoded.field.number) == slot:
		slots.erase(slot.encoded.field.number)
		_view.release(slot.entry, slot.encoded.field, truth, now)
