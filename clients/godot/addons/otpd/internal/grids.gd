extends RefCounted
## The grids that parents have, which decide in which zone a position is.

const Reader = preload("reader.gd")

## The zone of a position outside of the grid.
const OUTSIDE = -1


class Grid:
	var start: int
	var cols: int
	var rows: int
	var cell: float
	var hysteresis: float


var by_parent: Dictionary[String, Grid]


func on_ground(r: Reader) -> void:
	var parent := r.id()
	by_parent.erase(parent)
	if r.nil():
		return
	var g := Grid.new()
	r.array()
	g.start = r.integer()
	g.cols = r.integer()
	g.rows = r.integer()
	g.cell = r.real()
	r.integer() # the radius
	g.hysteresis = r.real()
	by_parent[parent] = g


## Returns the zone of an object that walks to (x, y).
func next_zone(parent: String, zone: int, x: float, y: float) -> int:
	var g: Grid = by_parent.get(parent)
	if not g or zone < g.start or zone >= g.start + g.cols * g.rows:
		return zone
	var col := x / g.cell + g.cols / 2.0
	var row := y / g.cell + g.rows / 2.0
	var h := g.hysteresis / g.cell
	var in_col := (zone - g.start) % g.cols
	@warning_ignore("integer_division")
	var in_row := (zone - g.start) / g.cols
	if col >= in_col - h and col <= in_col + 1 + h and row >= in_row - h and row <= in_row + 1 + h:
		return zone
	if not (col >= 0 and col < g.cols and row >= 0 and row < g.rows):
		return OUTSIDE
	return g.start + floori(row) * g.cols + floori(col)


## Whether a step that ends outside of the grid counts: the game has put the object there, and the step leads no further out.
func returns(parent: String, zone: int, from_x: float, from_y: float, x: float, y: float) -> bool:
	var g: Grid = by_parent[parent]
	return next_zone(parent, zone, from_x, from_y) == OUTSIDE and is_finite(x + y) and _beyond(g, x, y) <= _beyond(g, from_x, from_y)


## The square of the distance from the grid.
static func _beyond(g: Grid, x: float, y: float) -> float:
	return maxf(0, absf(x) - g.cols * g.cell / 2) ** 2 + maxf(0, absf(y) - g.rows * g.cell / 2) ** 2
