extends RefCounted
## A short connection which shows that the client reaches another daemon. The session may follow.

const Link = preload("link.gd")

var _link: Link
## The only frame, until it is sent.
var _frame: PackedByteArray


func begin(link: Link, frame: PackedByteArray) -> void:
	_link = link
	_frame = frame


func poll(now: float) -> void:
	if not _link:
		return

	_link.poll(now)
	if _link.state == Link.State.CLOSED or now > _link.deadline:
		end()
	elif _link.state == Link.State.OPEN and not _frame.is_empty():
		_link.send(_frame)
		_frame = PackedByteArray()


func end() -> void:
	_link = null
