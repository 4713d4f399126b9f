package compat

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/rig/testpg"
	"github.com/otpd/otpd/internal/rig/tier"
)

// postScene is package post: waiting, failed and secret messages.
var postScene = scene{name: "post", since: "0.6.0", setups: []setup{onSQLite, onPostgres, inCluster}, write: writePost}

// messageViews list the messages that could not be delivered, and those that wait.
var messageViews = []string{"messages list", "messages list --state=waiting"}

// The waiting and failed messages of a release are still there after the upgrade, and each takes effect once. In the
// cluster, the game is a binary of the last release.
func TestStoredMessagesAreDelivered(t *testing.T) {
	postScene.each(t, func(u *upgrade) {
		game := u.now
		if u.setup == inCluster {
			game = u.old
		}
		(&post{upgrade: u}).goesOn(u.now, game)
	})
}

func TestStoredMessagesAreCopied(t *testing.T) {
	postScene.eachOf(t, postScene.since, []setup{onSQLite}, func(u *upgrade) {
		u.copyDatabase(testpg.URL(u.t))
		(&post{upgrade: u}).goesOn(u.now, u.now)
	})
}

func TestNewCourierRunsOnTheReleasedDaemon(t *testing.T) {
	postScene.eachOf(t, lastVersion(), []setup{onSQLite}, func(u *upgrade) { (&post{upgrade: u}).goesOn(u.old, u.now) })
}

// The two builds agree on a dispatcher, whichever is older and whichever runs the depot. Either goes on alone.
func TestReleasedCourierWorksBesideANewOne(t *testing.T) {
	tier.Integration(t)
	t.Parallel()
	for _, first := range []string{"released office", "released caves", "new office", "new caves"} {
		t.Run(first+" first", func(t *testing.T) {
			t.Parallel()
			p := &post{upgrade: newUpgrade(t, nil)}
			sides, roles := []side{p.old, p.now}, []string{"office", "caves"}
			if strings.HasPrefix(first, "new") {
				slices.Reverse(sides)
			}
			if strings.HasSuffix(first, "caves") {
				slices.Reverse(roles)
			}

			p.serve(p.now, p.data, nil)
			running := make(map[string]*process)
			for i, role := range roles {
				running[role] = p.startRole(sides[i], role, "--fixed")
			}
			p.call("4000 Send")
			p.deliversAll()

			running["caves"].end()
			p.call("4000 Send")
			p.untilMessages("Pay waiting", "Pay waiting")
			require.Equal(t, []string{"1111", "1111"}, p.query(`SELECT "Gold" FROM "Hero"`))
		})
	}
}

// After a rollback, the programs of a release deliver the messages that today's have set aside for a missing root.
func TestReleaseDeliversParkedMessages(t *testing.T) {
	tier.Integration(t)
	t.Parallel()
	onEachDatabase(t, func(t *testing.T, args ...string) {
		p := &post{upgrade: newUpgrade(t, args)}
		p.serve(p.old, p.data, append([]string{"--migrate=auto"}, args...))
		p.game = p.startRole(p.now, "office", "--fixed")
		p.call("4000 Send")
		p.untilParked(2)
		p.game.end()

		p.game = p.startRole(p.old, "office", "--fixed")
		p.deliversAll()
	})
}

// The binaries of a release keep running while today's daemon takes over their saved world. Their instances then pass
// to a new build of the game, and back.
func TestReleasedPoolOutlivesItsDaemon(t *testing.T) {
	tier.Integration(t)
	t.Parallel()
	p := &post{upgrade: newUpgrade(t, nil)}
	p.serve(p.old, p.data, nil)
	p.game = p.startRole(p.old, "office", "--fixed")
	first, second := p.startRole(p.old, "caves", "--fixed"), p.startRole(p.old, "caves", "--fixed")
	for range 4 {
		p.explore()
	}
	p.digAll()

	p.daemon.end()
	p.serve(p.now, p.data, nil)
	p.explore()
	p.digAll()

	first.end()
	p.digAll()

	rebuilt := p.startRole(p.now, "caves", "--fixed")
	second.end()
	p.explore()
	p.digAll()

	p.startRole(p.old, "caves", "--fixed")
	rebuilt.end()
	p.digAll()

	p.call("4000 Send")
	p.deliversAll()
}

// post is a world of package post.
type post struct {
	*upgrade
	depths map[string]int // by the id of each cave
}

func writePost(u *upgrade) {
	t, p := u.t, &post{upgrade: u}
	p.start(p.old)
	p.game = p.startRole(p.old, "office")

	p.call("4000 Send")
	p.untilMessages("Pay waiting", "Refund failed", "Smuggle waiting", "Store waiting")
	require.Equal(t, []string{"1"}, p.query(`SELECT "Gold" FROM "Hero"`))
	p.game.end()

	p.showViews(messageViews...)
	listed := fmt.Sprint(p.shown)
	require.Contains(t, listed, "the till is jammed")
	require.Equal(t, 1, strings.Count(listed, "ihn"), "one of the two parcels is secret")
	p.daemon.end()
}

// goesOn starts the daemon of one side, and the fixed game of another.
func (p *post) goesOn(daemon, game side) {
	p.serve(daemon, p.data, append([]string{"--migrate=manual"}, p.args...))
	p.requireViews(messageViews...)
	require.Equal(p.t, 1, strings.Count(p.otpd(p.now, "messages list --json --state=waiting"), "ihn"), "one is secret")

	p.game = p.startRole(game, "office", "--fixed")
	p.deliversAll()
	p.close()
}

// deliversAll checks that all messages take effect once, except for the one that is due in a hundred years.
func (p *post) deliversAll() {
	p.call("4000 Build")
	p.daemon.until("the hero's gold", func() bool {
		return len(p.query(`SELECT 1 FROM "Hero" WHERE "Gold" >= 1111`)) > 0
	})
	p.untilMessages("Pay waiting")
	require.Equal(p.t, []string{"1111"}, p.query(`SELECT "Gold" FROM "Hero"`))
}

func (p *post) startRole(s side, role string, args ...string) *process {
	game := start(p.t, s.program("post"), append(args, "--ai-roles="+role, "--join="+p.join)...)
	game.says("the post stands\n")
	return game
}

// untilMessages waits until the table has exactly these kinds and states, in ascending order.
func (u *upgrade) untilMessages(want ...string) {
	u.t.Helper()
	u.daemon.until(strings.Join(want, ", "), func() bool {
		return slices.Equal(want, u.query(`SELECT "Kind" || ' ' || "State" FROM "DurableMessage"`))
	})
}

// untilParked waits until that many messages are set aside for a root that is missing.
func (u *upgrade) untilParked(count int) {
	u.t.Helper()
	u.daemon.until("parked messages", func() bool {
		return len(u.query(`SELECT 1 FROM "DurableMessage" WHERE "Error" LIKE 'it waits for the root%'`)) == count
	})
}

func (p *post) explore() {
	if p.depths == nil {
		p.depths = map[string]int{}
	}
	p.depths[p.call("4000 Explore")] = 0
}

// digAll checks that each cave has a process, and has kept its depth.
func (p *post) digAll() {
	p.t.Helper()
	for cave := range p.depths {
		p.depths[cave]++
		require.Equal(p.t, fmt.Sprint(p.depths[cave]), p.call(cave+" Dig"))
	}
}
