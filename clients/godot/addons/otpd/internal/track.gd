extends RefCounted
## The path of one object during one stay in the view. Times are milliseconds.

const Reading = preload("gauge.gd").Reading


## A position as the server has sent it. The track sets the members from [member parent] on.
class Sample:
	## 0 if it is unknown.
	var at := 0.0
	var teleports := UNMARKED
	## The number of the last input, or -1 unless the position is predicted.
	var input := -1
	var value: Variant
	var point: Vector2

	var parent: String
	## Its parent has not arrived yet, so it is not drawn. Only orphans follow an orphan.
	var orphan := false
	## How long the step to it has taken, if it is rare; else 0.
	var rare := 0.0


## The predicted path of the player's own projectile. The track sets the members from [member parent] on.
class Flight:
	## Returns the position at an age.
	var path: Callable
	## Returns whether the server has used the input.
	var used: Callable
	## Returns the distance between two positions.
	var apart: Callable
	## The server rewinds for it. It then stays as far ahead of the timeline as it was at its launch.
	var leads := false
	## It is the same for the projectiles that one object may turn out to be.
	var volley := ""

	var parent: String
	## It is one of a volley, and no step of an object has shown which.
	var undecided := false
	## Both by the local clock.
	var launched: float
	var expires: float
	## The time on the server's path at which the age is 0.
	var start := 0.0
	var age := 0.0
	## The weight of the server's path, from 0 to 1.
	var merged := 0.0


## The teleports of a position without such a member.
const UNMARKED = -1
## The interval of a track whose server tells none.
const UNTOLD = -1.0
## After a gap of more than PAUSE, an object has stood still until FIRST_STEP before its next sample.
const PAUSE = 250.0
const FIRST_STEP = 50.0
## Samples are rare if the server tells an interval. One that tells none leaves it to the client, which takes three gaps
## in a row between RARE_FROM and RARE_TO for that. The object then lags by RARE_LAG intervals.
const RARE_FROM = 240.0
const RARE_TO = 1250.0
const RARE_LAG = 1.5
## After a gap of more than so many intervals, the object has stood still. A lost sample leaves a shorter one.
const RARE_PAUSE = 2.5
## What a change of parent adds to Teleports.
const BOARDING = 16
## This and three round trips are how long a new parent and its first position wait for each other.
const PARENT_SLACK = 200.0
const MAX_SAMPLES = 256
## This and two round trips are how long an entry may come after the confirmation of its input.
const ENTRY_SLACK = 100.0
## It ends a flight whose input is never confirmed.
const LONGEST_FLIGHT = 2000.0
## How long a projectile takes from its flight to the server's path.
const MERGE_TIME = 100.0

## The tracks of a volley exchange their keys together with their flights.
var key: int
## The object has left, which may not be drawn yet.
var left := false
## It is a projectile for which the server has made no object, or which would have to fly back to its end.
var expired := false
## Null while there is only a flight.
var newest: Sample
## The time between samples without losses and stops, or 0 if that is unknown.
var measured := 0.0
## As the server tells it: 0 unless samples are rare, or UNTOLD.
var interval := UNTOLD:
	set(told):
		interval = told
		steady = false
		_update_rare_interval()
## The parent of the position that [method at] has returned last.
var drawn_parent: String
## Null unless it is the player's own projectile, and not on the server's path yet.
var flight: Flight
## [method advance] has nothing to do. Each call counts in a crowd.
var steady := false

## The last that the server has named.
var _parent: String
## Ascending by time. The first is no orphan.
var _samples: Array[Sample]
## The last two gaps between samples.
var _gap := 0.0
var _gap_before := 0.0
## How much later than the others the object is drawn; negative for the player's own projectile.
var _lag := 0.0
var _wanted_lag := 0.0
## The time between samples if they are rare, and else 0.
var _rare_interval := 0.0
## The local time at which the parent changed, or orphans began. INF once that wait is over.
var _changed := INF
## 1: a position has announced a parent that has not come; -1: a parent has come without one.
var _ahead := 0

## The stretch of the path that was drawn last. From _start to _until it leads from _a to _b, which may be the same.
## _until is -INF if the samples have changed since.
var _a: Sample
var _b: Sample
var _start := 0.0
var _until := -INF


func launch(c: Reading, parent: String, predicted: Flight) -> void:
	flight = predicted
	flight.parent = parent
	flight.launched = c.local
	flight.expires = c.local + LONGEST_FLIGHT


func begin(now: float, parent: String, s: Sample) -> void:
	s.parent = parent
	_parent = parent
	_samples = [s]
	newest = s
	join_flight(now)


## Whether its object may still turn out to be another projectile of its volley.
func is_undecided() -> bool:
	return flight != null and flight.undecided


## Whether it is a flight without an object. One whose object has left undecided may be that of a sibling, which takes
## it at its first step.
func flies_alone() -> bool:
	return not newest or (left and is_undecided())


## Returns how long after the entry of this track's object a step was made.
func age_at(step: Sample) -> float:
	return step.at - _samples[0].at


## Returns how far a flight is from a step of this track's object.
func miss(other: Flight, step: Sample) -> float:
	return other.apart.call(other.path.call(age_at(step)), step.value)


## Has the server's path go on from where the projectile is drawn.
func join_flight(now: float) -> void:
	if flight and newest:
		_lag = minf(0, now - _samples[0].at - flight.age)
		flight.start = now - _lag - flight.age


func add(c: Reading, now: float, s: Sample) -> void:
	if _changed < INF:
		_end_wait(c)

	var last := newest
	var jumps := (s.teleports - last.teleports) & 0xff
	s.at = maxf(s.at, last.at)
	s.parent = _parent if jumps else last.parent
	s.orphan = last.orphan
	if jumps >= BOARDING:
		_ahead = mini(_ahead + 1, 1)
		if _parent == last.parent:
			s.orphan = true
			_changed = c.local

	var stepped := s.at > last.at and jumps == 0
	s.rare = last.rare
	if stepped:
		# A long gap is no sign of rare samples if the server would tell that, or if no input is missing.
		var gap := s.at - last.at
		var told := interval != UNTOLD
		var stood := gap > RARE_FROM and (told or (s.input >= 0 and ((s.input - last.input) & 0xffffffff) <= 1))
		_note_gap(0.0 if stood else gap)
		s.rare = _rare_interval if _rare_interval == 0 or (told and gap > RARE_PAUSE * interval) else gap
	if now - _lag > last.at and _lag >= 0: # it stands at its last sample, so a change of lag does not show
		_lag = minf(_lag, _wanted_lag)
		if stepped and s.rare > 0:
			_lag = maxf(_lag, now - (s.at - s.rare))

	if s.at == last.at and s.orphan == last.orphan:
		_samples.pop_back()
	_samples.append(s)
	newest = s
	steady = false
	_until = -INF

	while _samples.size() > 2 and not _samples[1].orphan:
		if _samples.size() <= MAX_SAMPLES and _samples[1].at >= now - _lag:
			break
		_samples.remove_at(0)


## Takes in the object's parent, which travels apart from its positions.
func move(c: Reading, parent: String) -> void:
	if parent == _parent:
		return

	_parent = parent
	_changed = c.local
	steady = false
	_ahead = maxi(_ahead - 1, -1)
	if _ahead == 0 or newest.orphan or newest.teleports == UNMARKED:
		_adopt()


## Keeps only the newest position, because the server's clock was set back.
func forget_times() -> void:
	if not flies_alone():
		newest.at = 0
		newest.orphan = false
		_samples = [newest]
		_until = -INF
		flight = null


func advance(c: Reading, now: float, elapsed: float) -> void:
	if flight and flies_alone():
		_fly_alone(c)
		return

	if _changed < INF:
		_end_wait(c)
	if _lag != _wanted_lag and not (flight and flight.leads):
		_lag += clampf(_wanted_lag - _lag, -elapsed, elapsed / 2)
	if flight:
		_merge(now, elapsed)
	steady = _changed == INF and _lag == _wanted_lag and not flight


## Returns the position in the frame whose time is [param now], and sets [member drawn_parent].
func at(now: float, between: Callable) -> Variant:
	if not newest:
		drawn_parent = flight.parent
		return flight.path.call(flight.age)

	var weight := _seek(now - _lag)
	var value: Variant = between.call(_a.value, _b.value, weight) if weight > 0 else _a.value
	drawn_parent = _a.parent
	if flight and flight.parent == drawn_parent:
		return between.call(flight.path.call(flight.age), value, flight.merged)
	return value


## Returns the point of the position that [method at] returns, for a track without a flight.
func point_at(now: float) -> Vector2:
	var weight := _seek(now - _lag)
	return _a.point.lerp(_b.point, weight)


## Finds the stretch for a time, and returns the weight of _b. It follows the rule by which the server rewinds, except
## between rare samples.
func _seek(time: float) -> float:
	if time >= _until or time < _a.at:
		_a = _samples[0]
		for s in _samples:
			_b = s
			if s.at > time or s.orphan:
				break
			_a = s

		_until = _b.at if _b.at > time else INF
		if _b.rare > 0:
			_start = _b.at - _b.rare
		else:
			_start = _b.at - FIRST_STEP if _b.at - _a.at > PAUSE else _a.at
		if _a == _b or _b.orphan or _a.teleports != _b.teleports or _a.parent != _b.parent:
			_b = _a
			_start = INF
	return (time - _start) / (_until - _start) if time > _start else 0.0


func _note_gap(gap: float) -> void:
	if gap > maxf(RARE_TO, RARE_PAUSE * minf(measured, RARE_TO)):
		gap = 0

	measured = minf(gap, minf(_gap, _gap_before))
	_gap_before = _gap
	_gap = gap
	if interval == UNTOLD:
		_update_rare_interval()


func _update_rare_interval() -> void:
	if interval != UNTOLD:
		_rare_interval = interval
	else:
		_rare_interval = measured if measured > RARE_FROM else 0.0
	_wanted_lag = RARE_LAG * _rare_interval


## Gives the present parent to the newest sample and all orphans.
func _adopt() -> void:
	_changed = INF
	_until = -INF
	for s in _samples:
		if s.orphan or s == newest:
			s.parent = _parent
			s.orphan = false


func _end_wait(c: Reading) -> void:
	if c.local - _changed > 3 * c.round_trip + PARENT_SLACK:
		_adopt()


func _fly_alone(c: Reading) -> void:
	if flight.used.call():
		flight.expires = minf(flight.expires, c.local + 2 * c.round_trip + ENTRY_SLACK)

	flight.age = c.local - flight.launched
	expired = c.local > flight.expires


## Fades to the server's path, once that is known as far as the projectile has flown, or has ended. One that leads
## waits for the end: its object has left, or has stopped as in a wall.
func _merge(now: float, elapsed: float) -> void:
	if left and flight.age >= newest.at - flight.start:
		expired = true
		return

	var reached: float = now - _lag
	var ready := newest.at < now - PAUSE if flight.leads else (newest.at >= reached or newest.at < now)
	if flight.merged > 0 or left or ready:
		flight.undecided = false
		flight.merged += elapsed / MERGE_TIME
		reached = minf(reached, newest.at)
	flight.age = maxf(flight.age, reached - flight.start)
	if flight.merged >= 1:
		flight = null
