package compat

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/rig/testpg"
)

// eachWithMessages runs a subtest for each release since 0.6.0.
func eachWithMessages(t *testing.T, test func(*testing.T, *release)) {
	t.Parallel()
	eachOf(t, releases[firstWithMessages:], func(t *testing.T, r *release) {
		t.Parallel()
		test(t, r)
	})
}

// The waiting and failed messages of a release are still there after the upgrade, and each takes effect once.
func TestMessagesOfAReleaseAreDelivered(t *testing.T) {
	eachWithMessages(t, func(t *testing.T, r *release) {
		onEachDatabase(t, func(t *testing.T, args ...string) {
			p := writePost(t, r, args)
			p.goesOn(p.now, p.now)
		})

		t.Run("released AI in a cluster", func(t *testing.T) {
			t.Parallel()
			p := writePost(t, r, []string{"--db=" + testpg.URL(t), "--cluster", "--bus-token=secret"})
			p.goesOn(p.now, p.old)
		})

		t.Run("released daemon", func(t *testing.T) {
			t.Parallel()
			p := writePost(t, r, nil)
			p.goesOn(p.old, p.now)
		})

		t.Run("copied", func(t *testing.T) {
			t.Parallel()
			p := writePost(t, r, nil)
			p.copyDatabase(testpg.URL(t))
			p.goesOn(p.now, p.now)
		})
	})
}

// The two builds agree on a dispatcher, whichever is older and whichever runs the depot. Either goes on alone.
func TestReleasedCourierWorksBesideANewOne(t *testing.T) {
	eachWithMessages(t, func(t *testing.T, r *release) {
		for _, first := range []string{"released office", "released caves", "new office", "new caves"} {
			t.Run(first+" first", func(t *testing.T) {
				t.Parallel()
				p := &post{upgrade: newUpgrade(t, r, nil)}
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
	})
}

// After a rollback, the programs of a release deliver the messages that today's have set aside for a missing root.
func TestReleaseDeliversParkedMessages(t *testing.T) {
	eachWithMessages(t, func(t *testing.T, r *release) {
		onEachDatabase(t, func(t *testing.T, args ...string) {
			p := &post{upgrade: newUpgrade(t, r, args)}
			p.serve(p.old, p.data, append([]string{"--migrate=auto"}, args...))
			p.game = p.startRole(p.now, "office", "--fixed")
			p.call("4000 Send")
			p.daemon.until("both parcels to be parked", func() bool {
				return len(p.query(`SELECT 1 FROM "DurableMessage" WHERE "Error" LIKE 'it waits for the root%'`)) == 2
			})
			p.game.end()

			p.game = p.startRole(p.old, "office", "--fixed")
			p.deliversAll()
		})
	})
}

// The binaries of a release keep running while today's daemon takes over their saved world. Their instances then pass
// to a new build of the game, and back.
func TestReleasedPoolOutlivesItsDaemon(t *testing.T) {
	eachWithMessages(t, func(t *testing.T, r *release) {
		p := &post{upgrade: newUpgrade(t, r, nil)}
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
	})
}

// post is a world of package post.
type post struct {
	upgrade
	listed string         // the messages that the release has left behind
	depths map[string]int // by the id of each cave
}

// writePost sends messages with the programs of a release, and stops them.
func writePost(t *testing.T, r *release, args []string) *post {
	p := &post{upgrade: newUpgrade(t, r, args)}
	p.serve(p.old, p.data, append([]string{"--migrate=auto"}, args...))
	p.game = p.startRole(p.old, "office")

	p.call("4000 Send")
	p.untilMessages("Pay waiting", "Refund failed", "Smuggle waiting", "Store waiting")
	require.Equal(t, []string{"1"}, p.query(`SELECT "Gold" FROM "Hero"`))
	p.game.end()

	p.listed = p.list()
	require.Contains(t, p.listed, "the till is jammed")
	require.Equal(t, 1, strings.Count(p.listed, "ihn"), "one of the two parcels is secret")
	p.daemon.end()
	return p
}

// goesOn starts the daemon of one side, and the fixed game of another.
func (p *post) goesOn(daemon, game side) {
	p.serve(daemon, p.data, append([]string{"--migrate=manual"}, p.args...))
	require.Equal(p.t, p.listed, p.list())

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

// call makes a call as an operator, and returns its result. After a start, its object or AI may not be there yet.
func (p *post) call(objectAndField string) string {
	p.t.Helper()
	words := strings.Fields("object call " + objectAndField)

	var out []byte
	var err error
	p.daemon.until("an answer to "+objectAndField, func() bool {
		out, err = run(".", p.old.program("otpd"), append(words, "--data="+p.data)...)
		return err == nil || !notThereYet.MatchString(err.Error())
	})
	require.NoError(p.t, err)
	return strings.Trim(string(out), "\"\n")
}

var notThereYet = regexp.MustCompile(`(?i)no ?AI|no process|no object`)

func (p *post) list() string {
	return p.otpd(p.old, "messages list --json") + p.otpd(p.old, "messages list --json --state=waiting")
}

// untilMessages waits until the table has exactly these kinds and states, in ascending order.
func (p *post) untilMessages(want ...string) {
	p.t.Helper()
	p.daemon.until(strings.Join(want, ", "), func() bool {
		return slices.Equal(want, p.query(`SELECT "Kind" || ' ' || "State" FROM "DurableMessage"`))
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
