class_name OtpdDrawn
extends RefCounted
## An object as an [OtpdTimeline] shows it. It is the same instance in every frame, so a scene can keep it.

## A projectile of [method OtpdPredictor.launch] has got its [member object]. That happens once, when the server's
## object arrives. In a fan it happens when the object's first step shows which projectile it is, or when it has
## stood still or left instead.
@warning_ignore("unused_signal")
signal confirmed

const _Playback = preload("internal/playback.gd")
const _Schema = preload("internal/schema.gd")
const _Shape = preload("internal/shape.gd")
const _Track = preload("internal/track.gd")

## It has the newest fields, and may have left already. A launched projectile has none until it is [signal confirmed].
var object: OtpdObject
## The field with the keyword [code]position[/code] in this frame, with its floats interpolated. An object that this
## client predicts or moves itself is at its present position.
var position: OtpdStruct:
	get:
		_place()
		return _position
## The members X and Y of [member position]. In a crowd it is faster, because it makes no struct.
var point: Vector2:
	get:
		if _track.flight or not object or object._entry.owned:
			return _shape.sample(position).point
		return _track.point_at(_play.now)
## The id of the object to which [member position] is relative.
var parent: String:
	get:
		_place()
		return _parent

var _play: _Playback
var _track: _Track
var _kind: _Schema.Kind
var _shape: _Shape

var _position: OtpdStruct
var _parent: String
## The revision of _play in which these two were read from the track.
var _revision := -1
## Of a launched projectile: the game's function, and its last result.
var _flight: Callable
var _flown: OtpdStruct


func _init(play: _Playback, kind: _Schema.Kind, shape: _Shape) -> void:
	_play = play
	_kind = kind
	_shape = shape


func _place() -> void:
	var owned := object != null and object._entry.owned
	var predictor: OtpdPredictor = object._entry.predictor.get_ref() if owned and object._entry.predictor else null

	if predictor:
		if not _position or (object.here and not _track.newest.orphan):
			_position = predictor.shown
		_parent = _track.newest.parent
	elif owned and _kind.position.send:
		_position = object._values[_kind.position.name]
		_parent = object.parent
	elif _revision != _play.revision:
		_revision = _play.revision
		_position = _track.at(_play.now, _shape.between)
		_parent = _track.drawn_parent


## Returns the predicted position at an age in milliseconds. It stops changing if the shooter's scene is freed.
func _fly(age: float) -> OtpdStruct:
	if _flight.is_valid():
		_flown = _flight.call(age / 1000)
	return _flown
