extends RefCounted
## Calls: those that the client makes, and those that it answers as an owner. Times are seconds.

const Clock = preload("clock.gd")
const Encoded = preload("encoded.gd")
const Entry = preload("entry.gd")
const F = preload("frames.gd")
const Latest = preload("latest.gd")
const Line = preload("line.gd")
const Reader = preload("reader.gd")
const Requests = preload("requests.gd")
const Schema = preload("schema.gd")
const View = preload("view.gd")

## How long a call may take, unless its tag or its caller says otherwise.
const TIMEOUT = 10.0
const LONGEST = 3600.0

## How many sessions have ended. The numbers of the server's calls begin again in each.
var session := 0:
	set(value):
		session = value
		_answering.clear()

var _line: Line
var _requests: Requests
var _view: View
var _latest: Latest
## The handlers that have not returned yet, by the number of the server's call.
var _answering: Dictionary[int, Callable]


func _init(line: Line, requests: Requests, view: View, latest: Latest) -> void:
	_line = line
	_requests = requests
	_view = view
	_latest = latest
	line.handlers[F.REPLY] = _on_reply
	line.handlers[F.CALLED] = _on_called


func send(request: Requests.Request, e: Entry, name: StringName, argument: Variant, timeout: float) -> void:
	var x := Encoded.of_field(e, name, argument, true)
	if x.error:
		_requests.finish(request, x.error)
		return
	var most := x.field.timeout
	if not timeout > 0:
		timeout = most if most else TIMEOUT
	timeout = minf(timeout, most if most else LONGEST)
	request.deadline = Clock.local() + timeout
	request.late = OtpdError.new("No answer came, so the outcome is unknown.", OtpdError.UNKNOWN)
	request.settle = _settle.bind(x.field)
	_latest.flush()
	var w := _line.frame(F.CALL, 5).integer(_requests.number(request)).integer(e.ref)
	w.integer(x.field.number).integer(ceili(timeout * 1000)).raw(x.bytes)


## Refuses the calls whose handler will never return, because its object was freed while it waited.
func poll() -> void:
	for number: int in _answering.keys():
		if not _answering[number].is_valid():
			_answering.erase(number)
			_refuse(number, "The client's handler was freed before it answered.")


func _on_reply(r: Reader) -> void:
	_requests.answer(r.integer(), r)


func _settle(request: Requests.Request, r: Reader, f: Schema.Field) -> void:
	if not request.error:
		request.value = f.reply.read(r)


func _on_called(r: Reader) -> void:
	var number := r.integer()
	var e: Entry = _view.aliases.get(r.integer())
	var f: Schema.Field = e.kind.by_number.get(r.integer()) if e else null
	var handler: Callable = e.object.get(f.notify) if f and f.notify else Callable()
	var result: Variant = OtpdError.new("The client has no handler for %s." % (f.title if f else "this call"))
	if handler.is_valid():
		var asked_in := session
		_answering[number] = handler
		r.integer()
		var argument: Variant = f.type.read(r)
		if f.type.form == f.type.Is.STRUCT and f.type._known == 0:
			result = await handler.call()
		else:
			result = await handler.call(argument)
		if asked_in != session:
			return
		_answering.erase(number)
	if result is not OtpdError:
		var x := Encoded.of_type(f, f.reply, result)
		if not x.error:
			_line.frame(F.ANSWER, 4).integer(number).integer(0).text("").raw(x.bytes)
			return
		push_error("otpd: The answer to " + x.error.message)
		result = x.error
	_refuse(number, (result as OtpdError).message)


func _refuse(number: int, why: String) -> void:
	_line.frame(F.ANSWER, 4).integer(number).integer(OtpdError.HANDLER).text(why.left(1000)).nil()
