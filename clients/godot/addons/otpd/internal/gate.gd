extends RefCounted
## Keeps the game's requests from overtaking the login of a new session. The server would refuse them, or end the session.
##
## Only requests about interests and UberDOGs ever wait: other objects have left with the old session.

const Clock = preload("clock.gd")
const Requests = preload("requests.gd")

## How long an event or a call may wait, in seconds.
const PATIENCE = 10.0

var closed := true
## The session has left the anonymous state.
var established := false
## The login that runs in this session.
var current: Requests.Login

var _held: Dictionary[Requests.Request, Callable]
var _requests: Requests


func _init(requests: Requests) -> void:
	_requests = requests


## Whether a request may be sent now. [param anonymous]: it is to an UberDOG that needs no login.
func admits(request: Requests.Request, anonymous := false) -> bool:
	if current and anonymous and not established:
		request.login = current # a login that has waited for something else, such as an HTTPRequest, goes on with this
	if closed and not request.login and login_is_elsewhere():
		open() # the request may be the login's, which would wait for itself
	return not closed or (current != null and request.login == current)


## Whether the login has established the session, and now awaits something other than otpd. Its next request cannot be told from the game's.
func login_is_elsewhere() -> bool:
	return current != null and established and not _requests.inside and not _requests.awaited_by(current)


## Calls [param send] with the request when the login is done.
func hold(request: Requests.Request, send: Callable, limited: bool) -> void:
	if limited:
		request.deadline = Clock.local() + PATIENCE
		request.late = OtpdError.new("The request was not sent, because the player is not logged in again yet.", OtpdError.TIMEOUT)
	_held[request] = send
	request.finished.connect(_forget.bind(weakref(request)))


## Sends what has waited, in order.
func open() -> void:
	closed = false
	while not closed and not _held.is_empty():
		for request in _held:
			var send := _held[request]
			_held.erase(request)
			request.deadline = INF
			send.call(request)
			break


## The session has ended. Requests wait from now on.
func close(why: OtpdError) -> void:
	if current:
		current.lost = why
	current = null
	established = false
	closed = true


func _forget(request: WeakRef) -> void:
	_held.erase(request.get_ref())
