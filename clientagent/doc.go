// Package clientagent, for otpd's own packages, is the role between clients and the cluster. It is the only place where untrusted bytes enter.
//
// A [State] has the sessions of some clients. It decides what each client may do, shows it the objects that its interests
// cover, and forwards what it sends. Like every role it is a pure core: messages in, messages out. Output to clients is
// gathered for each connection until [State.Flush] hands it over. The shell, [Agent], owns one State. It accepts
// connections (package internal/link), and reads and writes them. A [Pool] puts several of these behind one port,
// as the workers of one agent.
//
// # Connections and sessions
//
// A connection moves frames and bytes, limits their rates, and notices when the client is silent or does not read. A
// session has all the rest: the account, the interests, what the client knows of objects, and its open requests and calls.
//
// A session is NEW until its Hello. Then it is ANONYMOUS, and reaches only anonymous UberDOGs, until
// the cluster makes it ESTABLISHED. The game can decide about each client first: see hooks.go. If a client breaks
// the rules, its session ends with a numbered reason. There is one exception: for 10 s after an object left the view or a
// permission was withdrawn, frames that rely on it are refused or ignored, but not punished.
//
// Operators can mute a player, and let only staff play: see restrictions.go.
//
// In a cluster a session outlives its agent: see will.go. It moves to an agent that its client can reach: see return.go.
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
