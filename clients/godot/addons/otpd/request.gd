class_name OtpdRequest
extends RefCounted
## A write, an event, or a change of an interest. Most games need not look at it.

## Emitted once, unless [member done] was true from the start. [method wait] covers both.
signal finished

var done := false
## Why it failed, or null. It is set at once if the addon has refused the request, and later if the server does.
var error: OtpdError


## Waits for the server's answer, and returns [member error].
func wait() -> OtpdError:
	if not done:
		await finished
	return error
