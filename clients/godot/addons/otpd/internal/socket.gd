extends WebSocketPeer
## The engine's WebSocket, as a stream of bytes.

## Holds what arrives between two polls, which may be the largest frame. On the web each attempt allocates twice this.
const BUFFER = (1 << 24) - 1
const QUEUED_MESSAGES = 1 << 15
const LARGEST_MESSAGE = 1 << 20

## The engine drops messages that do not fit into its queue. Other than on the web it stops reading.
var drops := OS.has_feature("web")
## A message may be missing after those that were taken, so the connection is of no more use.
var overflowed := false
## The server's machine has accepted a TCP connection. A page cannot find that out, and assumes it.
var accepted := OS.has_feature("web")
var _probe := StreamPeerTCP.new()
var _probed := ""


func _init() -> void:
	inbound_buffer_size = BUFFER
	outbound_buffer_size = BUFFER
	max_queued_packets = QUEUED_MESSAGES


## Tells a busy server from a dead path. WebSocketPeer hides its TCP connection, so this opens an empty one.
func probe() -> void:
	if accepted:
		return

	var host := get_connected_host() # the engine tries the addresses of a name in turn
	if host != _probed and host.is_valid_ip_address():
		_probed = host
		end_probe()
		_probe.connect_to_host(host, get_connected_port())

	_probe.poll()
	accepted = _probe.get_status() == StreamPeerTCP.STATUS_CONNECTED
	if accepted:
		end_probe()


func end_probe() -> void:
	_probe.disconnect_from_host()


## Appends the messages that have arrived, up to the first one that may have found no room.
## Returns whether there were any.
func take(stream: PackedByteArray) -> bool:
	var count := get_available_packet_count()
	var full := stream.size() + inbound_buffer_size - LARGEST_MESSAGE
	overflowed = overflowed or (drops and count >= max_queued_packets - 1)
	for i in count:
		stream.append_array(get_packet())
		if drops and stream.size() >= full:
			overflowed = true
			break
	return count > 0
