package courier

import (
	"cmp"
	"iter"
	"slices"
	"strings"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/class/binding"
	"github.com/otpd/otpd/internal/messagekind"
	"github.com/otpd/otpd/wire"
)

// A claim names what a process can run: a message on one class of targets, as in "Wizard.Pay", or on a target that is
// gone. Of the processes with the same claim, the oldest leads. A process is a dispatcher of each class that declares
// a message whose claim it leads. So processes of one program have one dispatcher, and different programs one each.

const (
	// claimEvery is how often a dispatcher repeats its claims.
	claimEvery = time.Second
	// claimLasts is how long other processes leave them to it after that.
	claimLasts = 3 * time.Second
	// succession is how long it may take until another process has taken over a claim that has ended.
	succession = 2 * time.Second
)

func claimOf(class, kind string) string     { return class + "." + kind }
func goneClaimOf(class, kind string) string { return claimOf(class, kind) + "/gone" }

// dropClaimOf names the removal of a message that has no argument, no target and no Gone method.
func dropClaimOf(class, kind string) string { return claimOf(class, kind) + "/drop" }

// isClaim tells a claim from the name of a class.
func isClaim(name string) bool { return strings.Contains(name, ".") }

// peer is another dispatcher.
type peer struct {
	channel do.Channel
	since   int64 // when it started
	until   int64 // when its claims end
	awaited int64 // until when their messages wait for it, or for its successor

	claims map[string]bool
	leads  bool // it has neither resigned, nor been taken for dead
}

// learn notes the methods of a behaviour, under the present and earlier names of their messages.
func (c *Courier) learn(b *binding.Behaviour) {
	messages := b.Messages()
	for _, m := range messages.Methods {
		for class, kind := range namesOf(m.Kind) {
			q := c.queue(class)
			q.claims = append(q.claims, claimOf(b.Class().Name(), kind))
			c.known[class+"."+kind], c.known[kind] = true, true

			if !m.HasArgument() && !c.empty[class+"."+kind] {
				c.empty[class+"."+kind] = true
				q.claims = append(q.claims, dropClaimOf(class, kind))
			}
		}
	}

	for i := range messages.Gone {
		c.learnGone(b, &messages.Gone[i])
	}
}

// namesOf returns the classes and names under which a message may be stored.
func namesOf(kind *messagekind.Kind) iter.Seq2[string, string] {
	return func(yield func(class, name string) bool) {
		for _, class := range kind.Classes() {
			for _, name := range kind.Names() {
				if !yield(class, name) {
					return
				}
			}
		}
	}
}

// dispatches reports whether this process looks for the messages of a class in the database. If the class has another
// name by now, only their targets tell whose they are, so all dispatchers look.
func (c *Courier) dispatches(q *classQueue) bool {
	return q.leads || (len(c.leads) > 0 && c.isFormerName(q.class))
}

// isFormerName reports whether the class that stored messages name has been renamed or removed.
func (c *Courier) isFormerName(class string) bool { return c.repo.NewestSchema().Class(class) == nil }

// isClaimed reports whether another process delivers the messages of a claim.
func (c *Courier) isClaimed(claim string) bool {
	return slices.ContainsFunc(c.peers, func(p *peer) bool { return p.claims[claim] })
}

// untilPeersAreKnown returns for how long the claims of other processes may still be on their way to this new one.
func (c *Courier) untilPeersAreKnown() time.Duration {
	return firstLook - time.Duration(c.repo.Now()-c.since)
}

// elect finds the claims that this process leads. For a moment another one may lead them, too.
func (c *Courier) elect() {
	led, lostPeer := len(c.leads), false
	for _, p := range c.peers {
		if p.leads && p.until <= c.repo.Now() {
			p.leads, lostPeer = false, true
		}
	}
	c.peers = slices.DeleteFunc(c.peers, func(p *peer) bool { return p.awaited <= c.repo.Now() })

	clear(c.leads)
	for _, q := range c.ordered {
		q.leads = false
		for _, claim := range q.claims {
			if !c.cfg.Guest && !slices.ContainsFunc(c.peers, func(p *peer) bool { return c.yields(p, claim) }) {
				c.leads[claim] = true
				q.leads = true
			}
		}
	}

	if lostPeer && len(c.leads) > led {
		c.suspectDueMessages()
	}
}

// yields reports whether this process leaves a claim to a peer, which it does if the peer is older.
func (c *Courier) yields(p *peer, claim string) bool {
	age := cmp.Or(cmp.Compare(p.since, c.since), p.channel.Compare(c.repo.Channel()))
	return p.until > c.repo.Now() && p.claims[claim] && age < 0
}

// claim tells the other couriers what this one leads.
func (c *Courier) claim() {
	if !c.greeted { // all dispatchers answer an empty list, so a new process need not wait for their next claims
		c.greeted = true
		c.tell(&wire.Dispatching{Since: c.since})
	}

	c.elect()
	if len(c.leads) == 0 {
		return
	}

	b := &wire.Dispatching{Since: c.since}
	for _, q := range c.ordered {
		if q.leads {
			b.Classes = append(b.Classes, wire.DispatchedClass{Name: q.class})
		}
		for _, claim := range q.claims {
			if c.leads[claim] {
				b.Classes = append(b.Classes, wire.DispatchedClass{Name: claim})
			}
		}
	}
	c.tell(b)
}

// Resign lets others take over at once.
func (c *Courier) Resign() {
	if c.since != 0 {
		c.tell(&wire.Dispatching{Since: c.since})
	}
}

// awaitPeers gives the other dispatchers time to come back after an outage. Those that are back are asked again,
// since this process may have been the one that was cut off.
func (c *Courier) awaitPeers() {
	c.greeted = false
	for _, p := range c.peers {
		p.awaited = c.repo.Now() + int64(claimLasts+succession)
	}
}

// ReceiveClaim notes what another process leads. It answers one that is new, or that resigns.
func (c *Courier) ReceiveClaim(from do.Channel, b *wire.Dispatching) {
	if from == c.repo.Channel() || !c.works() {
		return
	}

	p, now := c.peerAt(from), c.repo.Now()
	isNew, resigns := p.since != b.Since || p.until <= now, len(b.Classes) == 0
	p.leads = !resigns || (p.leads && p.since != b.Since) // a new process does not resign for the last one of its role
	p.since, p.until = b.Since, now
	if !resigns {
		p.until += int64(claimLasts)
		c.readClaims(p, b.Classes)
	}
	p.awaited = p.until + int64(succession)

	if isNew || resigns {
		c.claim()
	} else {
		c.elect()
	}
}

// peerAt returns the peer with a channel, which it adds if necessary.
func (c *Courier) peerAt(channel do.Channel) *peer {
	if i := slices.IndexFunc(c.peers, func(p *peer) bool { return p.channel == channel }); i >= 0 {
		return c.peers[i]
	}

	p := &peer{channel: channel, claims: make(map[string]bool)}
	c.peers = append(c.peers, p)
	return p
}

// readClaims replaces the claims of a peer.
func (c *Courier) readClaims(p *peer, list []wire.DispatchedClass) {
	clear(p.claims)
	for _, entry := range list {
		if isClaim(entry.Name) {
			p.claims[entry.Name], c.heard[entry.Name] = true, true
			continue
		}
		c.queue(entry.Name).hadPeer = true
	}
}

// invite asks the leader of a claim to deliver to the row of an object that this process runs without the method.
func (c *Courier) invite(target do.ID, claim string) {
	c.notify(wire.DueTarget{DO: target, Class: claim, Found: true})
}

// acceptInvitation is the other end of invite.
func (c *Courier) acceptInvitation(target do.ID, claim string) {
	i := slices.IndexFunc(c.ordered, func(q *classQueue) bool { return q.leads && slices.Contains(q.claims, claim) })
	if i >= 0 && c.leads[claim] {
		c.enqueue(c.ordered[i], target, errand{lane: fresh, invited: claim})
	}
}
