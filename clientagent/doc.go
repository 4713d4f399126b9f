// Package clientagent, for otpd's own packages, is the role between clients and the cluster. It is the only place where untrusted bytes enter.
//
// A [State] has the sessions of some clients. It decides what each client may do, shows it the objects that its interests
// cover, and forwards what it sends. Like every role it is a pure core: messages in, messages out. Output to clients is
// gathered for each connection until [State.Flush] hands it over. The shell, [Agent], owns one State. It accepts
// connections (package internal/transport), and reads and writes them. A [Pool] puts several of these behind one port,
// as the workers of one agent.
//
// # Files
//
// The core, in the order for reading:
//
//	state.go           State, and the switch of its Step
//	config.go          its settings and limits
//	schema.go          the cluster's schema, and whether a client's fits it
//	connection.go      a client's carrier, its waiting output, and its signs of life
//	session.go         the beginning and the end of a session
//	ejections.go       sessions that a handler ejects, until they have its last words
//	logouts.go         ended sessions whose objects wait for their last requests
//	hooks.go           the game's decision on who may come in
//	clusterorders.go   what AIs order for a session: its state, grants and channels
//
// What clients send:
//
//	clientframes.go    decoding, the limits of rates, and the switch over all frames
//	permissions.go     who may set or call which field
//	early.go           frames that wait for the end of the login
//	clientsets.go      sets, latest values and inputs
//	inputroutes.go     inputs that go straight to the AI
//	calls.go           calls by and to clients
//	requests.go        what a client waits for, and its answer
//
// Which zones a session sees:
//
//	interests.go       opening and closing an interest
//	interestpolicy.go  which zones a client may open or enter
//	hints.go           what dev mode says about a refusal
//	openings.go        loading the objects of a zone
//	zones.go           the rules that parents declare for their zones
//	follow.go          interests that follow an avatar
//	watch.go           objects on a watch list, wherever they are
//	molecular.go       parties and zone rules that arrive inside of a molecular field
//
// Which objects it knows:
//
//	objects.go         the agent's record of an object, and its alias
//	knownobjects.go    an object as one client knows it
//	views.go           places, and the viewers of each object
//	objectmoves.go     objects that enter, move and leave
//	owner.go           owned objects, and their deletion with the session
//	audience.go        who gets which fields
//	linklost.go        repairs after a State has died, and what its standby repeats
//
// Secrets:
//
//	hidden.go          who may see a hidden object
//	ancestors.go       objects below a hidden one
//	watched.go         fields that only those see who have opened the object
//	heldevents.go      events that wait for the entry of a revealed object
//	secrecy.go         rights that are checked again: before a reveal, and after a handover
//	fog.go             the latest values of hidden objects
//	fogsmall.go        the same as differences
//
// Output:
//
//	output.go          Flush, which hands each connection its bytes
//	backlog.go         clients that do not keep up
//	rest.go            fewer heartbeats of quiet clients
//	skip.go            jumps of the clock in tests
//	patches.go         maps and lists as patches
//	latest.go          the newest value of each latest field
//	steps.go           latest values that come straight from an AI
//	serials.go         keeping a client's serials from wrapping unnoticed
//	lastvalues.go      the last position of a deleted object
//	feed.go            the latest values of one place, for all who watch it
//	small.go           a feed's values as differences
//	encodings.go       encoded feeds that sessions share
//
// Sending less:
//
//	ration.go          putting off a feed, for distance or a budget
//	detail.go          how far a place is from the player
//	gauge.go           the budget of a slow link
//	waitlist.go        the feeds that were put off, by urgency
//	intervals.go       telling clients whose positions are far apart, and why they must slow their inputs
//	budgetwaits.go     the intervals that a budget causes
//
// Sessions that outlive their connection or their agent:
//
//	return.go          a client that reconnects
//	will.go            the adoption of a dead agent's sessions
//	drain.go           an agent that lets nobody in
//	moving.go          moving sessions to another agent
//	invite.go          which sessions follow their avatar to another daemon
//	handover.go        their move, which loses no event
//	recorder.go        what the old agent records meanwhile
//	gap.go             how the next agent adds that to the stream
//
// For operators:
//
//	restrictions.go    mutes and maintenance
//	inspect.go         who is online
//	lastlogins.go      when each account has last logged in
//	sight.go           what a session sees
//	explain.go         why it sees an object or not
//	explainhidden.go   the same for secrets
//	rationinfo.go      what it gets less often
//
// The shell:
//
//	agent.go           Agent, the goroutine that owns a State
//	peer.go            reading and writing one connection
//	pace.go            when to flush
//	beat.go            when to read all clients at once
//	reading.go         that reading
//	pool.go            Pool, several workers behind one port
//	worker.go          which worker has a session
//	poolstats.go       the sums of their counters
//
// # Connections and sessions
//
// A connection moves frames and bytes, limits their rates, and notices when the client is silent or does not read. A
// session has all the rest: the account, the interests, what the client knows of objects, and its open requests and calls.
//
// A session is NEW until its Hello. Then it is ANONYMOUS, and reaches only anonymous UberDOGs, until
// the cluster makes it ESTABLISHED. The game can decide about each client first: see hooks.go. If a client breaks
// the rules, its session ends with a numbered reason. A forbidden interest or move is only refused. So are, for 10 s
// after an object left the view or a grant was withdrawn, the frames that rely on it. Nor is a client punished that
// uses what its login has given it before the session is established: see early.go.
//
// Operators can mute a player, and let only staff play: see restrictions.go.
//
// In a cluster a session outlives its agent: see will.go. It moves to an agent that its client can reach: see return.go.
// It also follows its avatar to the daemon that runs the avatar's AI: see invite.go and handover.go.
//
// # Views
//
// The agent has one record for each object that some session sees, owns, or was told about. Its alias is
// the same for all sessions, so that an update is encoded only once. A location that some session covers is a place. For
// each session that watches it, the place knows how many interests cover it, and the opening that still loads it.
//
// # Openings
//
// To open an interest, the agent first subscribes to its locations and then asks the parent for their objects.
// Entries are shown as they come. Those of a large zone are shown while the rest is still being received (see
// [State.Loaded]). DONE follows when all listed objects are accounted for.
//
// All messages about an object come in order from its own State. So an entry is exactly as new as the updates before it.
// Updates of a visible object never have to wait, and an entry contains all updates that came before it. Until its
// subscription is acknowledged, a place does not count as watched.
//
// # The zone graph
//
// An interest can follow an object that its session owns. It covers the object's location, the cells around it on a grid,
// what is visible through edges, and the same around the parents above. This depends on the rules that each
// parent declares for the zones below it, and on the parent's own location. The agent asks for them, one parent after the
// other, and hears of changes on the channel of the parent's children. DONE waits until all of them are known.
//
// The same rules decide which moves and positions of clients are valid, and, if clients need a permission, which interests
// they may open and where they may move (interestpolicy.go). The session's input waits while they are unknown. Auto zones open and close with the objects that a
// session sees. All this is settled at the end of a Step, when no loop over viewers is running.
//
// Private parents and objects that only AIs move are in interestpolicy.go. A session also sees the objects that watch fields of its own objects
// name, wherever they are: see watch.go. hidden.go and ancestors.go keep hidden objects out of views, and watched.go
// keeps watched fields from those who have not opened their object.
//
// inspect.go and sight.go tell operators who is online and what each session sees, and explain.go why.
//
// # Calls
//
// A client's call gets exactly one reply. If nobody else answers, the agent does so a second after the deadline. A call with
// a repeated id is answered from memory. The cluster can call the owner of an object, too. The agent checks the client's
// reply like a set, and sends it to the object's State. If the session ends first, the agent replies that it is gone.
//
// # Output
//
// A changed map or list goes as a patch to the clients that have its last value: see patches.go.
//
// Most frames go to the stream of the connection, in order. Values of latest fields go into a feed for each place, where a
// newer value replaces the older one. A flush copies the part of the feed that a session has not been sent, into a datagram
// if the connection has them. A session that is behind has to wait for them, and its output does not grow. If a value
// stands for 200 ms, it is repeated on the stream, because the last datagram may have been lost. If a client does not read
// at all, its connection is paused. When the client reads again, it is shown the present state of its view. backlog.go says which
// output counts for that, and how a client is noticed that reads but does not run. output.go says how an object travels that is larger than a frame.
//
// Clients that announce it get the values of a feed as differences (small.go). A feed is sent less often if its place
// is far away (detail.go), or if the session has used up its budget (ration.go), which a slow link gets from gauge.go.
// Hidden objects are in no feed, but get the same from fog.go and fogsmall.go.
//
// The shell decides when to flush: at the end of a game's tick, and otherwise at an interval that follows the load (pace.go).
// While there are many inputs, it reads and writes in beats (beat.go).
package clientagent
