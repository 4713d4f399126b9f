extends SceneTree
## Prints the lines of tiles/testdata/vectors.txt, which is the argument, with the results of OtpdTiles.


func _initialize() -> void:
	var tiles: OtpdTiles
	var lines: PackedStringArray = []

	for line in FileAccess.get_file_as_string(OS.get_cmdline_user_args()[0]).split("\n"):
		var question := line.get_slice(" = ", 0)
		var words := question.split(" ")
		var numbers := Array(words.slice(1))

		match words[0]:
			"world":
				tiles = OtpdTiles.new(func(x: int, y: int) -> bool: return words[1 + (y & 7)][x & 7] == "#")
			"slide":
				line = "%s = %s" % [question, _text(tiles.slide.callv(numbers.map(_number)))]
			"ray":
				var end: OtpdTiles.RayEnd = tiles.ray.callv(numbers.map(_number))
				line = "%s = %s %s" % [question, _text(end), "clear" if end.clear else "blocked"]
		lines.append(line)

	print("\n".join(lines))
	quit()


func _number(bits: String) -> float:
	var bytes := bits.hex_decode()
	bytes.reverse()
	return bytes.decode_double(0)


func _text(end: OtpdTiles.End) -> String:
	var bytes := PackedFloat64Array([end.y, end.x]).to_byte_array()
	bytes.reverse()
	return bytes.hex_encode().insert(16, " ")
