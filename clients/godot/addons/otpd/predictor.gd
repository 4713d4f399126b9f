class_name OtpdPredictor
extends RefCounted
## Sends the inputs of an own object and applies them at once. When the server's value arrives, it applies the later inputs to that again.
##
## The object's own property always has the server's value. Make one predictor for an object, and in each frame:
## [codeblock]
## for i in predictor.due():
##     predictor.input(Game.Stick.new(x, y))
## var body: Game.Body = predictor.shown
## [/codeblock]

## A value of the server has changed the prediction. The member [code]input[/code] and times are not compared: only the server sets them.
signal corrected(from: OtpdStruct, to: OtpdStruct)

const _Clock = preload("internal/clock.gd")
const _Encoded = preload("internal/encoded.gd")
const _Schema = preload("internal/schema.gd")
const _Shape = preload("internal/shape.gd")
const _Values = preload("internal/values.gd")

## All times are seconds. This is the most that [method due] makes up for.
const _LONGEST_FRAME = 0.25
## Over how long the client leaves out the steps that the server says are queued there.
const _QUEUE_TIME = 1.25
## How much longer than a round trip inputs may stay unconfirmed. Beyond that they wait in a server that is too old to
## say so, and the client slows down until they are gone.
const _SLACK = 0.2
const _CATCH_UP_PACE = 0.9
## After how long unconfirmed inputs are sent again without a new one. The last set may have been refused.
const _RESEND_AFTER = 1.0
## It keeps inputs well within the time by which the server lets them be late.
const _LEAST_SEND_RATE = 5.0
const _NUMBERS = 0xffffffff
const _STEP_FREED = "The object of the predictor's step function was freed. Use a static function."

## Takes two values and a weight from 0 to 1, and returns a new value between them. Without it [member shown] is
## [member value], unless the field is a position and the client has an [OtpdTimeline].
var between: Callable
## How many seconds [member shown] takes to follow a correction. A teleport takes none.
var ease_time := 0.1
## How many packets with inputs are sent per second. With half of the field's rate, two inputs share a packet, which saves the server CPU
## time. [method due] sends a packet that does not fill up. No input waits for more than 0.2 seconds. With 0 each is sent at once.
var send_rate := 0.0
## The predicted value: the server's, after all inputs that the server has not used yet.
var value: OtpdStruct:
	get:
		_reconcile()
		return _ends[1]
## The value to draw. It moves evenly between steps, and follows corrections within [member ease_time].
var shown: OtpdStruct:
	get:
		var now := _reconcile()
		var ends := _blend(now)
		var weight := _credit + _steps_until(now)
		var mix := _mixer()
		if weight >= 1 or not mix.is_valid() or _shape.teleported(_ends[0], _ends[1]):
			return ends[1]
		return mix.call(ends[0], ends[1], weight)

var _object: OtpdObject
var _step: Callable
var _stick: _Schema.Field
var _body: _Schema.Field
var _shape: _Shape
## The server's value as of the last _reconcile.
var _truth: OtpdStruct
## The predicted value before the last input, if that is unconfirmed, and after it.
var _ends: Array[OtpdStruct]
## The number of the last input, and the inputs up to it that _truth does not include.
var _last: int
var _unused := []
## How many of them wait for the rest of their packet. _sent_at is then the time of the first.
var _unsent := 0
## Steps that are due as of _at. The fraction is how far shown is into the last one.
var _credit := 1.0
var _at := _Clock.local()
var _sent_at := 0.0
## _ends as they would be without the corrections that are being eased, and when the last of these came.
var _wrong: Array[OtpdStruct]
var _corrected_at := -INF
var _warned := false


## [param step] takes a copy of the predicted value and one input, and returns the value after it, as the server computes it. It runs several
## times for each input, so it must have no other effect.
func _init(object: OtpdObject, step: Callable) -> void:
	_object = object
	_step = step
	for f: _Schema.Field in object._entry.kind.by_name.values():
		_stick = f if f.input else _stick
		_body = f if f.predicted else _body
	assert(_body != null, "otpd: %s has no predicted field." % object.type)
	_truth = object._values[_body.name]
	_last = _number_of(_truth)
	_ends = [_truth, _truth]
	_shape = _Shape.new(_body.type, true)
	if _body.position:
		object._entry.predictor = weakref(self)


## Returns how many inputs the rate allows now. Call it in each frame. A game need not use them: while nothing is pressed and nothing moves,
## it can send none. It is 0 while the inputs of a second are unconfirmed, and when the object has left or is not owned.
## If the server says that inputs are queued there, fewer are due until the queue is gone.
func due() -> int:
	var now := _reconcile()
	_credit = 1.0 if _credit >= 1 else _credit + _steps_until(now)
	_at = now
	if not _object.here or not _object.owned:
		return 0
	var patience: float = _packet_size() / float(_stick.input) if _unsent > 0 else _RESEND_AFTER
	if _unused and now - _sent_at >= patience:
		_send(_unused, _last, now)
	return mini(floori(_credit + 1e-6), _room())


## Sends an input and applies it. It returns an error, and changes nothing, if the input is outside of its limits, if the object has left or
## is not owned, or if the inputs of a whole second are unconfirmed.
## [br]If the client has an [OtpdTimeline], a member [code]seen[/code] that is 0 gets the time that the player sees.
func input(next: Variant) -> OtpdError:
	var now := _reconcile()
	if not _has_step():
		return OtpdError.new(_STEP_FREED)
	if _room() <= 0:
		return OtpdError.new("Too many inputs are unconfirmed. Send no more than due() allows.", OtpdError.OVERLOAD)
	var x := _Encoded.of_type(_stick, _stick.type.members[1].element, next)
	if x.error:
		return x.error

	x.value = _with_seen(x.value)
	var error := _add(x.value, now)
	if error:
		return error
	_ends = [_ends[1], _apply(_ends[1], x.value)]
	if _eased(now) < 1:
		_wrong = [_wrong[1], _apply(_wrong[1], x.value)]
	_credit = maxf(0, _credit - 1)
	return null


## Shows the projectile of the last input at once, among the objects of the client's [OtpdTimeline]. [param type] is its
## class, such as [code]Game.Arrow[/code]. [param flight] takes an age in seconds, and returns the position below the
## parent of the predicted object. The projectile becomes the server's object whose field Origin names that input, or
## disappears if the server makes none. For a fan of projectiles, call it once for each.
## [br]If the class has a field Rewind, the server is taken to test its hits that far in the past, and the projectile
## follows [param flight] to its end. Otherwise it slows down until it is drawn as late as everything else.
func launch(type: GDScript, flight: Callable) -> void:
	var number := _last
	var used := func() -> bool: return (_number_of(_object._values[_body.name]) - number) & _NUMBERS < 1 << 31
	var error := OtpdTimeline._of_session(_object._session)._launch(type, _object, number, flight, used)
	if error:
		push_error("otpd: " + error.message)


func _with_seen(next: Variant) -> Variant:
	var timeline := _object._session.timeline
	var type := _stick.type.members[1].element
	var seen := type.find_member("Seen", "time")
	if not timeline or seen < 0:
		return next

	var members := (next as OtpdStruct)._all()
	if members[seen] == 0:
		members[seen] = int(timeline._seen * 1e6)
	return type.make(members)


## Returns the game's [member between], or else the timeline's. The result is invalid if there is neither.
func _mixer() -> Callable:
	if not between.is_valid() and _body.position and _object._session.timeline:
		return _shape.between
	return between


func _room() -> int:
	return ceili(_stick.input) - _unused.size()


## How many new inputs a packet has. For another's object, the set has an error to return.
func _packet_size() -> int:
	if send_rate > 0 and _object.here and _object.owned:
		return maxi(1, floori(minf(ceilf(_stick.input / send_rate), _stick.input / _LEAST_SEND_RATE)))
	return 1


func _number_of(body: OtpdStruct) -> int:
	return body._all()[_body.type.names.find("Input")]


## The number of steps between the last due and now.
func _steps_until(now: float) -> float:
	return minf(now - _at, _LONGEST_FRAME) * _stick.input * _pace(now)


## The share of the rate at which steps are due. It is below 1 while inputs are queued in the server.
func _pace(now: float) -> float:
	var e := _object._entry
	if e.input_wait > 0 and now - e.input_wait_at < _QUEUE_TIME:
		return 1 - minf(1, e.input_wait / _QUEUE_TIME)

	var round_trip := _object._session.line.clock.round_trip
	var waiting := round_trip >= 0 and _unused.size() - _packet_size() > (round_trip + _SLACK) * _stick.input
	return _CATCH_UP_PACE if waiting else 1.0


## Adds an input, and sends its packet if that is full.
func _add(next: Variant, now: float) -> OtpdError:
	var number := (_last + 1) & _NUMBERS
	if _unsent + 1 >= _packet_size():
		return _send(_unused + [next], number, now)

	if _unsent == 0:
		_sent_at = now
	_unsent += 1
	_unused = _unused + [next]
	_last = number
	return null


func _send(unused: Array, last: int, now: float) -> OtpdError:
	var window := _stick.type.make([(last - unused.size() + 1) & _NUMBERS, _stick.type.members[1].make_list(unused)])
	var error := _object.set_fields({_stick.name: window}).error
	if not error:
		_unused = unused
		_last = last
		_sent_at = now
		_unsent = 0
	return error


## Makes one step, rounded as the server rounds it. A result that the field cannot hold is dropped, as it is there.
func _apply(before: OtpdStruct, next: Variant) -> OtpdStruct:
	if not _has_step():
		return before

	var x := _Encoded.of_type(_body, _body.type, _step.call(before.duplicate(), next), before)
	if x.error and not _warned:
		_warned = true
		push_warning("otpd: A predicted step was dropped: " + x.error.message)
	return before if x.error else x.value


## Whether the step function can be called. Its loss is reported once.
func _has_step() -> bool:
	if not _step.is_valid() and not _step.is_null():
		_step = Callable()
		push_error("otpd: " + _STEP_FREED)
	return _step.is_valid()


## How much of the last correction is shown, from 0 to 1.
func _eased(now: float) -> float:
	return minf(1, (now - _corrected_at) / ease_time) if _mixer().is_valid() and ease_time > 0 else 1.0


## The two ends of the last step as they are shown.
func _blend(now: float) -> Array[OtpdStruct]:
	var weight := _eased(now)
	if weight >= 1:
		return _ends
	var mix := _mixer()
	return [mix.call(_wrong[0], _ends[0], weight), mix.call(_wrong[1], _ends[1], weight)]


## Takes in the server's newest value, and returns the time.
func _reconcile() -> float:
	var now := _Clock.local()
	var truth: OtpdStruct = _object._values[_body.name]
	if not _object.here:
		return now
	if not _object.owned and not _unused.is_empty(): # the server refuses a former owner's inputs
		_unused = []
		_last = _number_of(truth)
	elif truth == _truth:
		return now
	_truth = truth
	var ahead := (_last - _number_of(truth)) & _NUMBERS
	if ahead >= 1 << 31: # the inputs of an earlier session or owner
		_last = _number_of(truth)
		ahead = 0
	_unused = _unused.slice(maxi(0, _unused.size() - ahead))
	_unsent = mini(_unsent, _unused.size())
	var ends: Array[OtpdStruct] = [truth, truth]
	for next: Variant in _unused:
		ends = [ends[1], _apply(ends[1], next)]
	var from := _ends[1]
	if _agree(from._all(), ends[1]._all()):
		_ends = [_ends[0], ends[1]]
		return now
	_wrong = _blend(now)
	_corrected_at = -INF if _shape.teleported(from, ends[1]) else now
	_ends = ends
	corrected.emit(from, ends[1])
	return now


func _agree(a: Array, b: Array) -> bool:
	for i in mini(a.size(), b.size()):
		if _body.type.names[i] != "Input" and _body.type.members[i].kind != "time" and not _Values.same(a[i], b[i]):
			return false
	return true
