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

## What a player is told about each reason, as in wire/codes.go.
const _SENTENCES: Dictionary[int, String] = {
	1: "The server is full. Please try again later.",
	100: "You are playing in another window, or on another device.",
	106: "The game has run into an error. Please start it again.",
	107: "The game has run into an error. Please start it again.",
	108: "The game has run into an error. Please start it again.",
	109: "The game has run into an error. Please start it again.",
	113: "Please sign in again.",
	115: "The game has run into an error. Please start it again.",
	117: "The game has run into an error. Please start it again.",
	118: "The game has run into an error. Please start it again.",
	119: "The game has run into an error. Please start it again.",
	124: "The game has been updated. Please load the new version.",
	125: "The game has been updated. Please load the new version.",
	126: "The server is still starting. Please try again in a moment.",
	127: "The game has run into an error. Please start it again.",
	128: "The connection to the server was interrupted.",
	153: "Your session was interrupted.",
	154: "You were removed from the game.",
	155: "The server is shutting down. Please try again in a moment.",
	156: "The game is down for maintenance.",
	345: "The connection to the server was interrupted.",
	346: "Your connection is too slow for the game at the moment.",
	347: "You have sent too much at once. Please try again in a moment.",
	348: "The server has run into an error. Please try again later.",
	349: "The game cannot be played from this website.",
}

## What has happened, for you: it may name a field or a session. If the game's server has refused a call, it is the
## text of its error.
var message: String
## What to show to the player: the game's own words, the text of a kick, ban, mute or maintenance, or else a sentence
## in English.
var for_player: String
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
	for_player = message if message and _is_for_player() else _explain()
	if message:
		return
	if is_unknown():
		message = "No answer came, so the outcome is unknown (code %d)." % code
	elif code > 0 and code < _CODE_NAMES.size():
		message = "The server refused the request with code %d (%s)." % [code, _CODE_NAMES[code]]
	elif code:
		message = "The server refused the request with code %d." % code
	else:
		message = for_player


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


## Whether the game or an operator has written the message for the player.
func _is_for_player() -> bool:
	if code == 0:
		return reason in [154, 156] or (reason >= 500 and reason <= 999) # Kicked, Maintenance
	if code == DENIED:
		return message.begins_with("you are muted") or message.begins_with("this account is banned")
	return code == HANDLER


func _explain() -> String:
	if code == 0 and reason == 0:
		return "The connection to the server is lost."
	if code == 0:
		return _SENTENCES.get(reason, "The server has ended your session (reason %d)." % reason)
	if is_unknown():
		return "The connection was interrupted, so that may not have worked."
	if code == 29: # Rate
		return "That was too fast. Please try again in a moment."
	if _not_ready():
		return "The server cannot do that right now. Please try again in a moment."
	return "That is not possible right now."


func _to_string() -> String:
	return message
