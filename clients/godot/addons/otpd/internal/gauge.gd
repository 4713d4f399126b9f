extends RefCounted
## Measures the delay that a link needs. While nothing moves, it keeps its result. Times are milliseconds.


## The client's clocks at one moment.
class Reading:
	## It never jumps.
	var local: float
	## An estimate, which may be corrected.
	var server: float
	var round_trip: float


## The gauge sums up the samples of each period, of which it reads at most MAX_AGES, and keeps the last periods.
const PERIOD = 250.0
const PERIODS = 16
const MAX_AGES = 512
## How much older than a round trip a sample counts at most. Beyond that, this link is not the cause.
const AGE_SLACK = 150.0
## The reserve is the part of the delay that waits for the next sample, and for the one after a lost one.
const FIRST_RESERVE = 100.0
const MAX_RESERVE = 250.0
const MAX_DELAY = 1000.0
## A reserve beyond the first must not make a shot older than this on arrival. The server rewinds by 500.
const MAX_SHOT_AGE = 450.0

## The current period: its start, the ages of its samples, and their longest interval.
var _began := 0.0
var _arrivals: PackedFloat64Array
var _interval := 0.0
## One number for each past period, oldest first, and what counts of them.
var _ages: PackedFloat64Array
var _reserves: PackedFloat64Array
var _usual_age := 0.0
var _usual_reserve := FIRST_RESERVE


func add(c: Reading, sample_age: float, interval: float) -> void:
	if _arrivals and c.local - _began >= PERIOD:
		_end_period()
	if _arrivals.is_empty():
		_began = c.local

	if _arrivals.size() < MAX_AGES:
		_arrivals.append(clampf(sample_age, 0, c.round_trip + AGE_SLACK))
	_interval = maxf(_interval, interval)


## How old a slow sample is when it arrives.
func age(c: Reading) -> float:
	return _usual_age if _ages else c.round_trip / 2


func delay(c: Reading) -> float:
	var room := maxf(MAX_SHOT_AGE - c.round_trip / 2 - age(c), FIRST_RESERVE)
	return minf(age(c) + minf(_usual_reserve, room), MAX_DELAY)


func _end_period() -> void:
	_ages.append(_high(_arrivals))
	_reserves.append(minf(2 * _interval, MAX_RESERVE))
	if _ages.size() > PERIODS:
		_ages.remove_at(0)
		_reserves.remove_at(0)

	_usual_age = _high(_ages)
	_usual_reserve = _high(_reserves)
	_arrivals.clear()
	_interval = 0


## Returns the greatest number after leaving out the top eighth.
static func _high(numbers: PackedFloat64Array) -> float:
	var sorted := numbers.duplicate()
	sorted.sort()
	return sorted[-1 - (sorted.size() >> 3)]
