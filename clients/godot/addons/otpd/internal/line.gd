extends RefCounted
## A session's line to its agent. It outlives its connections: each side keeps the frames that the other has not acknowledged, and sends
## them again on the next connection. So all arrive in order, and none twice. Times are seconds.

## A connection has no session yet: [method greet] it.
signal opened
signal welcomed
## The session starts or goes on, on a new connection.
signal carried
## The daemon has died, and another one has the session. The reader is at the list of objects.
signal adopted(r: Reader)
## The connection was lost or does not answer, or all is well again.
signal connected(yes: bool)
## The agent has ended the session, or does not know it any more.
signal ended(why: OtpdError)
## What came cannot be read, or the first session does not begin.
signal failed(why: OtpdError)

const Clock = preload("clock.gd")
const Dialer = preload("dialer.gd")
const F = preload("frames.gd")
const Link = preload("link.gd")
const Reader = preload("reader.gd")
const Visit = preload("visit.gd")
const Writer = preload("writer.gd")

## How long an answer may take before the agent is asked for a sign of life, and then that.
const DOUBT_AFTER = 0.5
## How far that grows: a slow link may deliver nothing until a large TLS record is complete, on each new connection.
const DOUBT_AT_MOST = 2.0
## How much longer than the agent a client believes in its session: their clocks begin at different times.
const GRACE = 5.0
const WELCOME_WITHIN = 30.0
## A handshake needs several frames of the game, and the server waits only a few seconds for it. So if the first session fails to begin
## after a frame of this length, as when a scene is loaded, all addresses are tried again, up to so many times.
const LONG_FRAME = 1.0
const RESTARTS = 3
const BEAT_EVERY = 2.0
## The first pings come quickly, to set the clock.
const QUICK_PINGS = 5
const PING_QUICKLY = 0.2
const PING_EVERY = 5.0


## Frames that the agent has not acknowledged.
class Batch:
	var bytes: PackedByteArray
	var from: int
	var end: int


var clock := Clock.new()
var dialer := Dialer.new()
## The session is on this connection.
var open := false
## There was a session since [method start].
var known := false
## What reads each frame that is not about the line, by its number.
var handlers: Dictionary[int, Callable]

var _running := false
## The agent has the session, or had it when the connection was lost. Until then frames wait: a hello comes first.
var _begun := false
var _link: Link
## Where that leads, or where the last one led.
var _url := ""
var _session := ""
var _token: PackedByteArray
## How long the agent keeps a session without a connection.
var _linger := 0.0
var _beat := BEAT_EVERY

var _out := Writer.new()
var _queued := 0 # frames in _out
var _sent := 0 # frames before these
var _kept: Array[Batch]
var _received := 0
var _rest: PackedByteArray
var _members := 0 # of the frame that is being handled

var _heard_at := 0.0
var _beat_at := 0.0
## The ping that went with the last heartbeat, in microseconds; 0: none did. Its pong may put off the next one.
var _beat_ping := 0
var _ping_at := 0.0
var _pings := 0
## When the next step of doubt is due, and how many were taken: one pings, two dial.
var _doubt_at := INF
var _doubts := 0
## Doubles with each silent connection that is replaced, until a pong comes.
var _doubt_after := DOUBT_AFTER
var _give_up_at := INF
var _polled_at := 0.0
## There was a long frame since [method start].
var _stalled := false
var _restarts := 0
var _visit := Visit.new()


func _init() -> void:
	handlers = {
		F.WELCOME: _on_welcome,
		F.TOKEN: _on_token,
		F.RETURNED: _on_returned,
		F.ADOPTED: _on_adopted,
		F.HEIRS: _on_heirs,
		F.INVITE: _on_invite,
		F.MOVING: _on_moving,
		F.EJECT: _on_eject,
		F.ACKNOWLEDGED: _on_acknowledged,
		F.PONG: _on_pong,
		F.PROBE: _on_probe,
	}


## Begins the first session, after a pause.
func start(pause: float) -> void:
	_reset()
	_running = true
	known = false
	_stalled = false
	_polled_at = Clock.local()
	dialer.begin(Clock.local() + pause)
	_give_up_at = Clock.local() + pause + WELCOME_WITHIN


## Begins a session in place of one that has ended, at the daemon that has just answered. [param refused]: that one takes no players now.
func restart(refused: bool) -> void:
	dialer.first = dialer.successor if dialer.successor or refused else _url
	for heir in dialer.heirs:
		if heir not in dialer.others: # it has joined since the list was fetched
			dialer.others.append(heir)
	_reset()


## Says goodbye, or else the agent would keep the session for a while.
func stop() -> void:
	frame(F.DISCONNECT, 0)
	flush()
	_running = false
	_restarts = 0
	dialer.stop()
	_reset()


## For how long the session can be resumed after its connection is lost.
func resumes_within() -> float:
	return _linger + GRACE


## Begins a frame, whose members follow. It leaves at the end of the engine's frame.
func frame(kind: int, members: int) -> Writer:
	if _queued == 0:
		flush.call_deferred()
	_queued += 1
	return _out.array(members + 1).integer(kind)


## Sends a hello, which comes before all other frames.
func greet(w: Writer) -> void:
	_sent += 1
	_send(w.take())


## Sends the frames that wait. [param heartbeat] shares their packet, and is not kept.
func flush(heartbeat := PackedByteArray()) -> void:
	if _queued == 0 or not _begun:
		return
	var batch := Batch.new()
	batch.bytes = _out.take()
	batch.from = _sent
	_sent += _queued
	batch.end = _sent
	_queued = 0
	_kept.append(batch)
	if open:
		_send(heartbeat + batch.bytes if heartbeat else batch.bytes)
		_expect()


func poll() -> void:
	_stalled = _stalled or Clock.local() - _polled_at > LONG_FRAME
	_polled_at = Clock.local()
	if _link:
		_receive()
	if not _running:
		return
	var now := Clock.local()
	_visit.poll(now)
	if open:
		_keep_alive(now)
	if now >= _doubt_at:
		_doubt(now)
	if _running and (not _link or _doubts > 1):
		var link := dialer.poll(now, not _token.is_empty())
		if link:
			_use(link)
	if _running and not known and (now > _give_up_at or (not _link and dialer.exhausted())):
		if not _starts_over():
			failed.emit(OtpdError.new(_why_unreachable()))
	elif now > _give_up_at:
		ended.emit(OtpdError.new(""))


func _why_unreachable() -> String:
	var given := ", ".join(dialer.given)
	if dialer.failure:
		return "Cannot connect to %s: %s" % [given, dialer.failure]

	var doubt := ", or its certificate is not trusted" if given.contains("wss:") else ""
	return "No server answers at %s%s." % [given, doubt]


## Tries again if a long frame may be why the first session has not begun.
func _starts_over() -> bool:
	if known or not _stalled or _restarts == RESTARTS:
		return false
	_restarts += 1
	dialer.stop()
	start(0)
	return true


func _send(b: PackedByteArray) -> void:
	if _link:
		_link.send(b)


## Returns the time of the ping, in microseconds.
func _ping() -> int:
	var t1 := Time.get_ticks_usec()
	frame(F.PING, 1).integer(t1)
	return t1


func _keep_alive(now: float) -> void:
	if now >= _ping_at:
		if _pings <= QUICK_PINGS or _beat_ping == 0:
			_ping()
		_pings += 1
		_ping_at = now + (PING_QUICKLY if _pings <= QUICK_PINGS else PING_EVERY)
	if now >= _beat_at:
		_beat_at = now + _beat
		_beat_ping = 0
		var heartbeat := Writer.new().array(2).integer(F.HEARTBEAT).integer(_received).take()
		if now - _heard_at > 1:
			_beat_ping = _ping()
			flush(heartbeat)
		else:
			_send(heartbeat)


## Notes that something was sent which the agent answers.
func _expect() -> void:
	if _doubts == 0:
		_doubt_at = minf(_doubt_at, Clock.local() + _doubt_after)


func _doubt(now: float) -> void:
	_doubts += 1
	_doubt_at = now + _doubt_after if _doubts == 1 else INF
	if _doubts == 1 and open:
		_ping()
	elif _doubts > 1 and _begun:
		connected.emit(false)


func _receive() -> void:
	var link := _link
	link.poll(Clock.local())
	if link.take(_rest):
		_heard_at = Clock.local()
		var doubted := _doubts > 1
		_doubts = 0
		_doubt_at = INF
		if doubted and open:
			dialer.stop()
			connected.emit(true)
		_take_frames(link)
	# Godot discards the messages that arrive together with the close, so the Eject may be missing. The close code says the same.
	if link == _link and link.state == Link.State.CLOSED:
		var why := link.closure()
		_hang_up(why.reason != 0)
		if _running and (why.reason or (_begun and _token.is_empty())) and not _starts_over():
			ended.emit(why)


func _take_frames(link: Link) -> void:
	var b := _rest
	var r := Reader.new(b)
	var at := 0
	while link == _link: # a handler may end the session
		var end := Reader.end_of(b, at)
		if end == Reader.INCOMPLETE:
			_rest = b.slice(at)
			return
		if end == Reader.INVALID:
			r.fail("frame")
		else:
			r.seek(at)
			_members = r.array() - 1
			var kind := r.integer()
			if kind != F.DATAGRAM_LATEST:
				_received += 1
			if handlers.has(kind):
				handlers[kind].call(r)
		if r.problem:
			failed.emit(OtpdError.new("The server sent something that the client cannot read: %s." % r.problem))
			return
		at = end


func _on_welcome(r: Reader) -> void:
	_session = r.id()
	r.skip()
	r.skip()
	var silence := r.integer() / 1000.0
	_beat = minf(BEAT_EVERY, silence / 3) if silence else BEAT_EVERY
	known = true
	_carry()
	if open:
		welcomed.emit()


func _on_token(r: Reader) -> void:
	_token = r.bytes()
	_linger = r.integer() / 1000.0


func _on_returned(r: Reader) -> void:
	_received -= 1 # it is no part of the stream
	_token = r.bytes()
	var had := _on_acknowledged(r)
	for batch in _kept:
		var at := 0
		for n in range(batch.from, had):
			at = Reader.end_of(batch.bytes, at)
		_send(batch.bytes.slice(at))
	_carry()


## Both streams start again.
func _on_adopted(r: Reader) -> void:
	_token = r.bytes()
	_sent = 0
	_received = 0
	_discard()
	adopted.emit(r)
	if _link: # a handler may have closed the client
		_carry()


func _on_heirs(r: Reader) -> void:
	dialer.heirs.clear()
	for i in r.array():
		dialer.heirs.append(dialer.beside(r.text()))


func _on_invite(r: Reader) -> void:
	var url := dialer.beside(r.text())
	var answer := Writer.new().array(2).integer(F.VISIT).bytes(r.bytes()).take()
	_visit.begin(dialer.open(url, Clock.local()) if url else null, answer)


func _on_moving(r: Reader) -> void:
	_received -= 1 # nor is this
	dialer.at = _link.url
	dialer.first = dialer.beside(r.text())
	dialer.at = dialer.first if dialer.first else dialer.at
	_hang_up(true)


func _on_eject(r: Reader) -> void:
	var reason := r.integer()
	if not _starts_over():
		ended.emit(OtpdError.new(r.text(), 0, reason))


func _on_acknowledged(r: Reader) -> int:
	var frames := r.integer()
	_kept = _kept.filter(func(batch: Batch) -> bool: return batch.end > frames)
	return frames


## The heartbeat leaves at the end of this poll.
func _on_probe(_r: Reader) -> void:
	_beat_at = 0
	_beat_ping = 0


func _on_pong(r: Reader) -> void:
	_doubt_after = DOUBT_AFTER
	var t1 := r.integer()
	clock.sample(t1 * 1e-6, r.integer() * 1e-9, r.integer() * 1e-9, _heard_at)
	if _members > 3 and t1 == _beat_ping:
		_beat_at = t1 * 1e-6 + r.integer() / 1000.0


## The session goes on, on the present connection.
func _carry() -> void:
	open = true
	_begun = true
	_give_up_at = INF
	_beat_at = 0
	_beat_ping = 0
	_ping_at = 0
	_pings = 0
	dialer.carrier = _link.carrier
	dialer.found(_link.url)
	carried.emit()
	flush()
	connected.emit(true)


## Moves to another connection, and asks for the session there.
func _use(link: Link) -> void:
	if _doubts > 1:
		_doubt_after = minf(2 * _doubt_after, DOUBT_AT_MOST)
	_hang_up(true)
	_link = link
	_url = link.url
	if _token:
		_send(Writer.new().array(4).integer(F.RETURN).id(_session).bytes(_token).integer(_received).take())
	elif _begun: # the session cannot be resumed
		ended.emit(OtpdError.new(""))
		return
	else:
		_sent = 0
		_received = 0
		opened.emit()
	_expect()


## Closes the connection. The session goes on. [param quietly]: the game need not hear of it.
func _hang_up(quietly: bool) -> void:
	if _link:
		_link.close()
	_link = null
	_rest = PackedByteArray()
	_doubts = 0
	_doubt_at = INF
	if open:
		open = false
		_give_up_at = Clock.local() + resumes_within()
	if not quietly and _begun:  # also if this one was to take the place of another
		connected.emit(false)


func _reset() -> void:
	_visit.end()
	_hang_up(true)
	_give_up_at = INF
	_token = PackedByteArray()
	_begun = false
	dialer.heirs.clear()
	_discard()


## Forgets the frames that the agent has not acknowledged.
func _discard() -> void:
	_queued = 0
	_out.clear()
	_kept.clear()
