class_name OtpdInterest
extends RefCounted
## Shows the objects in some zones. It stays open, also in a new session, until you close it.

## A new session could not open it again. It is closed now.
@warning_ignore("unused_signal")
signal dropped(why: OtpdError)

const _Interests = preload("internal/interests.gd")

## Why it could not be opened, or null.
var error: OtpdError

var _interests: _Interests
@warning_ignore("unused_private_class_variable")
var _handle := 0


## Shows other zones instead. Objects that are in both stay in view.
func alter(parent: String, zones: Array[int]) -> OtpdRequest:
	return _interests.ask(self, {"parent": parent, "zones": zones.duplicate()})


func close() -> OtpdRequest:
	return _interests.remove(self)
