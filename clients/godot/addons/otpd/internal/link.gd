extends RefCounted
## One connection to a server, through the native library or the engine's WebSocket. Times are seconds.
##
## Only the library can check a pin, so with one it also has the WebSocket. Otherwise it only tries QUIC, and the
## engine's WebSocket is the fallback, which reaches every server that the game reaches without the library.

enum State { CONNECTING, OPEN, CLOSED }

const Native = preload("native.gd")
const Socket = preload("socket.gd")

## How long QUIC runs before the WebSocket starts beside it, by the carrier of the connection before. After an outage,
## a busy server should not have to greet each player twice.
const HEAD_START: Dictionary[String, float] = {"": 1.0, "quic": 4.0, "websocket": 0.0}
## Close codes of a WebSocket from here on are the reasons of an eject.
const CLOSE_CODES = 4000

var url: String
var deadline: float
## An earlier attempt at the address was still open when this one began.
var repeats := false
## As of the last [method poll].
var state := State.CONNECTING
## "quic" or "websocket", once it has opened.
var carrier := ""

## While connecting there may be both. An open link has one of them.
var _native: Native
var _socket: Socket
var _socket_at := INF
var _tls: TLSOptions


func _init(to: String, tls: TLSOptions, pin: String, last_carrier: String, now: float) -> void:
	url = to
	_tls = tls
	if pin:
		_native = Native.new({"address": url, "pin": pin})
	elif Native.is_present() and not _has_own_roots():
		_native = Native.new({"address": url, "carrier": "quic"})
		_socket_at = now + HEAD_START[last_carrier]
	else:
		_start_socket()


func poll(now: float) -> void:
	if _native and state != State.CLOSED:
		_poll_native(now)
	if _socket and state != State.CLOSED:
		_poll_socket()


## Finds out [method is_accepted] for the engine's WebSocket. The library does that by itself.
func probe() -> void:
	if _socket:
		_socket.probe()


## Whether the server's machine has accepted a TCP connection.
func is_accepted() -> bool:
	return (_socket and _socket.accepted) or (_native and _native.info().has("accepted"))


## Ends the connection if there is no room for the frames. The next connection sends them again.
func send(frames: PackedByteArray) -> void:
	if state != State.OPEN:
		return

	var queued := _native.send(frames) if _native else _socket.send(frames) == OK
	if not queued:
		abort()


## Appends what has arrived. Returns whether there was anything.
func take(stream: PackedByteArray) -> bool:
	if _native:
		return _native.take(stream)

	var any := _socket.take(stream)
	if _socket.overflowed:
		state = State.CLOSED
	return any


## Returns why the connection has ended. The reason is 0 unless the server has given one.
func closure() -> OtpdError:
	if _socket:
		return OtpdError.new(_socket.get_close_reason(), 0, maxi(0, _socket.get_close_code() - CLOSE_CODES))

	var info := _native.info()
	return OtpdError.new(info.get("error", ""), 0, int(info.get("reason", 0)))


## Closes the connection after what was sent.
func close() -> void:
	state = State.CLOSED
	if _native:
		_native.close()
	if _socket:
		_socket.close()


func abort() -> void:
	if _socket:
		_socket.close(-1)
	close()


## The library knows only the system's roots, so it could trust a certificate that such a game refuses.
func _has_own_roots() -> bool:
	return _tls != null or ProjectSettings.get_setting_with_override("network/tls/certificate_bundle_override") != ""


func _poll_native(now: float) -> void:
	var native_state := _native.state()
	if state == State.CONNECTING and native_state != Native.CONNECTING:
		carrier = _native.info().get("carrier", "")
		if carrier: # if it has ended already, the next poll says so
			state = State.OPEN
			_socket = null
			_socket_at = INF
			return

	var failed := native_state == Native.CLOSED
	if now >= _socket_at or (failed and _socket_at != INF):
		_start_socket()
	elif failed and not _socket:
		state = State.CLOSED


func _start_socket() -> void:
	_socket_at = INF
	_socket = Socket.new()
	if _socket.connect_to_url(url, _tls) != OK:
		state = State.CLOSED


func _poll_socket() -> void:
	_socket.poll()
	var socket_state := _socket.get_ready_state()
	if socket_state == WebSocketPeer.STATE_CLOSING or socket_state == WebSocketPeer.STATE_CLOSED:
		state = State.CLOSED
	elif socket_state == WebSocketPeer.STATE_OPEN and state == State.CONNECTING:
		state = State.OPEN
		carrier = "websocket"
		_native = null
		_socket.end_probe()
		if not OS.has_feature("web"): # where it only prints an error
			_socket.set_no_delay(true)
