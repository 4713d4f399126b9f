extends RefCounted
## Compares and copies the values of fields.


## NaN equals itself.
static func same(a: Variant, b: Variant) -> bool:
	if is_same(a, b):
		return true
	if typeof(a) != typeof(b):
		return false
	if a is OtpdStruct:
		return same((a as OtpdStruct)._all(), (b as OtpdStruct)._all())
	if a is Array or a is Dictionary:
		if len(a) != len(b):
			return false
		for k: Variant in a if a is Dictionary else range(len(a)):
			if (b is Dictionary and k not in b) or not same(a[k], b[k]):
				return false
		return true
	return a == b or (a is float and is_nan(a) and is_nan(b))


## Returns a deep copy that is not read-only.
static func copy(v: Variant) -> Variant:
	if v is OtpdStruct:
		return (v as OtpdStruct).duplicate()
	if v is PackedByteArray:
		return (v as PackedByteArray).duplicate()
	if v is Array:
		var list := (v as Array).duplicate()
		for i in list.size():
			list[i] = copy(list[i])
		return list
	if v is Dictionary:
		var map := (v as Dictionary).duplicate()
		for k: Variant in map:
			map[k] = copy(map[k])
		return map
	return v
