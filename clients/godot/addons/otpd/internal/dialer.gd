extends RefCounted
## Where and when a session dials. Times are seconds. An address is a ws: or wss: URL that ends with a slash.

const Link = preload("link.gd")

## Attempts start this often, without waiting for earlier ones. After DIAL_HARD the interval grows to DIAL_RARELY.
const DIAL_EVERY = 0.25
const DIAL_HARD = 5.0
const DIAL_RARELY = 2.0
## How soon after the first attempt the session is also sought where it goes on if its daemon has died.
const DIAL_HEIR = 0.05
## How long one attempt may take, and how many are open at once.
const PATIENCE = 10.0
const DIAL_MOST = 4
## The time between two attempts at an address that accepts them, and does not answer.
const DIAL_BUSY = 2.0
## How long a session dials only its own daemon before it also asks the others.
const ELSEWHERE_AFTER = 3.0
## A part of the library's error for a server with another certificate.
const WRONG_PIN = "not the pinned one"

var given: Array[String]
var tls: TLSOptions
var pin := ""
## What carries the session, or has carried it last.
var carrier := ""
## Why the last attempt with a pin has failed. WebSocketPeer does not tell.
var failure := ""
## The game can log in again, so another daemon is of use to it.
var roams := false
## The daemon that has the session, or had the last one.
var at := ""
## Where a draining server has told its players to continue.
var successor := ""
## The daemons of the cluster.
var others: Array[String]
## Where the session goes on if its daemon dies.
var heirs: Array[String]
## The address of the next attempt, if one is likelier than the rest.
var first := ""

## Before the first session each address is tried once.
var _once := false
var _untried: Array[String]
var _attempts: Array[Link]
var _turn := 0
## How many attempts this search has made.
var _tries := 0
var _last := ""
var _began := 0.0
var _wait := DIAL_EVERY
var _next := 0.0
var _pin_reported := false


## Normalizes a URL or host:port. Returns "" if it is neither.
static func normalize(text: String) -> String:
	text = text.strip_edges().get_slice("?", 0)
	if not text.contains("://"):
		# Only a development server has no certificate, and it serves only its own machine.
		var host := text.get_slice(":", 0)
		var local := host == "localhost" or (host.begins_with("127.") and host.is_valid_ip_address()) or text.begins_with("[::1]")
		text = ("ws://" if local else "wss://") + text
	if text.begins_with("http"):
		text = "ws" + text.substr(4)
	if text.get_slice("://", 0) not in ["ws", "wss"] or text.get_slice("/", 2).is_empty() or text.contains(" "):
		return ""
	return text.trim_suffix("/") + "/"


## Resolves an address that the current daemon has named. A host:port keeps the scheme and the path.
func beside(to: String) -> String:
	if to.begins_with("./"): # /agents has relative URLs, because a daemon may not know how players reach it
		return normalize(at + to.substr(2))
	if to.begins_with("//"):
		return normalize(at.get_slice("//", 0) + to)
	if to.is_empty() or to.contains("/"):
		return normalize(to)
	var parts := at.split("/")
	parts[2] = to
	return normalize("/".join(parts))


## Tries each of the given addresses once, from a time on.
func begin(from: float) -> void:
	_once = true
	failure = ""
	_untried = given.duplicate()
	_untried.shuffle() # spreads players over the daemons
	if successor:
		_untried.append(successor)
	_next = from


## Whether there was no session yet, and no address is left.
func exhausted() -> bool:
	return _once and _untried.is_empty() and _attempts.is_empty()


## Dials while a connection is needed. Returns one that has opened, or null. [param returns]: there is a session to return to.
func poll(now: float, returns: bool) -> Link:
	for link: Link in _attempts.duplicate():
		link.poll(now)
		if link.state == Link.State.OPEN:
			_attempts.erase(link)
			return link
		if link.state == Link.State.CLOSED and pin:
			_note_failure(link)
		if link.state == Link.State.CLOSED or now > link.deadline:
			_give_up(link)
		elif link.repeats and not _once:
			link.probe()
	if now >= _next and not (_once and _untried.is_empty()):
		_began = _began if _began else now
		if now - _began > DIAL_HARD:
			_wait = minf(2 * _wait, DIAL_RARELY)
		_next = now + (DIAL_HEIR if _tries == 0 and heirs else _wait) * randf_range(0.5, 1.5)
		_last = _where(now, returns)
		_tries += 1
		if _once or not _is_busy(_last, now):
			_dial(_last, now)
	return null


## Starts one attempt to connect.
func open(url: String, now: float) -> Link:
	var link := Link.new(url, tls, pin, carrier, now)
	link.deadline = now + PATIENCE
	return link


## Ends the search: the session is at this address.
func found(url: String) -> void:
	if url != at:
		successor = ""
	at = url
	first = ""
	_pin_reported = false
	_once = false
	stop()


func stop() -> void:
	_attempts.clear()
	_began = 0
	_tries = 0
	_wait = DIAL_EVERY


## Returns the host of an address, as the engine looks it up.
static func host_of(url: String) -> String:
	return url.get_slice("/", 2).get_slice(":", 0).to_lower()


## The name may have another address by now, and the engine would keep the old one until the process ends.
## Unlike other failures, a changed certificate does not pass by itself, so a game that reconnects is told of it.
func _note_failure(link: Link) -> void:
	failure = link.closure().message
	if not failure.contains(WRONG_PIN):
		return

	failure = "The server's certificate does not match server_pin."
	if not _once and not _pin_reported:
		_pin_reported = true
		push_error("otpd: Cannot reconnect. " + failure)


func _give_up(link: Link) -> void:
	_attempts.erase(link)
	link.abort()
	IP.clear_cache(host_of(link.url))


## Gives up one attempt. The oldest one to each address is kept if possible, so that a slow handshake can complete.
func _make_room() -> void:
	var urls := _attempts.map(func(link: Link) -> String: return link.url)
	var old := 0
	for i in urls.size():
		if urls.find(urls[i]) < i:
			old = i
			break
	if _once:
		_untried.push_front(urls[old]) # it has not had its time
	_give_up(_attempts[old])


## Whether a recent attempt waits for that server, so that another one would only add work.
func _is_busy(url: String, now: float) -> bool:
	for link in _attempts:
		if link.url == url and link.is_accepted() and now < link.deadline - PATIENCE + DIAL_BUSY:
			return true
	return false


func _dial(url: String, now: float) -> void:
	if _attempts.size() >= DIAL_MOST:
		_make_room()
	var link := open(url, now)
	link.repeats = _attempts.any(func(earlier: Link) -> bool: return earlier.url == url)
	_attempts.append(link)


func _where(now: float, returns: bool) -> String:
	if _once:
		return _untried.pop_back()
	if first:
		var likely := first
		first = ""
		return likely
	if returns and not (roams and now - _began > ELSEWHERE_AFTER):
		var turn := _tries % (heirs.size() + 1)
		return heirs[turn - 1] if turn else at
	# Players may be unable to reach the addresses that the cluster knows, so those get only every other attempt.
	_turn += 1
	var all: Array = others if _turn % 2 == 0 and others else given + heirs + [successor if successor else at]
	var rest := all.filter(func(url: String) -> bool: return url != _last) # by chance alone a dead one could get many in a row
	return rest.pick_random() if rest else all[0]
