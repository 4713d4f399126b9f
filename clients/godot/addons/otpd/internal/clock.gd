extends RefCounted
## Knows the server's time, in seconds. Each answer to a ping bounds the difference of the clocks; all of them together decide.

## How far two clocks are trusted to run apart.
const DRIFT = 5e-5

## The server's time minus [method local]. Before the first answer it is the system's.
var offset := Time.get_unix_time_from_system() - local()
## Of the last ping, without its time at the server; -1 before the first answer.
var round_trip := -1.0

var _low := -INF
var _high := INF
var _at := 0.0


## A time that never jumps.
static func local() -> float:
	return Time.get_ticks_usec() * 1e-6


## A ping left at t1 and was answered at t4 by the local clock. It came at t2 and left at t3 by the server's.
func sample(t1: float, t2: float, t3: float, t4: float) -> void:
	if t4 < t1 or t3 < t2:
		return
	var slack := (t4 - _at) * DRIFT
	_low = maxf(t3 - t4, _low - slack)
	_high = minf(t2 - t1, _high + slack)
	if _low > _high: # a clock has jumped
		_low = t3 - t4
		_high = t2 - t1
	_at = t4
	offset = (_low + _high) / 2
	round_trip = maxf(0, t4 - t1 - (t3 - t2))
