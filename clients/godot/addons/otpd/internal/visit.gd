extends RefCounted
## A short connection which shows that the client reaches another daemon. The session may follow.

## How long a visit may take, in seconds.
const PATIENCE = 10.0

var _peer: WebSocketPeer
## The only frame, until it is sent.
var _frame: PackedByteArray
var _deadline := 0.0


func begin(url: String, tls: TLSOptions, frame: PackedByteArray, now: float) -> void:
	_peer = WebSocketPeer.new()
	_frame = frame
	_deadline = now + PATIENCE
	if url.is_empty() or _peer.connect_to_url(url, tls) != OK:
		end()


func poll(now: float) -> void:
	if not _peer:
		return

	_peer.poll()
	var state := _peer.get_ready_state()
	if state == WebSocketPeer.STATE_CLOSED or now > _deadline:
		end()
	elif state == WebSocketPeer.STATE_OPEN and not _frame.is_empty():
		_peer.send(_frame)
		_frame = PackedByteArray()


func end() -> void:
	_peer = null
