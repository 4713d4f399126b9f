package messagedirector

import (
	"github.com/otpd/otpd/do"
	core "github.com/otpd/otpd/internal/messagedirector"
	"github.com/otpd/otpd/wire"
)

// Director connects the participants of one process and, after Serve or Connect, those of other nodes. Any goroutine may call its
// methods:
//
//   - Join(name) adds a [Participant]. Run(name, f) joins, calls f, and leaves when f returns or panics.
//   - Serve(ctx, [BusConfig]) starts a NATS server in this process and returns the director's [Node]. Other processes join with its URL.
//   - Connect(ctx, url, [NodeConfig]) joins a running cluster. A wrong credential is [ErrCredential]. In both, ctx limits only the start.
//   - Overloaded reports whether all senders have to wait, Held(origin) whether one session or AI process has to.
//     CreditFor(origin) and WaitCreditFor(ctx, origin) wait until it may send. They replace Credit and WaitCredit.
//   - Now is the time of this process, which never goes back. Stats returns [Stats].
//   - Subscribers(channel) returns the other nodes that have subscribed a channel, and whether this process has.
type Director = core.Director

// New returns a director for the participants of this process.
func New(config Config) (*Director, error) { return core.New(config) }

// Config configures a director. The zero value is useful.
//
//	Log        *slog.Logger  nil: nothing is logged
//	Seed       uint64        of the table; 0: a random one
//	HighWater  int           bytes of an inbox past which its senders are held; 0: DefaultHighWater
//	Limit      int           bytes of an inbox past which its participant ends; 0: DefaultLimit
//	PeerLimit  int           bytes that may wait for one node before it is declared dead; 0: DefaultPeerLimit
//	PeersLimit int           the same for all nodes together; 0: DefaultPeersLimit
type Config = core.Config

// The defaults of Config, in bytes.
const (
	DefaultHighWater  = core.DefaultHighWater  // 8 MiB
	DefaultLimit      = core.DefaultLimit      // 512 MiB
	DefaultPeerLimit  = core.DefaultPeerLimit  // 512 MiB
	DefaultPeersLimit = core.DefaultPeersLimit // 1 GiB
)

// Participant is one State, one agent or one repository. It subscribes, sends and receives as a unit.
//
//   - Route(messages) sends messages in order and never waits. Only one goroutine at a time may call it. The caller may then
//     reuse the slice, but must not change the messages.
//   - Inbox returns its [Inbox]; Name and Director return what it joined with.
//   - Credit and WaitCredit(ctx) wait while a receiver of its messages is overloaded.
//   - Sync(ctx) returns when everything that this node has sent is in the inboxes of the other nodes.
//     Deliver(ctx) also waits for what it keeps for sessions that move.
//   - DepartFrom(ctx, channels) gives up some channels, so that another node can serve them.
//   - RouteStamped, BeginSwap and EndSwap are for the state server, whose shard has standbys.
//   - Leave unsubscribes it and routes its post-removes.
//   - Overloaded, Builds, Depart and TakeBack are deprecated.
type Participant = core.Participant

// Inbox holds the messages that a participant has not taken yet. Senders never block.
//
//   - Wait(ctx, &batch) blocks until there are messages and returns all of them; they are valid until the next Wait. Its errors are
//     final ([ErrLeft], [ErrOverflow], [ErrEpochDead], [ErrClosed]), or the error of ctx.
//   - Take(&batch) does the same without blocking, and Wake returns a channel that receives when there may be messages.
//   - Worked marks the last batch as finished. Stats returns [InboxStats].
type Inbox = core.Inbox

// Node is a director's place in a cluster.
//
//   - ID and Epoch identify it. URL is what other processes join with, and contains the credential. Elsewhere(url) adds the other
//     daemons to such a URL, and Adopt(url) switches to the credential of a newer one. RouteAddr is where other daemons connect.
//   - Close(ctx) leaves the cluster in order, Abandon without a goodbye. Done is closed when the node has ended, and Err says why.
//   - Down is how long it has been unable to renew its lease. Cut reports whether that has lasted for a whole lease.
//   - Daemons lists the living daemons as [DaemonInfo]. Ask(ctx, node, request, answer) sends one a request in JSON.
//   - Leads returns the term in which this node keeps the registry, or 0.
//   - Entrust is deprecated.
type Node = core.Node

// NodeConfig configures a process's membership in a cluster. The zero value is useful.
//
//	Name        string         of the process, for people
//	Cluster     string         separates clusters on one NATS server; default "otpd"
//	Lease       time.Duration  0: DefaultLease. It should be the same for all nodes
//	After       do.ID          the node that this process was before, whose place it takes
//	Replaceable bool           it is dead as soon as its connection closes: nobody waits for its lease
type NodeConfig = core.NodeConfig

// DefaultLease is how long a node may be silent before its peers declare it dead: 3 s.
const DefaultLease = core.DefaultLease

// BusConfig configures the bus that a daemon serves. It embeds [NodeConfig]. With the zero value the bus listens on a free port of
// loopback, with a random token.
//
//	Host        string            default 127.0.0.1
//	Port        int               0: any free port
//	Token       string            what a process needs to join; default: random
//	OtherTokens []string          accepted like Token, so that it can be changed one daemon at a time
//	Certificate *tls.Certificate  encrypts the bus; the authority that signed it comes last in its chain
//
// In a cluster of several daemons:
//
//	ID        do.ID                of the new node; zero: a new one
//	Arbiter   Arbiter              decides which daemon keeps the registry; nil: this is the only one
//	RoutePort int                  on Host, for the other daemons; 0: any free port
//	Routes    []string             host:port of the running daemons, with their RoutePort
//	Answer    func([]byte) []byte  answers Node.Ask, on any goroutine
//
// StoreDir is deprecated and has no effect.
type BusConfig = core.BusConfig

// CheckToken returns why a bus cannot have this token, nil if it can. The error does not contain the token.
func CheckToken(token string) error { return core.CheckToken(token) }

// NotInToken are characters that a bus's token must not have.
//
// Deprecated: use CheckToken, which also knows of others.
const NotInToken = "@:/?# "

// Arbiter is the interface that decides which daemon of a cluster keeps the registry.
//
//   - Claim(ctx, patience, isNew) gives the registry to this daemon and returns a term higher than all before. The term is 0 if
//     another daemon has held the registry within patience, unless most daemons have asked for it since. A new daemon gets it
//     only if no other is alive.
//   - Hold(ctx, term) keeps the registry. It returns false if another node has it.
type Arbiter = core.Arbiter

// DaemonInfo is a daemon of a cluster as this node sees it: its ID and Name, the partitions that it Hosts, whether it Takes more of
// them, whether it has the Database role, and whether it takes that role if nobody has it (TakesDatabase).
type DaemonInfo = core.DaemonInfo

// HostChannel is where a daemon takes over partitions from another one.
func HostChannel(node do.ID) do.Channel { return core.HostChannel(node) }

// DatabaseChannel is what a daemon subscribes to if it takes the database role when nobody has it.
func DatabaseChannel(node do.ID) do.Channel { return core.DatabaseChannel(node) }

// Stats are a director's counters. Routed counts messages, Delivered their copies in inboxes and queues, Silent those without a
// receiver and Refused those from participants that had ended. Strange counts packets from dead or unknown nodes, and Expelled nodes
// that fell too far behind. Participants and Peers are in order of joining. PeerLimit and PeersLimit are those of [Config].
type Stats = core.Stats

// ParticipantStats are the Name of a participant and the measures of its Inbox.
type ParticipantStats = core.ParticipantStats

// PeerStats describe the link to another Node, with its Name and Epoch. Queue includes packets that are not acknowledged, and Lost
// counts how often something had to be sent again.
type PeerStats = core.PeerStats

// InboxStats are the Depth of an inbox in messages, its approximate Bytes, the Age of its oldest message, and whether it is Over
// the high-water mark.
type InboxStats = core.InboxStats

// Table is the pure routing core: the subscriptions of all members. It does no I/O and starts no goroutine. It has one owner at a time.
//
//   - Join(name) adds a [Member]. Apply(member, body) applies a control message; an error means that nothing changed.
//     Leave(member) unsubscribes it and returns its post-removes, which the caller routes.
//   - Lookup(to, sender) and Receivers(message, sender) return each receiver once, never the sender. The result is valid until the next call.
//   - Covered returns all subscriptions of this node, and Hosts(member) a member's partitions. Served is deprecated.
//   - Unserved(message) returns what a state server keeps of a message to an UberDOG that nobody serves.
type Table = core.Table

// NewTable returns an empty table. The seed protects against chosen channels whose hashes collide. It does not influence results.
func NewTable(seed uint64) *Table { return core.NewTable(seed) }

// Member is a participant or a peer in a [Table]. Its Name is what Join was given.
type Member = core.Member

// Delta is a change of what this node's members subscribe to together: the channels Add and Remove, and the ranges AddRanges and
// RemoveRanges. IsEmpty reports whether other nodes need not be told.
type Delta = core.Delta

// Nobody returns the answer to a request that no participant receives, if its sender would otherwise wait for the deadline: a
// request to a session that has ended, for example, or a call to an UberDOG that no process serves.
func Nobody(m *wire.Message) (answer wire.Message, ok bool) { return core.Nobody(m) }

// Services returns the channels that address a process itself and not an object: roles and UberDOGs.
func Services(channels []do.Channel) []do.Channel { return core.Services(channels) }

// Errors of control messages. A refused message changes nothing.
var (
	ErrControl = core.ErrControl // not a control message
	ErrChannel = core.ErrChannel // an invalid channel
	ErrRange   = core.ErrRange   // the ends of a range are of different kinds, or reversed
	ErrLeft    = core.ErrLeft    // the participant has left
)

// Errors of Serve, Connect and DepartFrom.
var (
	ErrURL        = core.ErrURL        // the URL is malformed
	ErrCredential = core.ErrCredential // the URL's credential is not the cluster's
	ErrProtocol   = core.ErrProtocol   // the releases of the process and its cluster do not understand each other
	ErrNode       = core.ErrNode       // the director is a node already
	ErrAlone      = core.ErrAlone      // there is no other node to which sessions could move
)

// Errors that end a participant or a node. After ErrCut and ErrEpochDead the process must connect again, as a new node.
var (
	ErrOverflow  = core.ErrOverflow  // the inbox has exceeded its hard limit
	ErrClosed    = core.ErrClosed    // the node said goodbye
	ErrCut       = core.ErrCut       // the node could not renew its lease, or several nodes did not answer
	ErrEpochDead = core.ErrEpochDead // the other nodes have declared it dead and run its will
)
