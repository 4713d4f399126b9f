class_name OtpdTiles
extends RefCounted
## Sliding and rays on square tiles: the twin of the Go package tiles, whose comments explain the steps.
##
## The arithmetic is the same operation by operation, so that a client predicts a step to the last bit. That is why
## nothing here is a Vector2, which has only 32 bits. Lengths are in tiles. A point is valid if both coordinates are
## between -1e9 and 1e9.

const _MAX_COORDINATE = 1e9
const _MAX_MOVE = 256.0
const _MAX_RADIUS = 8.0
const _MAX_PART = 0.25
const _MAX_RAY = 4096
const _GAP = 0.01
const _ROUNDING = 0.0075
const _FLUSH = 1e-6


## Where a body or a ray ends.
class End:
	var x: float
	var y: float

	func _init(end_x: float, end_y: float) -> void:
		x = end_x
		y = end_y


class RayEnd extends End:
	## No wall was in the way.
	var clear := false


var _blocks: Callable


## [param blocks] takes the ints x and y, and returns whether that tile blocks. It is also asked about tiles outside of
## the map.
func _init(blocks: Callable) -> void:
	_blocks = blocks


## Returns where a body ends up that is at (x, y), and tries to move by (dx, dy). The body is a square that extends
## [param radius] to each side. It stops 0.01 before a wall, and keeps the part of its move that runs along the wall.
##
## A move of more than 256 along an axis is shortened to that, and the radius is brought between 0.01 and 8. The body
## stays if its position is not valid, or if the move or the radius is NaN or infinite.
func slide(x: float, y: float, dx: float, dy: float, radius: float) -> End:
	var at := End.new(x, y)
	if not (_has_map() and _valid(x, y) and is_finite(dx) and is_finite(dy) and is_finite(radius)):
		return at
	radius = clampf(radius, _GAP, _MAX_RADIUS)

	var longest := maxf(absf(dx), absf(dy))
	if longest > _MAX_MOVE:
		dx = dx / longest * _MAX_MOVE
		dy = dy / longest * _MAX_MOVE
		longest = _MAX_MOVE

	var parts := ceili(longest / _MAX_PART)
	for i in parts:
		at.x = _advance(at.x, at.y, dx / parts, radius, _covered(y, at.y, radius), true)
		at.y = _advance(at.y, at.x, dy / parts, radius, _covered(x, at.x, radius), false)
	return at


## Follows the straight line between two points. If it is not clear, then it ends where it meets the first wall, moved
## 0.01 into the last free tile. A line exactly through a corner is blocked by any of the four tiles there.
##
## A ray that has entered 4,096 tiles ends as if the next one were a wall. It ends at its start if that is in a wall,
## or if either point is not valid.
func ray(from_x: float, from_y: float, to_x: float, to_y: float) -> RayEnd:
	if not _has_map():
		return RayEnd.new(from_x, from_y)
	if not _valid(from_x, from_y) or not _valid(to_x, to_y) or _blocks.call(floori(from_x), floori(from_y)):
		return RayEnd.new(from_x, from_y)

	var origin := End.new(to_x, to_y) if to_x < from_x else End.new(from_x, from_y)
	var dx := to_x - from_x
	var dy := to_y - from_y
	var tile := Vector2i(floori(from_x), floori(from_y))
	var last := Vector2i(floori(to_x), floori(to_y))
	var entered := 0

	while tile != last:
		var next := last.clamp(tile - Vector2i.ONE, tile + Vector2i.ONE)
		var edge_x := float(maxi(tile.x, next.x))
		var edge_y := float(maxi(tile.y, next.y))

		if next.x != tile.x and next.y != tile.y:
			var time_x := (edge_x - origin.x) / dx
			var time_y := (edge_y - origin.y) / dy
			if time_x < time_y:
				next.y = tile.y
			elif time_y < time_x:
				next.x = tile.x

		if entered < _MAX_RAY and _can_step(tile, next):
			tile = next
			entered += 1
		elif next.x != tile.x:
			return _inside(tile, edge_x, from_y + (edge_x - from_x) * dy / dx)
		else:
			return _inside(tile, from_x + (edge_y - from_y) * dx / dy, edge_y)

	var end := RayEnd.new(to_x, to_y)
	end.clear = true
	return end


## Whether the game's function can be called. Its loss is reported once.
func _has_map() -> bool:
	if not _blocks.is_valid() and not _blocks.is_null():
		_blocks = Callable()
		push_error("otpd: The object of the function that was given to OtpdTiles was freed, so every tile blocks.")
	return _blocks.is_valid()


static func _valid(x: float, y: float) -> bool:
	return absf(x) <= _MAX_COORDINATE and absf(y) <= _MAX_COORDINATE


## Returns the first and last tile along one axis that a body may cover once its position is rounded.
static func _covered(start: float, at: float, radius: float) -> Vector2i:
	var low := maxf(at - _ROUNDING, start) if at >= start else at - _ROUNDING
	var high := minf(at + _ROUNDING, start) if at <= start else at + _ROUNDING
	return Vector2i(floori(low - radius + _FLUSH), floori(high + radius - _FLUSH))


## Moves a body along one axis, up to the first blocked row or column ahead of its center.
func _advance(at: float, aside: float, by: float, radius: float, across: Vector2i, along_x: bool) -> float:
	var center := Vector2i(floori(at), floori(aside))
	var to := at + by
	var reach := radius + _GAP

	if by > 0:
		for i in range(floori(at) + 1, floori(to + reach) + 1):
			if _blocked(i, across, center, along_x):
				return maxf(at, minf(to, i - reach))
	elif by < 0:
		for i in range(floori(at) - 1, floori(to - reach) - 1, -1):
			if _blocked(i, across, center, along_x):
				return minf(at, maxf(to, i + 1 + reach))
	return to


## Returns whether a column, or else a row, blocks a body. A wall that its side already reaches into does not count.
## The first member of center is along its way.
func _blocked(line: int, across: Vector2i, center: Vector2i, column: bool) -> bool:
	for i in range(across[0], across[1] + 1):
		if _wall(line, i, column) and (i == center[1] or not _wall(center[0], i, column)):
			return true
	return false


func _wall(along: int, aside: int, along_x: bool) -> bool:
	return _blocks.call(along, aside) if along_x else _blocks.call(aside, along)


## Returns whether a neighboring tile is free, and can be reached without cutting a corner.
func _can_step(from: Vector2i, to: Vector2i) -> bool:
	if from.x == to.x or from.y == to.y:
		return not _blocks.call(to.x, to.y)
	return not (_blocks.call(to.x, to.y) or _blocks.call(to.x, from.y) or _blocks.call(from.x, to.y))


static func _inside(tile: Vector2i, x: float, y: float) -> RayEnd:
	return RayEnd.new(clampf(x, tile.x + _GAP, tile.x + 1 - _GAP), clampf(y, tile.y + _GAP, tile.y + 1 - _GAP))
