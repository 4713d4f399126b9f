class_name OtpdError
extends RefCounted
## Why a request failed, or why a session ended.
##
## The generated script has all codes and reasons by name, as [code]Game.Code[/code] and [code]Game.Reason[/code]. The constants here are
## those that the addon gives itself.

const NO_OBJECT = 1
const NO_FIELD = 4
const CONSTRAINT = 6
const DENIED = 11
const TIMEOUT = 16
const UNKNOWN = 18
const OVERLOAD = 21
const HANDLER = 22
const CLOSED = 30
const PLACE = 32

## The name of each code, by its number. A newer server may have more.
const _CODE_NAMES: Array[String] = [
	"OK", "NoObject", "Exists", "NoClass", "NoField", "Value", "Constraint", "Unset", "Required", "Cycle",
	"OtherPartition", "Denied", "Unique", "Conflict", "Epoch", "Away", "Timeout", "Gone", "Unknown", "NotReady",
	"Schema", "Overload", "Handler", "NoAI", "LinkLost", "Malformed", "Active", "NotDB", "NoParent", "Rate", "Closed",
	"NoOwner", "Place", "ReadOnly", "DiskFull", "DBError", "Full", "Asleep",
]

## A sentence for people. If the game's server has refused a call, it is the text of its error.
var message: String
## Why a request failed. 0: the session has ended.
var code: int
## Why the session ended. 0: it has not, or its connection is lost.
var reason: int
## Set this on the error that your login function returns to have it run again, as after a failure of the network.
var retry := false


func _init(p_message: String, p_code := 0, p_reason := 0) -> void:
	message = p_message
	code = p_code
	reason = p_reason
	if message:
		return
	if is_unknown():
		message = "No answer came, so the outcome is unknown (code %d)." % code
	elif code > 0 and code < _CODE_NAMES.size():
		message = "The server refused the request with code %d (%s)." % [code, _CODE_NAMES[code]]
	elif code:
		message = "The server refused the request with code %d." % code
	elif reason:
		message = "The server ended the session with reason %d." % reason
	else:
		message = "The connection to the server is lost."


## Whether the request may have been carried out all the same. Check that before you repeat a payment.
func is_unknown() -> bool:
	return code in [17, UNKNOWN, 24] # Gone, LinkLost


## When the maintenance that has ended the session should be over, in Unix seconds. 0 for other reasons, and if it is late.
func until() -> int:
	const MAINTENANCE = 156
	const HEAD = "down for maintenance until "
	if reason != MAINTENANCE or not message.match(HEAD + "????-??-?? ??:?? UTC*"):
		return 0
	return Time.get_unix_time_from_datetime_string(message.trim_prefix(HEAD).get_slice(" UTC", 0) + ":00")


## Whether a request that failed in a new session may succeed in a moment. After a restart, the agent is there before the game.
func _not_ready() -> bool:
	# Away, Timeout, Gone, Unknown, NotReady, Overload, NoAI, LinkLost, NoParent, Rate, Closed, ReadOnly, DiskFull, DBError
	return code in [15, 16, 17, 18, 19, 21, 23, 24, 28, 29, 30, 33, 34, 35]


## Whether the cluster is not ready. Overload and Rate do not count: the server works then, and has refused.
func _is_outage() -> bool:
	return _not_ready() and code not in [OVERLOAD, 29]


func _to_string() -> String:
	return message
