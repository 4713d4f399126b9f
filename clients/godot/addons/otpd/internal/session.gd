extends RefCounted
## The parts of a client, and the life of its session: it starts, the player is logged in, it ends, and another one takes its place.
## Times are seconds.

signal connection_changed(connected: bool)
signal draining(until: float, to: String)
signal closed(why: OtpdError)

const Calls = preload("calls.gd")
const Clock = preload("clock.gd")
const Entry = preload("entry.gd")
const F = preload("frames.gd")
const Gate = preload("gate.gd")
const Grids = preload("grids.gd")
const Interests = preload("interests.gd")
const Latest = preload("latest.gd")
const Line = preload("line.gd")
const Reader = preload("reader.gd")
const Requests = preload("requests.gd")
const Schema = preload("schema.gd")
const Values = preload("values.gd")
const View = preload("view.gd")
const Writer = preload("writer.gd")
const Writes = preload("writes.gd")

## Tokens, Draining and its successor, Moving, schemas as JSON and their changes, patches, longer types, batches of latest values, heirs,
## small values, invitations and timing.
const READS = 2 | 4 | 8 | 16 | 32 | 64 | 128 | 256 | 1024 | 2048 | 4096 | 32768 | 65536 | 131072
## The reason Maintenance, in place of Kicked.
const READS_MAINTENANCE = 16384
## The state of a session that is logged in.
const ESTABLISHED = 2
## Reasons for which a daemon takes no players at the moment: Full, NotReady and Shutdown.
const REFUSALS = [1, 126, 155]
## Further reasons after which it makes sense to log in again. The others say that the client must stay away.
const PASSING = [0, 128, 153, 345, 346, 347, 348]
## Reasons for a request that needs a login: BadType and Denied.
const TOO_EARLY = [108, 113]
const BAD_SCHEMA = 125
## A daemon that refuses the first session is asked again after this pause, which doubles each time.
const FIRST_PAUSE = 0.05
const LONGEST_PAUSE = 3.0
## The pause before a failed login runs again. It grows with each failure, up to ten times as much.
const LOGIN_AGAIN = 0.5
## For how long the first login waits for the cluster, from its first failure on. A failover or an update is over by then.
const FIRST_PATIENCE = 10.0
## How often the first login runs again at the game's wish.
const FIRST_RETRIES = 2
## How often a later one does if an object is missing, which may not be restored yet: for about a minute.
const MISSING_RETRIES = 20
## How long other requests wait for a login that has established the session and then asks the server for nothing.
const LOGIN_IDLE = 3.0
const LOGIN_FREED = "The player cannot be logged in, because the object of the client's login function was freed. " \
		+ "Use a method of the client, or of another autoload."

var line := Line.new()
var requests := Requests.new()
var gate := Gate.new(requests)
var grids := Grids.new()
var schema: Schema
var view: View
var latest: Latest
var writes: Writes
var calls: Calls
var interests: Interests
## Null until the game asks for it.
var timeline: OtpdTimeline
var account := ""
var online := false

var _version := ""
var _login: Callable
## The game has been told that the object of _login is freed.
var _login_reported := false
## How many sessions have ended.
var _session := 0
## The game's connect_to_server, until the first login is done.
var _start: Requests.Request
var _pause := FIRST_PAUSE
## Those who wait for an own object, and its class.
var _owning: Dictionary[Requests.Request, GDScript]


func _init(schema_text: String, bindings: Dictionary) -> void:
	schema = Schema.new(schema_text, bindings)
	view = View.new(line, schema)
	latest = Latest.new(line, view)
	writes = Writes.new(line, requests, view, grids, latest)
	calls = Calls.new(line, requests, view, latest)
	interests = Interests.new(line, requests, view, gate)
	line.handlers.merge({F.SCHEMA: _on_schema, F.STATE: _on_state, F.DRAINING: _on_draining, F.GROUND: grids.on_ground})
	line.handlers[F.CAUGHT_UP] = requests.on_caught_up
	line.adopted.connect(_on_adopted)
	line.opened.connect(_hello.bind(false))
	line.welcomed.connect(_log_in)
	line.connected.connect(_on_connected)
	line.ended.connect(_on_ended)
	line.failed.connect(close)
	view.created.connect(_on_created)
	view.gained.connect(_on_gained)
	view.add_uberdogs()


func start(version: String) -> OtpdRequest:
	_version = version
	_pause = FIRST_PAUSE
	requests.over = null
	requests.inside = null
	_start = requests.begin()
	line.start(0)
	return _start


func set_login(login: Callable) -> void:
	_login = login
	_login_reported = false
	line.dialer.roams = login.is_valid()


func login_is_freed() -> bool:
	return not _login.is_null() and not _login.is_valid()


func poll() -> void:
	_check_login()
	calls.poll()
	line.poll()
	requests.poll(Clock.local(), line.resumes_within())
	latest.poll()
	if timeline:
		timeline._poll()


## Ends the session, and starts no other.
func close(why: OtpdError) -> void:
	if requests.over:
		return
	requests.over = why
	var started := _start == null
	_start = null
	online = false
	latest.flush()
	line.stop()
	interests.clear()
	_owning.clear()
	_lose(why)
	if started:
		closed.emit(why)


## Breaks the cycles of references that the UberDOGs are part of.
func release() -> void:
	if timeline:
		timeline._release()
		timeline = null
	for e: Entry in view.uberdogs.values():
		e.object = null


func put(e: Entry, values: Dictionary, to := []) -> OtpdRequest:
	var request := requests.begin()
	if not request.done and _admits(request, e):
		writes.put(request, e, values, to)
	elif not request.done:
		gate.hold(request, writes.put.bind(e, Values.copy(values), to), true)
	return request


func invoke(e: Entry, name: StringName, argument: Variant, timeout: float) -> Requests.Request:
	var request := requests.begin()
	request.is_call = true
	if not request.done and _admits(request, e):
		calls.send(request, e, name, argument, timeout)
	elif not request.done:
		gate.hold(request, calls.send.bind(e, name, Values.copy(argument), timeout), true)
	return request


## Returns a request whose value is an own object of that class.
func own(type: GDScript) -> Requests.Request:
	var request := requests.begin()
	if not request.done:
		_owning[request] = type
		for e: Entry in view.objects.values():
			if e.owned and e.entered and not request.done:
				_on_gained(e.object)
	return request


## Whether a request can be sent now. It fails one to an UberDOG that the server does not have.
func _admits(request: Requests.Request, e: Entry) -> bool:
	if e.ref >= 0:
		return true
	if line.open and e.id not in schema.server.uberdogs:
		requests.finish(request, OtpdError.new("The server's schema has no UberDOG %s." % e.kind.name, OtpdError.NO_OBJECT))
		return false
	return gate.admits(request, e.id in schema.server.anonymous)


func _on_created(object: OtpdObject) -> void:
	object._session = self


func _on_gained(object: OtpdObject) -> void:
	for request: Requests.Request in _owning.keys():
		if _owning.has(request) and is_instance_of(object, _owning[request]):
			_owning.erase(request)
			request.value = object
			requests.finish(request)


func _hello(early: bool) -> void:
	if not early:
		schema.adopt(schema.own) # this server may have another schema than the last one
	var w := Writer.new().array(7).integer(F.HELLO).text(_version).bytes(str(schema.own.hash).hex_decode())
	line.greet(w.text("Godot on " + OS.get_name()).boolean(early).boolean(false).integer(READS | READS_MAINTENANCE))


func _on_schema(r: Reader) -> void:
	var json := JSON.new()
	var why := "the server is too old to describe its schema to this client"
	if json.parse(r.bytes().get_string_from_utf8()) == OK and json.data is Dictionary:
		why = schema.adopt(json.data)
	if why:
		close(OtpdError.new("The server's schema is incompatible with the client's: " + why, 0, BAD_SCHEMA))
	elif not line.open:
		_hello(true)


func _on_state(r: Reader) -> void:
	gate.established = r.integer() >= ESTABLISHED
	account = r.id()


func _on_draining(r: Reader) -> void:
	var until := r.integer() * 1e-9
	var to := r.text()
	line.dialer.successor = line.dialer.beside(to) if until else ""
	draining.emit(until, to)


func _on_adopted(r: Reader) -> void:
	latest.fail_over()
	requests.fail_over(view.fail_over.bind(r))


func _on_connected(yes: bool) -> void:
	if yes != online and not requests.over:
		online = yes
		if not _start:
			connection_changed.emit(yes)


## The server has ended the session. If the game can log in again, another one takes its place.
func _on_ended(why: OtpdError) -> void:
	var refused := why.reason in REFUSALS
	var passing := refused or why.reason in PASSING or (why.reason in TOO_EARLY and gate.current and not _start)
	if not line.known and refused and _pause <= LONGEST_PAUSE:
		line.start(_pause)
		_pause *= 2
	elif not line.known or not passing or _login.is_null():
		close(why)
	elif login_is_freed():
		close(OtpdError.new(LOGIN_FREED, 0, why.reason))
	else:
		line.restart(refused)
		_lose(why)
		_on_connected(false)


## All that waits for an answer fails, and all objects leave.
func _lose(why: OtpdError) -> void:
	_session += 1
	interests.session = _session
	calls.session = _session
	account = ""
	gate.close(why)
	grids.by_parent.clear()
	view.clear()
	latest.clear()
	requests.lose(why)


## A session has started: logs the player in, and opens the interests of the session before.
func _log_in() -> void:
	var session := _session
	var failures := 0
	var until := 0.0
	while session == _session:
		var error := await _run_login()
		if session != _session:
			return
		if not error:
			interests.reopen()
			gate.open()
			var first := _start
			_start = null
			requests.finish(first)
			return
		failures += 1
		var missing := error.code == OtpdError.NO_OBJECT and failures <= MISSING_RETRIES
		if until == 0 and error._is_outage():
			until = Clock.local() + FIRST_PATIENCE
		var waits := _start == null or requests.failed_over or Clock.local() < until
		if not ((error.retry or missing or error._not_ready()) if waits else (error.retry and failures <= FIRST_RETRIES)):
			close(error)
			return
		await requests.sleep(LOGIN_AGAIN * mini(failures, 10) * randf_range(0.5, 1)).wait()


func _run_login() -> OtpdError:
	if _login.is_null():
		return null
	if login_is_freed():
		return OtpdError.new(LOGIN_FREED)

	var login := Requests.Login.new()
	gate.current = login
	_watch_login(login)
	_call_login(login)
	requests.inside = null
	var error := await login.wait()
	requests.inside = null
	if gate.current == login:
		gate.current = null
	return error


func _call_login(login: Requests.Login) -> void:
	requests.inside = login
	login.function = _login
	var result: Variant = await _login.call()
	login.end((result as OtpdResult).error if result is OtpdResult else result as OtpdError)


## Notices a login function whose object was freed. If it was waiting, Godot drops it without a word.
func _check_login() -> void:
	if login_is_freed() and not _login_reported and not requests.over:
		_login_reported = true
		push_error("otpd: " + LOGIN_FREED)

	var login := gate.current
	if not login or login.function.is_valid() or not requests.idle(): # its last request may yet establish the session
		return

	if gate.established:
		login.end(null)
	elif _login.is_valid():
		_call_login(login)
		requests.inside = null
	else:
		login.end(OtpdError.new(LOGIN_FREED))


## Lets all requests pass if the login seems to wait for one of them. That happens when it has awaited something else beside a request.
func _watch_login(login: Requests.Login) -> void:
	while gate.current == login and gate.closed:
		var last := requests.last
		var idle := gate.established and requests.idle()
		await requests.sleep(LOGIN_IDLE).wait()
		if gate.current == login and idle and last == requests.last:
			gate.open()
