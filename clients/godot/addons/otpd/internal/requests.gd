extends RefCounted
## Everything that the game may be waiting for. Times are seconds.
##
## A coroutine resumes within the signal that it awaits. So each request remembers the login that made it, and that login is
## [member inside] again while the request finishes. This tells the login's requests from those of the rest of the game: see gate.gd.

const Clock = preload("clock.gd")
const Reader = preload("reader.gd")

## The bit of a context which says that an interest is reopened. If it is no longer allowed, the server only refuses it.
const REOPENING = 1 << 31


## One run of the game's login function.
class Login extends OtpdRequest:
	var function: Callable
	## Why its session has ended.
	var lost: OtpdError

	func end(why: OtpdError) -> void:
		error = why
		done = true
		finished.emit()


class Request extends OtpdRequest:
	var login: Login
	## Its number, once it is sent.
	var context := 0
	## Sends the frame of a request whose effect ends with the session. It gets the context.
	var again: Callable
	var is_call := false
	## It finishes then, with the error [member late].
	var deadline := INF
	var late: OtpdError
	## Gets the request, and the rest of the answer or null, before the game hears of it.
	var settle: Callable
	var value: Variant


## The login on whose behalf code is running.
var inside: Login
## Why no request can be made, or null.
var over := OtpdError.new("The client is not connected. Call connect_to_server first.", OtpdError.CLOSED)
## The number of the last request that was sent.
var last := 0
## A daemon has died, and the session went on at another one.
var failed_over := false

var _open: Dictionary[Request, bool]
var _sent: Dictionary[int, Request]
## What was asked of a daemon that has died.
var _lost: Array[Request]


## Returns a new request. It has failed already if the client is closed, or if the session of its login has ended.
func begin() -> Request:
	var request := Request.new()
	request.login = inside
	_open[request] = true
	if over or (inside and inside.lost):
		finish(request, over if over else inside.lost)
	return request


func sleep(seconds: float) -> Request:
	var request := begin()
	request.deadline = Clock.local() + seconds
	return request


## Returns the context for a request that is being sent.
func number(request: Request, mark := 0) -> int:
	last = last % (REOPENING - 1) + 1
	request.context = mark + last
	_sent[request.context] = request
	return request.context


## Whether all requests are answered.
func idle() -> bool:
	return _sent.is_empty()


## Whether a request of a login is not finished.
func awaited_by(login: Login) -> bool:
	for request in _open:
		if request.login == login:
			return true
	return false


## Reads the code and the text of an answer, and finishes its request.
func answer(context: int, r: Reader) -> void:
	var code := r.integer()
	var text := r.text()
	finish(_sent.get(context), OtpdError.new(text, code) if code else null, r)


func confirm(context: int, r: Reader) -> void:
	finish(_sent.get(context), null, r)


## Returns the request, so that a function can refuse one in a single line.
func finish(request: Request, error: OtpdError = null, r: Reader = null) -> Request:
	if not _open.erase(request):
		return request
	_sent.erase(request.context)
	request.error = error
	var outer := inside
	inside = null
	if request.settle:
		request.settle.call(request, r)
		request.settle = Callable()
	request.again = Callable()
	request.done = true
	inside = request.login
	request.finished.emit()
	inside = outer
	return request


## [param patience] is added to the deadlines of what was sent: while the network is down, the server's own timeout cannot arrive.
func poll(now: float, patience: float) -> void:
	for request: Request in _open.keys():
		if now > request.deadline + (patience if request.context else 0.0):
			finish(request, request.late)


func cancel_calls() -> void:
	for request: Request in _open.keys():
		if request.is_call:
			finish(request, OtpdError.new("The call was cancelled.", OtpdError.UNKNOWN if request.context else OtpdError.CLOSED))


## The daemon has died. [param rename] gives the objects their new aliases, with which the requests are repeated that can be.
func fail_over(rename: Callable) -> void:
	failed_over = true
	_lost.assign(_sent.values())
	rename.call()
	for request in _lost:
		if request.again and not request.done:
			request.again.call(request.context)


## The other requests fail when the view is current again, so that the game can see what has become of them.
func on_caught_up(_r: Reader) -> void:
	var lost := _lost
	_lost = []
	for request in lost:
		if not request.again:
			finish(request, OtpdError.new("The session's daemon has failed, so the outcome is unknown.", OtpdError.UNKNOWN))


## Fails what was sent in a session that has ended, and all the rest if the client is closed.
func lose(why: OtpdError) -> void:
	var unknown := OtpdError.new("The session ended before the answer came, so the outcome is unknown: " + why.message, OtpdError.UNKNOWN, why.reason)
	for request: Request in _open.keys():
		if request.context:
			finish(request, why if request.again else unknown)
		elif over:
			finish(request, why)
