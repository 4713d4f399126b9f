class_name OtpdSmoother
extends RefCounted
## Gives the place of a moving object between the places that were sent.
##
## Samples carry the server's time at which they were true, in seconds as [method OtpdClient.now] has it. The object is shown a little late,
## so that there nearly always is a sample on either side. A place is anything that [method @GlobalScope.lerp] takes, such as a Vector2.

const _MOST_SAMPLES = 32
const _DEFAULT_DELAY = 0.2

## How late the object is shown, in seconds.
var delay := _DEFAULT_DELAY

var _times: PackedFloat64Array
var _places := []
## The only sample is from [method reset].
var _snapshot := false
## The stretch that [method at] has used last. Most frames fall into the same one.
var _from := INF
var _until := INF
var _a: Variant
var _b: Variant


## Puts the object at a place where it stands.
func reset(time: float, place: Variant) -> void:
	_times = [time]
	_places = [place]
	_snapshot = true
	_from = INF


## Adds where the object was at a time. A sample may come late, twice or out of order.
func add(time: float, place: Variant) -> void:
	# A snapshot has the time of its arrival, so what follows it is newer, whatever its time.
	if _snapshot and time <= _times[0]:
		_times[0] = time - maxf(delay, _DEFAULT_DELAY)
	_snapshot = false
	var i := _times.bsearch(time)
	if i < _times.size():
		if _times[-1] == time: # inputs that were held up are used at the same time
			_places[i] = place
			_from = INF
		if i == 0 or _times[i] == time:
			return
		_from = INF
	_times.insert(i, time)
	_places.insert(i, place)
	if _times.size() > _MOST_SAMPLES:
		_drop_first()


## Returns where to show the object at a time of the server, or null before the first sample.
func at(now: float) -> Variant:
	var t := now - delay
	if t > _from and t <= _until:
		return lerp(_a, _b, (t - _from) / (_until - _from))
	while _times.size() > 2 and _times[1] <= t:
		_drop_first()
	if _times.size() < 2 or t <= _times[0]:
		return _places[0] if _places else null
	_a = _places[0]
	_b = _places[1]
	_until = _times[1]
	# An object whose last sample is old has stood until shortly before the next one.
	_from = _until - delay if _until - _times[0] > 5 * delay else _times[0]
	if t <= _until:
		return lerp(_a, _b, maxf(0, (t - _from) / (_until - _from)))
	# Without a next sample it goes on for a moment, and then returns to the last one.
	var late := t - _until
	var ahead := minf(minf(late, delay), 6 * delay - late)
	return lerp(_a, _b, 1 + ahead / (_until - _from)) if ahead > 0 else _b


func _drop_first() -> void:
	_times.remove_at(0)
	_places.remove_at(0)
