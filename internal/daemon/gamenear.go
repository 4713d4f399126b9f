package daemon

import (
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/internal/placement"
	"github.com/otpd/otpd/internal/repository/aicore"
	"github.com/otpd/otpd/messagedirector"
)

// How a game that runs in the daemons of a cluster stays with the owner of its world. Elsewhere each call would cost another round trip.
//
// A waiting game asks for its role once a second, and says how near its daemon is to shard 0. That decides between equal releases when
// the role is free. If it is not, the owner asks the daemon that has it to give it up, which only a
// Restartable game does.

// The values of aicore.AIConfig.Nearness. The standby is the next owner, after a failover and after a shutdown.
const (
	atStandby = "1"
	atOwner   = "2"
)

// settleAsks is how often in a row a game asks for its role at the owner before the role is moved. By then the State knows where it waits.
const settleAsks = 3

var errKeepsRole = errors.New("the game here does not give up its role")

// nearOwner runs the game until ctx ends. After it has given up its role, it waits for it again.
func (d *Daemon) nearOwner(ctx context.Context, ready func()) error {
	for {
		turn, yield := context.WithCancel(ctx)
		var attracting sync.WaitGroup
		if c := d.cluster; c != nil {
			asks := make(chan string, 1)
			turn = aicore.WithNearness(turn, func() string {
				near := c.nearness()
				select {
				case asks <- near:
				default:
				}
				return near
			})
			attracting.Go(func() { c.attractRole(turn, asks) })
		}
		err := d.game.Run(turn, d.director, func(m ai.Measured) {
			if d.gameMetrics.Store(&m); d.game.Restartable {
				d.yieldRole.Store(&yield)
			}
			ready()
		})
		yielded := turn.Err() != nil && ctx.Err() == nil
		yield()
		attracting.Wait()
		if d.yieldRole.Store(nil); !yielded || errors.Is(err, ai.ErrHung) {
			return err
		}
		if d.gameMetrics.Store(nil); err != nil {
			d.log.Warn("the game has given up its role with an error", "err", err)
		}
	}
}

// yield has the game stop as it does at a shutdown, which frees its role.
func (d *Daemon) yield() error {
	yield := d.yieldRole.Swap(nil)
	if yield == nil {
		return errKeepsRole
	}
	d.log.Info("the game's role moves to the daemon that owns the world; this one becomes a standby", "role", d.game.Role)
	(*yield)()
	return nil
}

func (c *cluster) nearness() string {
	switch daemons, _ := c.d.node.Daemons(); {
	case slices.Contains(daemons[0].Hosts, 0):
		return atOwner
	case slices.Contains(daemons[0].Standbys, 0):
		return atStandby
	}
	return ""
}

// attractRole has the role moved here while the game waits for it at the owner. asks has the nearness of each of its requests.
func (c *cluster) attractRole(ctx context.Context, asks <-chan string) {
	for count, patience := 0, settleAsks; ; {
		select {
		case near := <-asks:
			if count++; near != atOwner {
				count = 0
			}
		case <-ctx.Done():
			return
		}
		if count >= patience && c.askForRole(ctx) {
			count, patience = 0, 4*patience // if it goes elsewhere all the same, it must not go round and round
		}
	}
}

// askForRole asks the daemon that has the game's role to give it up, if it would come here. It reports whether that one may have.
func (c *cluster) askForRole(ctx context.Context) bool {
	d := c.d
	newer := func(p messagedirector.PeerStats) bool {
		return p.Role == d.game.Role && p.Program.Rank > d.game.release.Rank
	}
	switch {
	case len(c.placer.shards) > 1: // no daemon is near all objects
		return false
	case d.draining.Load() != nil, c.pinger.silence() >= placement.DoubtTime: // a game may need the database to start
		return false
	case slices.ContainsFunc(d.director.Stats().Peers, newer):
		return false
	}
	holders, _ := d.director.Subscribers(aicore.RoleChannel(d.game.Role))
	daemons, _ := d.node.Daemons()
	i := slices.IndexFunc(daemons, func(o messagedirector.DaemonInfo) bool { return slices.Contains(holders, o.ID) })
	if i < 0 { // a process of its own has it, which would have to exit
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, statusTime)
	defer cancel()
	var done result
	return d.node.Ask(ctx, daemons[i].ID, order{Yield: true}, &done) != nil || done.Error == ""
}
