// Package messagedirector carries messages between the participants of a cluster: states, agents and repositories. It
// routes by channel and knows no game. Games do not import it, so its API may change with any release.
//
// The NATS server is in the subpackage natsserver, which only daemons link.
//
// # Rules
//
//   - A message is handled once by each participant that subscribed to at least one of its recipients, and
//     never by its sender.
//   - A call (wire.Call) to an UberDOG's channel is handled by exactly one of those that subscribed to it, other than its
//     sender: always by the same one for one caller, as long as they are the same. What that one does not
//     answer, nobody does: the caller's deadline tells.
//   - From one sender to one receiver messages stay in order; between different senders there is no order.
//   - A control message has the director as its only recipient. It takes effect at its place in the sender's
//     order: what stands behind an AddChannels is routed with the new subscription in force.
//   - Nothing is ever sent to the invalid channel or to nobody.
//   - A request to a session that nobody listens to is answered by the director: it has ended. So is a call to an
//     UberDOG that no process serves ([Nobody]).
//   - When a participant goes, it is unsubscribed first, then its post-removes are routed, then it is forgotten.
//     Post-removes must be idempotent: with several nodes they are sent at least once.
//
// # Within a process
//
// A [Director] has a [Table], the pure routing core, and [Participant]s. Routing runs on the goroutine of the sender, straight
// into the inboxes of the receivers: there is no central loop, and no lock except that of each receiver. Subscriptions are
// changed under the director's lock; readers see immutable snapshots. The simulation uses the same Table without a Director.
//
// A participant's loop takes everything that has accumulated in one swap:
//
//	p := d.Join("stateserver 1")
//	defer p.Leave()
//	var batch []wire.Message
//	for {
//		if _, err := p.Inbox().Wait(ctx, &batch); err != nil {
//			return err
//		}
//		for _, m := range batch {
//			state.Step(m, &out)
//		}
//		p.Route(out.Messages)
//		out.Reset()
//	}
//
// An inbox never blocks its senders. Past its high-water mark, the senders to it have no credit: the participant that routes the
// messages, and the client session or AI process that they come from ([Participant.Credit], [Director.CreditFor]). All others
// continue. At half of the hard limit nobody has credit, and at the limit the participant ends: its Wait returns [ErrOverflow].
//
// # Between processes
//
// A director becomes a [Node] of a cluster by [Director.Serve], which starts a NATS server in its process, or by
// [Director.Connect], which joins with one URL. Nodes tell each other their subscriptions, numbered and acknowledged; ranges stay
// ranges. For routing, a peer is one more member of the table: a message is sent once to each node that has a receiver, batched,
// on that node's subject. Messages from a peer are never passed on to another. Subscriptions to locations and children
// go only to the nodes that host partitions or send there (wire.BusFollow).
//
//	subject otp.CLUSTER.node.ID   all frames for node ID: wire.BusHello, BusSubscribe, BusAck, BusBatch, ...; large ones as BusParts
//	subject otp.CLUSTER.registry  requests to the registrar, which keeps the record and lease of each node
//
// A link between two nodes is lossless or dead. Frames carry (node, epoch, sequence) and are kept until the other node has put
// them into its inboxes. Frames that were lost with a connection, or before the nodes knew each other, are sent again. So each
// arrives once and in order. Up to 8 MiB are on their way, and the rest waits in the queue. Past [Config.PeerLimit], or
// [Config.PeersLimit] for all nodes together, the slowest node is declared dead, as if its lease had run out.
//
// Participants receive wire.LinkLost when a node is gone, and when another one takes over its partitions. Partitions with a standby
// (wire.StandbyChannel) are left out: the standby gets a numbered copy of each message to them, so its promotion loses none.
//
// # Leases and wills
//
// A node's post-removes are its will: its peers have a copy. A node renews its lease six times per lease (3 s unless configured),
// on a connection of its own. A peer that has seen no renewal for a whole lease, in which it ran and renewed its own, may declare
// the node dead by a compare-and-set on its record. The winner runs the will. If the winner dies before it is done, another node
// takes over. A dead epoch is refused everywhere. The dead node finds out with its next renewal: its participants fail with
// [ErrEpochDead], and the process must connect again, as a new node.
//
// A missing acknowledgement does not prove that a node is dead. A process ends itself ([ErrCut]) if it cannot renew its lease for
// three leases, or if several living nodes acknowledge nothing for as long. Meanwhile it declares nobody dead. A process
// whose daemon is cut off connects with another one before that.
//
// The node with the registry loses it to another one if most daemons hear nothing of it. While the [Arbiter] is away no daemon is
// declared dead, and the oldest daemon of a majority keeps the registry if nobody else does. A daemon that is cut off waits. Of two
// daemons that reach the registry but not each other, one without a shard has to go, or else the one that joined later.
package messagedirector
