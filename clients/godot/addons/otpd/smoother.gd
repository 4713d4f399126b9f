class_name OtpdSmoother
extends RefCounted
## Gives the place of a moving object between the places that were sent.
##
## Samples carry the server's time at which they were true, in seconds as [method OtpdClient.now] has it. The object is shown a little late,
## so that there nearly always is a sample on either side. A place is anything that [method @GlobalScope.lerp] takes, such as a Vector2.
##
## An adaptive one follows the rate at which samples come, down to one a second. If they are further apart than 150 ms and than three
## quarters of [member delay], as those of a distant object may be, it shows the object later: see [method get_lag].

const _MOST_SAMPLES = 128
const _DEFAULT_DELAY = 0.2
## How long a correction takes at most.
const _MAX_GLIDE = 0.2
## Samples with this interval or less are never rare.
const _FREQUENT = 0.15
## A second, which a budget may leave between two samples, and some jitter.
const _MAX_INTERVAL = 1.25
## The interval from which an object slows down before it halts. Its next rate may be a rare one.
const _BRAKES_FROM = 0.08
## After how many intervals without a sample an object has stood still. Fewer may have been lost.
const _PAUSE_INTERVALS = 4.0
## How slowly the interval follows the gaps between samples, so that one loss changes little.
const _AVERAGED_GAPS = 4.0
## How many samples in a row must be rare or late before silence no longer means a stop.
const _SPARSE_FROM = 2
## Lets a distant object have a few early samples, as at a change of cell.
const _MAX_SPARSE = 6
## While the lag changes, the object is slower or faster by a fraction between these two.
const _MIN_SLEW = 0.05
const _MAX_SLEW = 0.4

## How late the object is shown, in seconds.
var delay := _DEFAULT_DELAY
## Follows the rate of the samples, and glides to a corrected place.
var adaptive := false
## For how many seconds the object goes on as before when no sample comes; below 0: it stands. With 0 it stands, too,
## but goes on for [member delay] if its recent samples were rare or late.
var ahead := 0.0

## The stretch that [method at] has used last, with the lag added. Most frames fall into the same one.
var _from := INF
var _until := INF
var _a: Variant
var _b: Variant
## The argument of the last [method at].
var _drawn := -INF

var _times: PackedFloat64Array
var _places := []
## The last of the times.
var _newest := 0.0
## By the time of a rare sample that has followed a long gap: the interval between samples when it came.
var _intervals: Dictionary[float, float]
## The only sample is from [method reset].
var _snapshot := false

## The average gap between two samples.
var _interval := 0.0
## The lag that this interval needs. Samples are rare if it is above 0.
var _target_lag := 0.0
var _lag := 0.0
## The object had come to a halt when the newest sample came.
var _stalled := false
## Rises with each sample that is rare or late, and falls with each other one.
var _sparse := 0
## Samples are frequent, and nothing is left of a lag, a halt or a glide.
var _steady := false
## A glide hides a correction: it fades from the line that the object was on to the true path.
var _glide_start := -INF
var _glide_end := -INF
var _glide_from: Variant
var _glide_to: Variant


## Puts the object at a place where it stands.
func reset(time: float, place: Variant) -> void:
	_times = [time]
	_places = [place]
	_newest = time
	_intervals.clear()
	_snapshot = true
	_from = INF
	_interval = 0.0
	_target_lag = 0.0
	_lag = 0.0
	_drawn = -INF
	_stalled = false
	_sparse = 0
	_steady = false
	_glide_end = -INF


## Adds where the object was at a time. A sample may come late, twice or out of order.
func add(time: float, place: Variant) -> void:
	var gap := time - _newest
	if gap > 0.0 and gap <= _FREQUENT and _steady and _drawn - delay <= _newest:
		# This is all that _insert would do for most samples, and each call counts in a crowd.
		_interval += (gap - _interval) / _AVERAGED_GAPS
		_sparse = clampi(_sparse + (1 if adaptive and gap > _BRAKES_FROM else -1), 0, _MAX_SPARSE)
		_newest = time
		_times.append(time)
		_places.append(place)
	else:
		_insert(time, place)

	if _times.size() > _MOST_SAMPLES:
		_drop_first()


## Returns where to show the object at a time of the server, or null before the first sample.
func at(now: float) -> Variant:
	var t := now - delay
	if t > _from and t <= _until:
		_drawn = now
		return lerp(_a, _b, (t - _from) / (_until - _from))

	# Most other frames fall into the next stretch.
	if _steady and _times.size() > 2 and t > _times[1] and t <= _times[2] and _times[2] - _times[1] <= delay:
		_times.remove_at(0)
		_places.remove_at(0)
		_from = _times[0]
		_until = _times[1]
		_a = _places[0]
		_b = _places[1]
		_drawn = now
		return lerp(_a, _b, (t - _from) / (_until - _from))

	if _lag == _target_lag and t - _lag - _newest >= 5.0 * delay + maxf(delay, ahead) and now >= _glide_end and _places: # it stands
		_drawn = now
		return _places[-1]
	return _find_place(now)


## Returns by how many seconds more than [member delay] the object is shown late, because its samples are rare.
func get_lag() -> float:
	return _lag


func _insert(time: float, place: Variant) -> void:
	# A snapshot has the time of its arrival, so what follows it is newer, whatever its time.
	if _snapshot and time <= _times[0]:
		_times[0] = time - maxf(delay, _DEFAULT_DELAY)
	_snapshot = false
	_from = INF

	var i := _times.bsearch(time)
	if i < _times.size():
		if _times[-1] == time: # inputs that were held up are used at the same time
			_places[i] = place
		if i == 0 or _times[i] == time:
			return
	elif i > 0:
		var gap := time - _times[-1]
		if adaptive:
			_follow(gap, maxf(0.0, _drawn - delay - _lag - _times[-1]))
		_count_sparse(gap)
		if _target_lag > 0.0 and gap > 5.0 * delay:
			_intervals[time] = _interval

	_times.insert(i, time)
	_places.insert(i, place)
	_newest = _times[-1]
	_steady = _target_lag == 0.0 and _lag == 0.0 and not _stalled and _drawn >= _glide_end and _intervals.is_empty()


func _find_place(now: float) -> Variant:
	var t := now - delay
	if _lag != _target_lag and now > _drawn:
		_lag = move_toward(_lag, _target_lag, clampf(absf(_target_lag - _lag), _MIN_SLEW, _MAX_SLEW) * (now - _drawn))
	_drawn = now

	while _times.size() > 2 and _times[1] + _lag <= t:
		_drop_first()

	var place: Variant
	if _times.size() < 2 or t <= _times[0] + _lag:
		place = _places[0] if _places else null
	else:
		var length := _times[1] - _times[0]
		if length > 5.0 * delay:
			length = _moving_time()
		_a = _places[0]
		_b = _places[1]
		_until = _times[1] + _lag
		_from = _until - length if _lag == _target_lag and now >= _glide_end else INF
		if t <= _until:
			place = lerp(_a, _b, maxf(0.0, 1.0 - (_until - t) / length))
		elif t - _until >= 5.0 * delay + maxf(delay, ahead):
			place = _b
		else:
			place = lerp(_a, _b, 1.0 + _beyond(t - _until) / length)

	if now >= _glide_end or now < _glide_start:
		return place
	var f := (now - _glide_start) / (_glide_end - _glide_start)
	return lerp(lerp(_glide_from, _glide_to, f), place, f)


## Returns how long the way between the first two samples took. After a long pause the object has stood for most of it.
func _moving_time() -> float:
	var gap := _times[1] - _times[0]
	var interval: float = _intervals.get(_times[1], 0.0)
	return maxf(delay, interval) if gap > maxf(5.0 * delay, _PAUSE_INTERVALS * interval) else gap


## Returns how many seconds of its way the object may go past its newest sample.
func _reach() -> float:
	if ahead != 0.0:
		return maxf(0.0, ahead)
	return 0.0 if _sparse < _SPARSE_FROM else delay


## Returns for how long the object moves on after its newest sample.
## The rarer its samples are, the earlier it slows down, for the same distance.
func _coast() -> float:
	if _times.size() == 1:
		return 0.0
	if _target_lag > 0.0:
		return 2.0 * _reach()
	return 1.5 * _reach() if _interval > _BRAKES_FROM and adaptive else _reach()


## Returns how far beyond its newest sample the object is shown, when that sample is [param late] old.
func _beyond(late: float) -> float:
	var coast := _coast()
	var reach := _reach()
	if late >= coast:
		return clampf(5.0 * delay + reach - late, 0.0, minf(coast, reach)) # it waits, and comes back

	var braked := late - (2.0 * reach - coast)
	return late - braked * braked / (4.0 * (coast - reach)) if braked > 0.0 else late


## Whether a gap between two samples is so long that the object has stood still.
func _is_pause(gap: float) -> bool:
	return gap > _MAX_INTERVAL and (_target_lag <= 0.0 or gap > _PAUSE_INTERVALS * _interval)


## Notes whether a sample that is about to become the newest is rare or late.
func _count_sparse(gap: float) -> void:
	var rare := gap > (_BRAKES_FROM if adaptive else maxf(0.75 * delay, _FREQUENT))
	var late := _drawn - _newest > delay
	_sparse = 0 if _is_pause(gap) else clampi(_sparse + (1 if rare or late else -1), 0, _MAX_SPARSE)


## Adapts to a sample that is about to become the newest.
func _follow(gap: float, late: float) -> void:
	var stalled := late > 0.0 and late > _coast() and late < gap + _MAX_INTERVAL # or else the sample itself is long overdue

	# A gap that has halted the object is either a new rate or a short stop. It counts as the rate until the next gap
	# tells which.
	var interval := _interval
	if not _is_pause(gap):
		gap = minf(gap, _MAX_INTERVAL)
		interval = gap if stalled or _stalled else _interval + (gap - _interval) / _AVERAGED_GAPS

	var rare := delay > 0.0 and interval > maxf(0.75 * delay, _FREQUENT)
	var target := 2.0 * interval - 1.5 * delay if rare else 0.0 # this bridges a lost sample

	if _stalled and not rare and _lag > 0.0: # it was a stop
		_start_glide(late, _MAX_GLIDE)
		_lag = 0.0
	elif late > 0.0:
		_start_glide(late, 2.0 * late)
		if stalled: # it goes on from where it has waited
			_lag += clampf(target - _lag, 0.0, late - _beyond(late))
	_interval = interval
	_target_lag = target
	_stalled = stalled
	_from = INF


## Starts a glide from where the object was shown last.
func _start_glide(late: float, wanted: float) -> void:
	var length := minf(maxf(wanted, _glide_end - _drawn), _MAX_GLIDE)
	_glide_from = at(_drawn)
	_glide_to = _glide_from
	if late > 0.0 and late < _coast():
		_glide_to = lerp(_places[0], _places[1], 1.0 + (_beyond(late) + length) / _moving_time())
	_glide_start = _drawn
	_glide_end = _drawn + length


func _drop_first() -> void:
	_intervals.erase(_times[0])
	_times.remove_at(0)
	_places.remove_at(0)
