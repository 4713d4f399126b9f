extends RefCounted
## A handle of the native library, as otpd.h describes it. This script also parses without the library.

enum { CONNECTING, OPEN, CLOSED }

const CLASS = &"OtpdNative"
## OTPD_ERR_CLOSED.
const ENDED = -4
## How many bytes one poll takes at most, so that a fast server cannot keep the frame from ending.
const TAKE_AT_MOST = 1 << 20

var _handle := 0
var _buffer := PackedByteArray()


static func is_present() -> bool:
	return ClassDB.class_exists(CLASS)


func _init(options: Dictionary) -> void:
	var text := JSON.stringify(options.merged({"link": true})).to_utf8_buffer()
	text.append(0)
	_handle = _call(&"open", text)


func _notification(what: int) -> void:
	# The script's own methods cannot be called any more, and at the end of the game the library may be gone.
	if what == NOTIFICATION_PREDELETE and ClassDB.class_exists(CLASS):
		ClassDB.class_call_static(CLASS, &"close", _handle, _buffer)


func state() -> int:
	var result := _call(&"state", _buffer)
	return CLOSED if result < 0 else result


## Returns false if the library refuses the frames. After the end of the connection, the reason is still to be read.
func send(frames: PackedByteArray) -> bool:
	return _call(&"send", frames) in [0, ENDED]


## Appends the messages that have arrived. Returns whether there were any.
func take(stream: PackedByteArray) -> bool:
	var before := stream.size()
	while stream.size() - before < TAKE_AT_MOST:
		var message := _read(&"receive")
		if message.is_empty():
			break
		stream.append_array(message)
	return stream.size() > before


func info() -> Dictionary:
	var text := _read(&"info").get_string_from_utf8()
	return JSON.parse_string(text) if text else {}


func close() -> void:
	_call(&"close", _buffer)


func _read(method: StringName) -> PackedByteArray:
	var length := _call(method, _buffer)
	while length >= _buffer.size():
		_buffer.resize(length + 1)
		length = _call(method, _buffer)
	return _buffer.slice(0, maxi(length, 0))


func _call(method: StringName, bytes: PackedByteArray) -> int:
	return ClassDB.class_call_static(CLASS, method, _handle, bytes)
