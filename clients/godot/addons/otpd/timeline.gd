class_name OtpdTimeline
extends RefCounted
## Shows the world slightly in the past, so that objects move evenly between the positions that arrive.
##
## It follows all objects that have a position, and chooses its delay to fit the link. Let a spawner give each of them a
## scene, with [member OtpdSpawner.use_timeline], or draw them yourself:
## [codeblock]
## for drawn in OtpdTimeline.of(game).all(Game.Arrow):
##     draw_circle(drawn.point, 2, Color.WHITE)
## [/codeblock]

## The timeline has reached the entry of an object, or a projectile was launched.
signal appeared(drawn: OtpdDrawn)
## An object has left and its last position has been drawn, or the server has made no object for a projectile.
signal disappeared(drawn: OtpdDrawn)

const _Clock = preload("internal/clock.gd")
const _Entry = preload("internal/entry.gd")
const _Playback = preload("internal/playback.gd")
const _Schema = preload("internal/schema.gd")
const _Session = preload("internal/session.gd")
const _Shape = preload("internal/shape.gd")
const _Track = preload("internal/track.gd")

## The client advances the timeline in each frame, before any scene's [method Node._process]. If you turn this off, call
## [method advance] yourself. The client then does so only when something has waited for two seconds.
var auto_advance := true
## The server time that the frame shows, in seconds since 1970. It is 0 before the first frame.
var now: float:
	get:
		return _play.now / 1000
## How many seconds the frame is behind the server's clock.
var delay: float:
	get:
		return _play.delay / 1000

var _session: _Session
var _play := _Playback.new()
var _shapes: Dictionary[_Schema.Kind, _Shape]
## Everything that is drawn or about to be, by the key of its track.
var _by_key: Dictionary[int, OtpdDrawn]
## The tracks of the objects that are here.
var _by_entry: Dictionary[_Entry, _Track]
## The projectiles without an object, and the members By and Input of the Origin that each waits for.
var _launched: Dictionary[_Track, Array]
## The projectiles whose object has entered and is not shown yet, because it may turn out to be another of its volley.
var _unconfirmed: Dictionary[_Track, OtpdObject]
## The server time of the picture on the screen, in milliseconds.
var _seen := 0.0


## Returns the timeline of a client. The first call starts it, and it lasts through all sessions.
static func of(client: OtpdClient) -> OtpdTimeline:
	return _of_session(client._session)


static func _of_session(session: _Session) -> OtpdTimeline:
	if not session.timeline:
		session.timeline = OtpdTimeline.new(session)
	return session.timeline


# The timeline learns of an entry after the game's handlers, and of a leave before them. So what those give to later
# surrounds all frames that show the object.
func _init(session: _Session) -> void:
	_session = session
	_play.appeared.connect(_on_appeared)
	_play.ended.connect(_on_ended)
	_play.exchanged.connect(_on_exchanged)
	session.view.entered.connect(_on_entered)
	session.view.leaving.connect(_on_leaving)
	session.view.interval_changed.connect(_take_interval)

	for e: _Entry in session.view.objects.values():
		_on_entered(e.object)


## Returns what the frame shows of a class, such as [code]Game.Arrow[/code], and of those that inherit from it.
func all(type: GDScript = OtpdObject) -> Array[OtpdDrawn]:
	var kind := _kind_of(type)
	var found: Array[OtpdDrawn] = []
	for track in _play.tracks:
		var drawn := _by_key[track.key]
		if type == OtpdObject or (kind and kind.name in drawn._kind.lineage):
			found.append(drawn)
	return found


## Call it in the handler of an entry, a leave, an event or a changed field. It calls [param effect] in the frame that
## draws that moment, unless the effect's node has been freed. Effects run in the order in which they were given.
func later(effect: Callable) -> void:
	_play.later(_read_clock(), effect)


## Starts a frame: moves [member now] on, and runs the effects that are due. Only needed without [member auto_advance].
func advance() -> void:
	_step()
	_mark_seen()


func _poll() -> void:
	if auto_advance or _play.overdue(_read_clock()):
		_step()
		_mark_seen.call_deferred() # during _process, the player still sees the frame before


func _step() -> void:
	for e: _Entry in _session.view.objects.values():
		if (e.owned or e.granted or e.pending) and e.kind.position: # the client's own writes emit no signals
			_update(e)
	_play.advance(_read_clock())

	for track: _Track in _unconfirmed.keys():
		if not track.is_undecided():
			_confirm(track)


func _mark_seen() -> void:
	_seen = _play.now


func _release() -> void:
	_play.clear()
	_by_key.clear()
	_by_entry.clear()
	_launched.clear()
	_unconfirmed.clear()


func _launch(type: GDScript, by: OtpdObject, input: int, flight: Callable, used: Callable) -> OtpdError:
	var kind := _kind_of(type)
	if not kind or not kind.position or not kind.by_name.has(&"origin"):
		return OtpdError.new("The class of a projectile needs a position and a field Origin.", OtpdError.NO_FIELD)
	var start: Variant = flight.call(0.0) if flight.is_valid() else null
	if not is_instance_of(start, kind.position.type._class):
		return OtpdError.new("The flight must return a value for %s." % kind.position.title, OtpdError.CONSTRAINT)

	var drawn := _new_drawn(kind)
	drawn._flight = flight
	drawn._flown = start

	var predicted := _Track.Flight.new()
	predicted.path = drawn._fly
	predicted.used = used
	predicted.apart = drawn._shape.apart
	predicted.leads = kind.by_name.has(&"rewind")
	predicted.volley = "%s %s %d" % [kind.name, by.id, input]

	var shooter: _Track = _by_entry.get(by._entry)
	drawn._track = _play.launch(_read_clock(), shooter.newest.parent if shooter else by.parent, predicted)
	_by_key[drawn._track.key] = drawn
	_launched[drawn._track] = [by.id, input]
	appeared.emit(drawn)
	return null


func _on_entered(object: OtpdObject) -> void:
	var e := object._entry
	if not e.entered or not e.kind.position:
		return

	object.connect(e.kind.position.notify, _update.bind(e).unbind(2))
	object.moved.connect(_update.bind(e))
	_update(e)


func _on_leaving(e: _Entry) -> void:
	if _by_entry.has(e):
		_play.leave(_read_clock(), _by_entry[e])
		_by_entry.erase(e)


func _on_appeared(track: _Track) -> void:
	appeared.emit(_by_key[track.key])


func _on_ended(track: _Track) -> void:
	var drawn := _by_key[track.key]
	_confirm(track) # its object may have left before its first step

	_by_key.erase(track.key)
	_launched.erase(track)
	disappeared.emit(drawn)


func _on_exchanged(a: _Track, b: _Track) -> void:
	_by_key[a.key]._track = a
	_by_key[b.key]._track = b


func _take_interval(e: _Entry) -> void:
	if _by_entry.has(e):
		_by_entry[e].interval = e.interval if _session.view.knows_intervals else _Track.UNTOLD


## Takes in an object's position and parent.
func _update(e: _Entry) -> void:
	var value: OtpdStruct = e.values[e.kind.position.name]
	if not e.entered or is_same(value, e.kind.position.zero): # that instance stands for no value
		return

	var track: _Track = _by_entry.get(e)
	if not track:
		_start(e, value)
		return

	var c := _read_clock()
	if value != track.newest.value:
		_play.add(c, track, _by_key[track.key]._shape.sample(value))
	track.move(c, e.parent)

	if track.flight and not track.flight.undecided:
		_confirm(track)


func _start(e: _Entry, value: OtpdStruct) -> void:
	var launched := _launched_for(e)
	var drawn := _by_key[launched.key] if launched else _new_drawn(e.kind)
	drawn._track = _play.enter(_read_clock(), e.parent, drawn._shape.sample(value), launched)
	_by_key[drawn._track.key] = drawn
	_by_entry[e] = drawn._track
	_take_interval(e)

	if not launched:
		drawn.object = e.object
		return

	_launched.erase(launched)
	_unconfirmed[launched] = e.object
	if not launched.is_undecided():
		_confirm(launched)


## Shows the object of a projectile to the game, if it has one that is not shown yet.
func _confirm(track: _Track) -> void:
	if not _unconfirmed.has(track):
		return

	var drawn := _by_key[track.key]
	drawn.object = _unconfirmed[track]
	drawn._kind = drawn.object._entry.kind
	_unconfirmed.erase(track)
	drawn.confirmed.emit()


## Returns the projectile that has waited for this object, or null.
func _launched_for(e: _Entry) -> _Track:
	if e.values.get(&"origin") is not OtpdStruct:
		return null

	var origin: OtpdStruct = e.values[&"origin"]
	for track in _launched:
		var fits := _by_key[track.key]._kind.name in e.kind.lineage
		if fits and _launched[track] == [origin.get(&"by"), origin.get(&"input")]:
			return track
	return null


func _new_drawn(kind: _Schema.Kind) -> OtpdDrawn:
	if not _shapes.has(kind):
		_shapes[kind] = _Shape.new(kind.position.type, kind.position.predicted)
	return OtpdDrawn.new(_play, kind, _shapes[kind])


func _kind_of(type: GDScript) -> _Schema.Kind:
	for kind: _Schema.Kind in _session.schema.kinds.values():
		if kind.generated == type:
			return kind
	return null


func _read_clock() -> _Playback.Reading:
	var clock := _session.line.clock
	var c := _Playback.Reading.new()
	c.local = _Clock.local() * 1000
	c.server = c.local + clock.offset * 1000
	c.round_trip = maxf(0, clock.round_trip) * 1000
	return c
