extends RefCounted
## The pattern of a string field. RegEx differs from Go's regular expressions, so this runs the automaton that the daemon has compiled.
## It takes at most one test for each character and step.

const NUL = 0xffff # see Reader.NUL
const END = -1

## Each is the text of an assertion, or the sorted bounds of a set: the first code point of each range, and the one after its last.
var _tests := []
## Each is an index into _tests, then the steps that follow if the test passes. Step 0 is the first; -1 is the match.
var _steps: Array[PackedInt32Array] = []


func _init(program: Dictionary) -> void:
	for test: String in program.tests:
		if test.begins_with("["):
			_tests.append(_bounds(test))
		else:
			_tests.append(test)
	for step: Array in program.steps:
		_steps.append(PackedInt32Array(step))


func matches(text: String) -> bool:
	var now: Array[int] = [0]
	var before := END
	for at in text.length() + 1:
		var c := text.unicode_at(at) if at < text.length() else END
		var next: Array[int] = []
		var seen := {}
		while not now.is_empty():
			var step: int = now.pop_back()
			if step < 0 and c == END:
				return true
			if step < 0 or seen.has(step):
				continue
			seen[step] = true
			var test: Variant = _tests[_steps[step][0]]
			if test is PackedInt32Array:
				var bounds: PackedInt32Array = test
				if bounds.bsearch(0 if c == NUL else c, false) & 1:
					next.append_array(_steps[step].slice(1))
			elif _holds(test, before, c):
				now.append_array(_steps[step].slice(1))
		now = next
		before = c
	return false


## Parses a set such as [a-z\u{e4}].
static func _bounds(test: String) -> PackedInt32Array:
	var bounds := PackedInt32Array()
	var at := 1
	while at < test.length() - 1:
		var last := test[at] == "-"
		at += int(last)
		var c := test.unicode_at(at)
		if test[at] == "\\":
			var end := test.find("}", at)
			c = test.substr(at + 3, end - at - 3).hex_to_int()
			at = end
		at += 1
		if last:
			bounds[-1] = c + 1
		else:
			bounds.append_array([c, c + 1])
	bounds.sort()
	return bounds


static func _holds(assertion: String, before: int, after: int) -> bool:
	match assertion:
		"^":
			return before == END
		"$":
			return after == END
		r"(?<![^\n])":
			return before == END or before == 10
		r"(?![^\n])":
			return after == END or after == 10
		r"\b", r"\B":
			return (_in_word(before) != _in_word(after)) == (assertion == r"\b")
	return true


static func _in_word(c: int) -> bool:
	return c > 0 and c < 128 and ("_" + char(c)).is_valid_ascii_identifier()
