extends RefCounted
## The entries of maps and lists: patches that bring single ones, and which of them have changed.

const Reader = preload("reader.gd")
const Type = preload("type.gd")
const Values = preload("values.gd")


## Reads a patch, and returns [param base] with its changes.
static func patched(t: Type, base: Variant, r: Reader) -> Variant:
	var patch := Reader.new(r.bytes())
	patch.integer() # the checksum of the base
	var value: Variant
	if t.form == Type.Is.MAP:
		value = _patched_map(t, base, patch)
	else:
		value = _patched_list(t, base, patch)
	if patch.problem:
		r.fail("valid patch")
	return value


static func _patched_map(t: Type, base: Dictionary, patch: Reader) -> Dictionary:
	var map := base.duplicate()
	var sorted := true
	for i in patch.map():
		var key := patch.text()
		if patch.nil():
			map.erase(key)
		else:
			sorted = sorted and map.has(key)
			map[key] = t.element.read(patch)
	if not sorted:
		map.sort() # as in a whole value
	map.make_read_only()
	return map


static func _patched_list(t: Type, base: Array, patch: Reader) -> Array:
	var list := []
	var from := 0
	for i in patch.array():
		patch.array()
		var until := from + patch.integer() - list.size()
		list.append_array(base.slice(from, until))
		from = until + patch.integer()
		for k in patch.array():
			list.append(t.element.read(patch))
	list.append_array(base.slice(from))
	return t.make_list(list)


## Returns [key, new value, old value] for each entry in which two values differ. What an added or removed one lacks is null.
static func changes(t: Type, old: Variant, now: Variant) -> Array[Array]:
	var all: Array[Array] = []
	if t.form == Type.Is.MAP:
		var a: Dictionary = old
		var b: Dictionary = now
		var keys := a.merged(b).keys()
		keys.sort()
		for key: String in keys:
			if not Values.same(a.get(key), b.get(key)):
				all.append([key, b.get(key), a.get(key)])
		return all
	for run in splices(old, now, t.kind == "array", Values.same):
		for k in maxi(run.z, run.w):
			var change := [run.y + mini(k, run.w), now[run.y + k] if k < run.w else null, old[run.x + k] if k < run.z else null]
			if not Values.same(change[1], change[2]):
				all.append(change)
	return all


## Returns the runs in which two lists differ: z elements from x in a, and w elements from y in b. With [param fixed], no element
## changes its place.
static func splices(a: Array, b: Array, fixed: bool, equal: Callable) -> Array[Vector4i]:
	var runs: Array[Vector4i] = []
	var i := 0
	var m := a.size()
	var n := b.size()
	while i < mini(m, n) and equal.call(a[i], b[i]):
		i += 1
	while i < mini(m, n) and equal.call(a[m - 1], b[n - 1]):
		m -= 1
		n -= 1
	var agree := func(x: int, y: int) -> bool: return x < m and y < n and equal.call(a[x], b[y])
	var j := i
	while i < m or j < n:
		var run := Vector4i(i, j, m - i, n - j)
		for d in range(1, maxi(m - i, n - j)):
			if agree.call(i + d, j + d):
				run = Vector4i(i, j, d, d)
			elif not fixed and agree.call(i + d, j):
				run = Vector4i(i, j, d, 0)
			elif not fixed and agree.call(i, j + d):
				run = Vector4i(i, j, 0, d)
			else:
				continue
			break
		runs.append(run)
		i += run.z
		j += run.w
		while agree.call(i, j):
			i += 1
			j += 1
	return runs
