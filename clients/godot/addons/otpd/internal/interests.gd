extends RefCounted
## Interests: the zones that the client asks to see. They outlive a session: the next one opens them again.
##
## A wish is what an interest asks for: {"parent": id, "zones": [...]}, or {"follow": id, "outer": levels}.

const Encoded = preload("encoded.gd")
const Entry = preload("entry.gd")
const F = preload("frames.gd")
const Gate = preload("gate.gd")
const Line = preload("line.gd")
const Reader = preload("reader.gd")
const Requests = preload("requests.gd")
const View = preload("view.gd")

## The greatest handle of a client's interest.
const HANDLES = 32767
## How often, and after how many seconds, an interest is asked for again while the world is being restored.
const RETRIES = 120
const RETRY_AFTER = 0.5


class Slot:
	var interest: OtpdInterest
	## What the server has agreed to.
	var wish: Dictionary
	## The last session that was asked for it.
	var session := -1
	## If a login has opened it: which run, and with which wish.
	var login: Requests.Login
	var origin: Dictionary


## How many sessions have ended.
var session := 0

var _line: Line
var _requests: Requests
var _view: View
var _gate: Gate
var _slots: Dictionary[int, Slot]
var _handle := 0


func _init(line: Line, requests: Requests, view: View, gate: Gate) -> void:
	_line = line
	_requests = requests
	_view = view
	_gate = gate
	line.handlers[F.INTEREST_DONE] = _on_done


func add(wish: Dictionary) -> OtpdInterest:
	var slot := _slot_for(wish)
	var interest := slot.interest
	var error := await ask(interest, wish).wait()
	interest.error = error
	if error and slot.wish.is_empty() and _has(interest):
		_slots.erase(interest._handle)
	return interest


func ask(interest: OtpdInterest, wish: Dictionary) -> OtpdRequest:
	var request := _requests.begin()
	var error: OtpdError = Encoded.check_place(wish.parent, wish.zones) if wish.has("parent") else null
	if request.done or error:
		return _requests.finish(request, error)
	if _gate.admits(request):
		_send(request, interest, wish)
	else:
		_gate.hold(request, _send.bind(interest, wish), false)
	return request


func remove(interest: OtpdInterest) -> OtpdRequest:
	var request := _requests.begin()
	var asked := _has(interest) and _slots[interest._handle].session == session
	if _has(interest):
		_slots.erase(interest._handle)
	if request.done or not asked:
		return _requests.finish(request)
	request.again = _write_removal.bind(interest._handle)
	request.again.call(_requests.number(request))
	return request


func _write_removal(context: int, handle: int) -> void:
	_line.frame(F.REMOVE_INTEREST, 2).integer(context).integer(handle)


## Opens again what the session before had open.
func reopen() -> void:
	for slot: Slot in _slots.values():
		if slot.wish and slot.session != session:
			_again(slot)


func clear() -> void:
	_slots.clear()


## Each run of the login opens the same interests. It gets those of the run before, or else they would pile up.
func _slot_for(wish: Dictionary) -> Slot:
	var login := _requests.inside
	if not login and (not _gate.closed or _gate.login_is_elsewhere()):
		login = _gate.current
	if login:
		for earlier: Slot in _slots.values():
			if earlier.origin == wish and earlier.login != login:
				earlier.login = login
				return earlier
	var slot := Slot.new()
	slot.interest = OtpdInterest.new()
	slot.interest._interests = self
	slot.login = login
	slot.origin = wish if login else {}
	if _slots.size() < HANDLES:
		_handle = _handle % HANDLES + 1
		while _slots.has(_handle):
			_handle = _handle % HANDLES + 1
		slot.interest._handle = _handle
		_slots[_handle] = slot
	return slot


func _has(interest: OtpdInterest) -> bool:
	return _slots.has(interest._handle) and _slots[interest._handle].interest == interest


func _send(request: Requests.Request, interest: OtpdInterest, wish: Dictionary, mark := 0) -> void:
	var e: Entry = _view.objects.get(wish.get("follow", "")) # it has the same id in the next session, if the client owns it there
	if not _has(interest):
		_requests.finish(request, OtpdError.new("The interest is closed.", OtpdError.CLOSED))
		return
	if wish.has("follow") and not (e and e.owned):
		_requests.finish(request, OtpdError.new("This client may not follow an object that it does not own.", OtpdError.DENIED))
		return
	var slot := _slots[interest._handle]
	slot.session = session
	request.settle = _settle.bind(slot, wish)
	request.again = _write.bind(interest._handle, wish, e)
	request.again.call(_requests.number(request, mark))


## [param e] is the object to follow, or null.
func _write(context: int, handle: int, wish: Dictionary, e: Entry) -> void:
	var w := _line.frame(F.FOLLOW if e else F.ADD_INTEREST, 4).integer(context).integer(handle)
	if e:
		w.integer(e.ref).integer(wish.outer)
	else:
		w.id(wish.parent).array(len(wish.zones))
		for zone: int in wish.zones:
			w.integer(zone)


func _settle(request: Requests.Request, _r: Reader, slot: Slot, wish: Dictionary) -> void:
	if not request.error:
		slot.wish = wish


func _on_done(r: Reader) -> void:
	var context := r.integer()
	r.integer()
	_requests.answer(context, r)


## Asks for an interest of an earlier session, and drops it if the server does not agree.
func _again(slot: Slot) -> void:
	var asked_in := session
	var wish := slot.wish
	var error: OtpdError
	for attempt in RETRIES:
		var request := _requests.begin()
		if not request.done:
			_send(request, slot.interest, wish, Requests.REOPENING)
		error = await request.wait()
		if error and error._not_ready():
			await _requests.sleep(RETRY_AFTER).wait()
		if not error or asked_in != session or not is_same(slot.wish, wish) or not _has(slot.interest):
			return
		if not error._not_ready():
			break
	_slots.erase(slot.interest._handle)
	slot.interest.error = error
	slot.interest.dropped.emit(error)
