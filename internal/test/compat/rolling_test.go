package compat

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/daemon"
	"github.com/otpd/otpd/internal/rig/testpg"
	"github.com/otpd/otpd/internal/rig/tier"
)

// A cluster with three shards rolls to the next release, back, and to it again, and the upgrade is finished. Each
// daemon has the game quarry in its process. Beside them, AI binaries of the latest release run a pool of their own.
//
// The test runs alone: a cluster declares a process dead that gets too little time.
func TestClusterRollsToTheNextLevel(t *testing.T) {
	tier.Integration(t)
	today, next := must(t, checkout), must(t, withLevel)
	c := newRollingCluster(t, today)

	c.roll(next, 0)
	require.Contains(t, c.otpd(today, 1, "status"), fmt.Sprintf("level %d is waiting for daemon-1", nextLevel))
	_, err := c.finish(next)
	require.ErrorContains(t, err, "waiting for daemon-1")

	c.roll(next, 1)
	c.killOwner(next, today)
	c.killOwner(today, next)
	c.roll(next, 2)
	require.Contains(t, c.otpd(next, 0, "status"), "run otpd upgrade finish")

	c.roll(today, 0, 1, 2)
	c.roll(next, 0, 1, 2)
	require.Zero(t, c.trials(), "nobody has sent a message of the next level")

	_, err = c.finish(next)
	require.NoError(t, err)
	c.until("messages of the next level", func() bool { return c.trials() > 0 })
	c.until("rows of the next level", func() bool { return len(c.query("SELECT id FROM otpd_trial")) == len(c.all) })
	said := refusal(t, today.program("otpd"), []string{"run"}, onLoopback(t.TempDir()), c.args)
	require.Contains(t, said, "database has a newer format")

	c.killOwner(next, next)
	c.post.startRole(c.post.old, "caves", "--fixed") // a released binary also joins now
	c.post.explore()
	c.check()
	c.audit()
}

// rollingCluster is three daemons, their players, and what has to stay as it is.
type rollingCluster struct {
	t       *testing.T
	args    []string
	all     []*member
	post    *post
	miners  *miners
	objects []string // the ids of those of quarry
}

// member is a daemon of a rollingCluster.
type member struct {
	world
	side side
	name string
	data string
}

func newRollingCluster(t *testing.T, s side) *rollingCluster {
	db := "--db=" + testpg.URL(t)
	c := &rollingCluster{t: t, args: []string{db, "--cluster", "--bus-token=secret", "--migrate=auto", "--shards=3"}}
	for i := range 3 {
		c.all = append(c.all, &member{world: world{t: t}, name: fmt.Sprint("daemon-", i), data: t.TempDir()})
		c.start(c.all[i], s)
	}
	c.all[0].daemon.says("the quarry stands\n")

	c.post = &post{upgrade: newUpgrade(t, c.args)}
	c.post.world, c.post.data = c.all[0].world, c.all[0].data
	for _, role := range []string{"office", "caves", "caves"} {
		c.post.startRole(c.post.old, role, "--fixed")
	}
	for range 3 {
		c.post.explore()
	}

	c.miners = newMiners(t, c.all)
	c.until("standbys", c.protected)
	c.objects = c.objectsOfQuarry()
	require.Len(t, c.objects, 1+6*(2+20)+len(c.miners.all))
	c.miners.play()
	return c
}

func (c *rollingCluster) start(m *member, s side) {
	m.side = s
	m.serveBy(m.data, s.program("quarry"), append([]string{"--node-name=" + m.name, "--spread-roles"}, c.args...)...)
}

func (c *rollingCluster) until(what string, done func() bool) {
	c.t.Helper()
	c.all[0].daemon.until(what, done)
}

// roll restarts daemons with the programs of a side, one after the other. No call may fail.
func (c *rollingCluster) roll(s side, daemons ...int) {
	c.t.Helper()
	for _, i := range daemons {
		c.all[i].daemon.end()
		c.start(c.all[i], s)
		c.check()
	}
}

// killOwner kills a daemon of one side that owns a shard whose standby is of another, and starts it again.
func (c *rollingCluster) killOwner(owner, standby side) {
	c.t.Helper()
	var victim *member
	for try := 0; victim == nil; try++ {
		require.Less(c.t, try, 30, "no shard gets this owner and this standby")
		if victim = c.ownerWith(owner, standby); victim == nil { // the former owner becomes the standby
			c.otpd(c.all[0].side, 0, fmt.Sprint("partitions move ", try%3, " ", c.all[try/3%len(c.all)].name))
			c.until("standbys", c.protected)
		}
	}

	c.miners.excuse(true)
	require.NoError(c.t, victim.daemon.Process.Kill())
	require.Error(c.t, victim.daemon.Wait())
	c.miners.goOn()
	c.start(victim, owner)
	c.check()
	c.miners.excuse(false)
}

func (c *rollingCluster) ownerWith(owner, standby side) *member {
	s := c.all[0].status()
	for _, shard := range s.Shards {
		if o, b := c.find(&s, shard.Owner), c.find(&s, shard.Standby); o != nil && b != nil {
			if o.side == owner && b.side == standby {
				return o
			}
		}
	}
	return nil
}

// find returns the daemon with an id, or nil unless that is ready.
func (c *rollingCluster) find(s *daemon.Status, id do.ID) *member {
	for _, d := range s.Daemons {
		if d.ID == id && d.State == daemon.StateReady {
			return c.all[slices.IndexFunc(c.all, func(m *member) bool { return m.name == d.Name })]
		}
	}
	return nil
}

// protected is what the manual says to wait for: all daemons are ready, and each shard has a standby.
func (c *rollingCluster) protected() bool {
	s := c.all[0].status()
	ready := 0
	for _, d := range s.Daemons {
		if c.find(&s, d.ID) != nil {
			ready++
		}
	}
	return ready == len(c.all) && !slices.ContainsFunc(s.Shards, func(shard daemon.ShardStatus) bool {
		return c.find(&s, shard.Owner) == nil || c.find(&s, shard.Standby) == nil
	})
}

// check counts the objects in memory, and sees that both games go on.
func (c *rollingCluster) check() {
	c.t.Helper()
	c.until("standbys", c.protected)
	c.miners.goOn()
	c.until("each object once", func() bool { return slices.Equal(c.objects, c.objectsOfQuarry()) }) // shards move

	c.post.world = c.all[0].world
	c.post.digAll()
	c.until("standbys", c.protected)
}

func (c *rollingCluster) objectsOfQuarry() (ids []string) {
	for _, m := range c.all {
		for _, o := range m.objects() {
			if class := o["class"]; class == "Site" || class == "Rock" || class == "Miner" {
				ids = append(ids, fmt.Sprint(class, " ", o["id"]))
			}
		}
	}
	slices.Sort(ids)
	return ids
}

var trialsMetric = regexp.MustCompile(`(?m)^otpd_trials_total\S* (\d+)`)

// trials returns how many bundles of the next level the States have had. All daemons are of the next release.
func (c *rollingCluster) trials() (sum int) {
	states := 0
	for _, m := range c.all {
		for _, series := range trialsMetric.FindAllStringSubmatch(m.get("/metrics"), -1) {
			n, _ := strconv.Atoi(series[1]) // digits
			sum, states = sum+n, states+1
		}
	}
	require.NotZero(c.t, states)
	return sum
}

func (c *rollingCluster) otpd(s side, daemon int, words string) string {
	c.t.Helper()
	return (&upgrade{world: world{t: c.t}, data: c.all[daemon].data}).otpd(s, words)
}

func (c *rollingCluster) finish(s side) ([]byte, error) {
	return run(".", s.program("otpd"), "upgrade", "finish", "--data="+c.all[0].data, c.args[0])
}

func (c *rollingCluster) query(text string) []string { return c.post.query(text) }

// audit compares what the players were told with the rows, the ledger and the sites.
func (c *rollingCluster) audit() {
	told, total := c.miners.stop()
	require.Empty(c.t, c.miners.faults)
	c.t.Logf("%d gold, %d travels, %d unknown outcomes at kills", total, c.miners.travels, c.miners.unknown)

	for _, text := range []string{
		`SELECT otpd_id || ' ' || "Gold" FROM "Miner"`,
		`SELECT object || ' ' || sum(amount) FROM otpd_ledger WHERE field = 'Gold' GROUP BY object`,
	} {
		defer func() { require.Equal(c.t, told, c.query(text)) }() // says what differs
		c.until(text, func() bool { return slices.Equal(told, c.query(text)) })
	}

	dug := 0
	for _, o := range c.objects {
		if id, ok := strings.CutPrefix(o, "Site "); ok {
			value := c.otpd(c.all[0].side, 0, "object get "+strings.Trim(id, "#")+" Dug")
			n, err := strconv.Atoi(strings.TrimSpace(value))
			require.NoError(c.t, err)
			require.Positive(c.t, n, "miners have been at each site")
			dug += n
		}
	}
	require.Equal(c.t, total, dug)
}
