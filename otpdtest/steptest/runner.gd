extends SceneTree
## Repeats the server's steps with a game's static function step, as OtpdPredictor applies it. See clients.go.

const Encoded = preload("res://addons/otpd/internal/encoded.gd")
const Reader = preload("res://addons/otpd/internal/reader.gd")
const Schema = preload("res://addons/otpd/internal/schema.gd")
const Type = preload("res://addons/otpd/internal/type.gd")
const Classes = preload("res://game.gd")


func _initialize() -> void:
	var work := OS.get_cmdline_user_args()[0]
	var job: Dictionary = JSON.parse_string(FileAccess.get_file_as_string(work.path_join("job.json")))
	var rules := load(ProjectSettings.localize_path(job.file))
	var step := Callable(rules, "step")
	if job.data != null:
		step = step.bind(job.data)

	var schema := Schema.new(Classes.SCHEMA, Classes.BINDINGS)
	var body: Schema.Field
	var input_type: Type
	for f: Schema.Field in schema.kinds[job.className].by_name.values():
		if f.predicted:
			body = f
		if f.input:
			input_type = f.type.members[1].element

	var results: Array[String] = []
	for s: Dictionary in job.steps:
		var before: OtpdStruct = _decode(s.Before, body.type)
		var changed: Variant = step.call(before.duplicate(), _decode(s.Input, input_type))
		var after := Encoded.of_type(body, body.type, changed, before)
		results.append(s.Before if after.error else after.bytes.hex_encode())

	FileAccess.open(work.path_join("results.json"), FileAccess.WRITE).store_string(JSON.stringify(results))


func _decode(hex: String, type: Type) -> Variant:
	return type.read(Reader.new(hex.hex_decode()))
