class_name OtpdClient
extends Node
## A connection to an otpd world, with the objects that it shows.
##
## Use the subclass that [code]otpd schema gd[/code] generates for your game. All signals are emitted at the start of a frame, also while
## the game is paused. The session ends when the node leaves the tree, so make it an autoload if it has to outlive a scene.

## An object has come into view, or has become this client's own. The generated subclass also has a typed signal for each class.
signal object_entered(object: OtpdObject)
signal object_left(object: OtpdObject, deleted: bool)
## The server has refused a write, which has been undone. Without a connection to this signal, a warning is printed.
signal write_refused(object: OtpdObject, error: OtpdError)
## The connection is lost and the client looks for another one, or it has one again.
signal connection_changed(connected: bool)
## The server will shut down at [param until], by [method now], or keeps running after all if that is 0. Players can go on at [param to].
signal draining(until: float, to: String)
## The client has ended for good. [method connect_to_server] can start it again.
signal closed(why: OtpdError)

const _Dialer = preload("internal/dialer.gd")
const _Entry = preload("internal/entry.gd")
const _Native = preload("internal/native.gd")
const _Poller = preload("internal/poller.gd")
const _Session = preload("internal/session.gd")

## How often the addresses of the cluster are fetched, in seconds. Until there are any, the interval doubles from _REFRESH_SOON.
const _REFRESH_EVERY = 300.0
const _REFRESH_SOON = 10.0

## [code]host:port[/code] or a URL such as [code]wss://example.com/game/[/code]. Separate several daemons of one world by commas.
## A host other than this machine is reached by TLS.
@export var address := "127.0.0.1:7198"
## The text of the daemon's file [code]client.pin[/code], for a server with a self-signed certificate. The client then
## trusts no other certificate, and ignores [member tls]. It needs the native library.
@export var server_pin := ""
## The version of the game, if the server asks for one.
@export var version := ""
## How many times a second the own values of [code]latest[/code] fields are sent, at most. You can set them in every frame.
@export_range(1, 120) var latest_rate := 30.0:
	set(value):
		latest_rate = clampf(value, 1, 120)
		_session.latest.rate = latest_rate

## Logs the player in at the start of each session: the first one, and any that replaces one which has ended. It takes no argument, may
## await, and returns null, an [OtpdError], or the [OtpdResult] of its last call. The game's other requests wait until it is done.
## Without it the client closes when its session ends.
## [br]It is needed for as long as the client is connected, so use a method of the client or of another autoload. If its
## object is freed, and the game sets no other login, an error is printed.
var login: Callable:
	set(value):
		login = value
		_session.set_login(value)
## For a server whose certificate the system does not trust. It rules out QUIC: see [member server_pin].
var tls: TLSOptions
## What carries the connection, or has carried the last one: "quic" or "websocket". It is "" before the first session.
## QUIC needs the native library.
var network_carrier: String:
	get:
		return _session.line.dialer.carrier
## The id of the account that is logged in, or "".
var account: String:
	get:
		return _session.account
## The client has a session, and a connection that answers.
var online: bool:
	get:
		return _session.online
## The ping in seconds, measured every five seconds. It is -1 before the first answer.
var round_trip: float:
	get:
		return _session.line.clock.round_trip

var _session: _Session
var _cluster: HTTPRequest
## Takes the place of _cluster, which cannot check a pin.
var _pinned_cluster: _Native
var _cluster_of := ""
var _cluster_at := 0.0
## How long after that they are fetched again.
var _cluster_fresh := 0.0


func _init(schema: String, bindings: Dictionary) -> void:
	process_priority = -1000
	_session = _Session.new(schema, bindings)
	_session.view.entered.connect(_on_entered)
	_session.view.left.connect(object_left.emit)
	_session.writes.refused.connect(_on_refused)
	_session.latest.refused.connect(_on_refused)
	_session.connection_changed.connect(connection_changed.emit)
	_session.draining.connect(draining.emit)
	_session.closed.connect(closed.emit)
	_cluster = HTTPRequest.new() # without a timeout, which a long frame would use up: the next request ends the one before
	_cluster.request_completed.connect(_on_cluster)

	var poller := _Poller.new()
	poller.due.connect(_on_poller_due)
	poller.add_child(_cluster)
	add_child(poller, false, INTERNAL_MODE_BACK)


# A subclass may have its own _exit_tree, but each class gets its notifications.
func _notification(what: int) -> void:
	match what:
		NOTIFICATION_EXIT_TREE:
			close()
		NOTIFICATION_PREDELETE:
			_session.release()


## Connects to [member address] and runs [member login]. Returns null, or why that has failed.
func connect_to_server() -> OtpdError:
	if not is_inside_tree():
		return OtpdError.new("Add the client to the scene tree before you connect it.")
	if not _session.requests.over:
		return OtpdError.new("The client is connected already. Close it first.")
	if _session.login_is_freed():
		return OtpdError.new(_Session.LOGIN_FREED)
	if server_pin and not _Native.is_present():
		return OtpdError.new("A pin needs the native library. Add libotpd to the project, or leave server_pin empty.")

	var dialer := _session.line.dialer
	dialer.tls = tls
	dialer.pin = server_pin.strip_edges()
	dialer.carrier = ""
	dialer.given.clear()
	dialer.others.clear()
	for text in address.split(","):
		dialer.given.append(_Dialer.normalize(text))
		if dialer.given[-1].is_empty():
			return OtpdError.new('"%s" is not a server address. Use one such as play.example.com:7198.' % text)
	_pinned_cluster = null
	_cluster_of = ""
	_cluster_fresh = 0
	return await _session.start(version).wait()


## Ends the session. All objects leave, and everything that waits for an answer fails.
func close() -> void:
	_session.close(OtpdError.new("The client was closed.", OtpdError.CLOSED))


## Returns the server's time in seconds since 1970.
func now() -> float:
	return Time.get_ticks_usec() * 1e-6 + _session.line.clock.offset


## Returns the object or UberDOG with that id, or null.
func find(id: String) -> OtpdObject:
	var e: _Entry = _session.view.objects.get(id, _session.view.uberdogs.get(id))
	return e.object if e else null


## Returns the objects of a class, such as [code]Game.Avatar[/code], and of those that inherit from it.
func all(type: GDScript = OtpdObject) -> Array[OtpdObject]:
	var found: Array[OtpdObject] = []
	for e: _Entry in _session.view.objects.values():
		if e.entered and is_instance_of(e.object, type):
			found.append(e.object)
	return found


## Waits for an own object of a class, such as the avatar. Returns null if the client is closed first.
func own(type: GDScript) -> OtpdObject:
	var request := _session.own(type)
	await request.wait()
	return request.value


## Shows what is in some zones below an object. It returns when all that is there has entered, or with [member OtpdInterest.error].
func open(parent: String, zones: Array[int]) -> OtpdInterest:
	return await _session.interests.add({"parent": parent, "zones": zones.duplicate()})


## Shows what is around an own object, wherever it goes. [param outer] adds the same for so many of the parents above: 1 is the street
## around a tavern.
func follow(object: OtpdObject, outer := 0) -> OtpdInterest:
	return await _session.interests.add({"follow": object.id if object else "", "outer": clampi(outer, 0, 255)})


## Stops waiting for all calls. Those that were sent are carried out all the same.
func cancel_calls() -> void:
	_session.requests.cancel_calls()


func _on_poller_due() -> void:
	if process_mode != PROCESS_MODE_DISABLED:
		_session.poll()
		_learn_cluster()


func _on_entered(object: OtpdObject) -> void:
	object_entered.emit(object)
	for ancestor in object._entry.kind.lineage:
		var kind := _session.schema.kinds[ancestor]
		if object.here and is_instance_of(object, kind.generated): # a script extends only one of several parents
			emit_signal(kind.entered, object)


func _on_refused(object: OtpdObject, error: OtpdError) -> void:
	if not write_refused.has_connections():
		push_warning("otpd: The server refused a write to %s: %s" % [object, error])
	write_refused.emit(object, error)


## The addresses of the other daemons have to be known before the session's own daemon dies.
func _learn_cluster() -> void:
	var list := PackedByteArray()
	if _pinned_cluster and _pinned_cluster.take(list):
		_pinned_cluster = null
		_on_cluster(HTTPRequest.RESULT_SUCCESS, HTTPClient.RESPONSE_OK, [], list)

	var line := _session.line
	if not line.open or not line.dialer.roams or (line.dialer.at == _cluster_of and now() < _cluster_at + _cluster_fresh):
		return
	_cluster_of = line.dialer.at
	_cluster_at = now()
	_cluster_fresh = clampf(2 * _cluster_fresh, _REFRESH_SOON, _REFRESH_EVERY)
	_cluster.cancel_request()
	if line.dialer.pin:
		_pinned_cluster = _Native.new({"agents": true, "address": _cluster_of, "pin": line.dialer.pin})
		return

	_cluster.set_tls_options(tls if tls else TLSOptions.client())
	_cluster.request("http%sagents" % _cluster_of.substr(2))


func _on_cluster(_result: int, _status: int, _headers: PackedStringArray, body: PackedByteArray) -> void:
	var json := JSON.new()
	var dialer := _session.line.dialer
	if json.parse(body.get_string_from_utf8()) == OK and json.data is Array and json.data:
		_cluster_fresh = _REFRESH_EVERY
		dialer.others.assign((json.data as Array).map(str).map(dialer.beside).filter(func(url: String) -> bool: return url != ""))
