extends RefCounted
## The core of the timeline: which server time is drawn, and which objects exist then. It reads no clock and knows no
## schema. The conformance suite compares it with Go's internal/repository/clientcore/playback. Times are milliseconds.

## An entry is drawn. A launched track has none.
signal appeared(track: Track)
signal ended(track: Track)
## Two tracks of a volley have exchanged their flights and keys.
signal exchanged(a: Track, b: Track)

const Gauge = preload("gauge.gd")
const Track = preload("track.gd")
const Reading = Gauge.Reading
const Flight = Track.Flight
const Sample = Track.Sample


## Something that happens when its moment is drawn, and not before the cues ahead of it.
class Cue:
	var at: float
	## An earlier frame must have drawn this time.
	var after: float
	## By the local clock.
	var queued: float
	var run: Callable


## The drawn time runs faster or slower by its error divided by SLEW_TIME, but within MIN_SLEW and MAX_SLEW.
const SLEW_TIME = 400.0
const MIN_SLEW = 0.02
const MAX_SLEW = 0.5
## The error beyond which the drawn time is set instead.
const CLOCK_JUMP = 1000.0
## How far back a frame can still show the last position of an object.
const LONGEST_FRAME = 100.0
## After how long a queue counts as overdue.
const NEGLECT = 2000.0
## How long an object must have flown to show its direction, whatever its field rounds away.
const SHORTEST_STEP = 20.0

var now := 0.0
var delay := 0.0
## Counts up whenever the drawn positions may have changed.
var revision := 0
## The set of what is drawn, in the order of appearance.
var tracks: Dictionary[Track, bool]

var _started := false
var _local := 0.0
var _keys := 0
var _gauge := Gauge.new()
var _queue: Array[Cue]
## They have entered, and wait in the queue.
var _coming: Array[Track]


func advance(c: Reading) -> void:
	var elapsed := c.local - _local
	var before := now
	_advance_time(c, elapsed)
	var previous := maxf(before, now - LONGEST_FRAME)

	for i in _queue.size(): # cues that are added meanwhile wait for the next frame
		if _queue.is_empty(): # a function has advanced the timeline
			break
		var next := _queue[0]
		if (next.at > now or next.after > previous) and not overdue(c):
			break
		_queue.remove_at(0)
		if next.run.is_valid():
			next.run.call()

	for t: Track in tracks.keys():
		if t.steady:
			continue
		t.advance(c, now, elapsed)
		if t.expired:
			_end(t)
	revision += 1


## Whether the game has stopped drawing. The caller then calls [method advance], which bounds the queue.
func overdue(c: Reading) -> bool:
	return not _queue.is_empty() and c.local - _queue[0].queued > NEGLECT


func later(c: Reading, run: Callable, after := 0.0) -> void:
	var cue := Cue.new()
	cue.at = _moment(c)
	cue.after = after
	cue.queued = c.local
	cue.run = run
	_queue.append(cue)


## Starts the track of an object, or continues the one that [method launch] has returned for it.
func enter(c: Reading, parent: String, s: Sample, launched: Track) -> Track:
	var t := launched if launched else _new_track()
	_date(c, s)
	t.begin(now, parent, s)

	if not launched:
		_coming.append(t)
		later(c, _show_next)
	return t


func add(c: Reading, t: Track, s: Sample) -> void:
	_date(c, s)
	var gap := s.at - t.newest.at
	if gap > 0 and t.flight and t.flight.undecided:
		_choose_flight(t, s)
	t.add(c, now, s)

	if gap > 0 and gap <= Track.RARE_FROM and t.measured > 0:
		_gauge.add(c, c.server - s.at, t.measured)


## Ends a track, once its last position has been drawn.
func leave(c: Reading, t: Track) -> void:
	t.left = true
	if not t.flies_alone():
		later(c, _end.bind(t), t.newest.at)


## Draws a projectile before the server has made it.
func launch(c: Reading, parent: String, flight: Flight) -> Track:
	if not _started:
		_advance_time(c, 0)

	for other in tracks:
		var open := other.newest == null or other.is_undecided() # an object that is shown stays with its key
		if open and other.flight.volley == flight.volley:
			other.flight.undecided = true
			flight.undecided = true

	var t := _new_track()
	t.launch(c, parent, flight)
	tracks[t] = true
	return t


## Drops the tracks and the game's functions, which may refer to the timeline and would keep it from being freed.
func clear() -> void:
	_queue.clear()
	_coming.clear()
	tracks.clear()


func _new_track() -> Track:
	var t := Track.new()
	_keys += 1
	t.key = _keys
	return t


## Gives a track the flight of its volley that is nearest to its first step, and that flight's key. The objects of a
## volley enter in any order, and usually at one point.
func _choose_flight(t: Track, step: Sample) -> void:
	if t.age_at(step) < SHORTEST_STEP:
		return

	var best := t
	for other in tracks:
		var sibling := other.is_undecided() and other.flight.volley == t.flight.volley
		if sibling and t.miss(other.flight, step) < t.miss(best.flight, step):
			best = other

	var key := best.key
	var flight := best.flight
	best.key = t.key
	best.flight = t.flight
	t.key = key
	t.flight = flight

	flight.undecided = false
	t.join_flight(now)
	best.join_flight(now)
	if best != t:
		exchanged.emit(t, best)


func _show_next() -> void:
	var t: Track = _coming.pop_front()
	tracks[t] = true
	appeared.emit(t)


func _end(t: Track) -> void:
	if tracks.erase(t): # a projectile can end before its leave is drawn
		ended.emit(t)


func _advance_time(c: Reading, elapsed: float) -> void:
	var wanted := c.server - _gauge.delay(c)
	var off := wanted - (now + elapsed)

	if _started and absf(off) <= CLOCK_JUMP:
		var limit := elapsed * clampf(absf(off) / SLEW_TIME, MIN_SLEW, MAX_SLEW)
		now += elapsed + clampf(off, -limit, limit)
	else:
		if _started and off < 0:
			_forget_times()
		now = wanted

	_started = true
	_local = c.local
	delay = c.server - now
	revision += 1


## Makes everything due, because the server's clock was set back.
func _forget_times() -> void:
	for cue in _queue:
		cue.at = 0
		cue.after = 0
	for t: Track in tracks.keys() + _coming:
		t.forget_times()


## Estimates when the server has sent what arrives now. It errs on the early side.
func _moment(c: Reading) -> float:
	return c.server - _gauge.age(c)


## Gives a sample without a credible time that of its arrival.
func _date(c: Reading, s: Sample) -> void:
	if s.at <= 0 or s.at > c.server + CLOCK_JUMP:
		s.at = _moment(c)
