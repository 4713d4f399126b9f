package placement

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/test/scenario"
	"github.com/otpd/otpd/wire"
)

// Each file of testdata tells what the daemons of a cluster order, answer and do.
func TestScenarios(t *testing.T) {
	scenario.Run(t, "testdata/*.txt", func(t *testing.T) func(scenario.Command) (string, error) { return (&cluster{t: t}).run })
}

var (
	opNames = []string{
		Read: "Read", Claim: "Claim", Own: "Own", DropStandby: "DropStandby", TakeOver: "TakeOver", Save: "Save",
		StartDatabase: "StartDatabase", StopDatabase: "StopDatabase", Protect: "Protect", Unprotect: "Unprotect", Yield: "Yield",
		Release: "Release", Follow: "Follow", Promote: "Promote", Drop: "Drop",
	}
	orderNames = []string{"", "Claim", "Database", "Give", "Done", "Follow", "Following", "Complete", "Promote", "Promoted", "Dismiss", "Resigned"}
	// The daemons a, b, c and d have the ids #1 to #4.
	daemonNames = strings.NewReplacer("#1", "a", "#2", "b", "#3", "c", "#4", "d")
)

// boot is what the clocks show at the start of a scenario.
const boot = time.Hour

// cluster is some daemons, with a bus and a database that take no time.
type cluster struct {
	t       *testing.T
	now     time.Duration // since the start
	members []*member
	leader  *member
	term    uint64
	rows    []storedRow
	epoch   uint32
	pending []func()
	lines   strings.Builder
}

type storedRow struct {
	Row
	standby do.ID
}

// member is a daemon of a cluster.
type member struct {
	Daemon
	core         *Core
	dead, exited bool
	cut          bool // it and the others take each other for dead
	deaf         bool
	behind       []int
	holds        map[Op]bool
	fails        map[Op]error
	open         []Work
	follows      Row // of its last Follow
	checks       int // how often it has done Own
}

// run is one command of a scenario. With the word "quietly" it prints nothing.
//
//	cluster a b shards=2     these daemons start, and the first one leads unless the command says "unled"
//	join c [stateless|deaf]  more daemons start
//	lead b / lead none       a new term begins
//	end a b / kill a / cut a daemons are told to end, die, or lose all links
//	wait 2s
//	move 0 to=b at=a         an operator asks a daemon to move a shard
//	hold b Follow            such work stays open, until: finish b Follow
//	fail b Follow error=why  such work fails, until: mend b
//	deaf b                   orders to b do not arrive any more
//	behind a 0 / behind a    the shards of a whose standby lags
//	broken b 0 [version=1]   a standby has failed
//	send a b Give shard=0 term=1 epoch=1 version=1 daemon=c error=why
//	show                     who has what
//	checks                   how often each daemon has checked its rows since the last time
func (c *cluster) run(cmd scenario.Command) (string, error) {
	c.lines.Reset()
	err := c.command(&cmd)
	if c.settle(); cmd.Has("quietly") {
		return "", err
	}
	return daemonNames.Replace(c.lines.String()), err
}

func (c *cluster) command(cmd *scenario.Command) error {
	option := func(key string) string { text, _ := cmd.Get(key); return strings.Trim(text, `"`) }
	number := func(text string) int { n, _ := strconv.Atoi(text); return n }
	m, op := c.find(idOf(cmd.Word(0))), Op(slices.Index(opNames, cmd.Word(1)))
	switch cmd.Name {
	case "cluster":
		c.rows = make([]storedRow, number(option("shards")))
		c.join(cmd)
		if c.settle(); !cmd.Has("unled") {
			c.leader, c.term = c.members[0], 1
		}
	case "join":
		c.join(cmd)
	case "lead":
		c.leader, c.term = m, c.term+1
	case "end":
		for _, name := range cmd.Words() {
			c.step(c.find(idOf(name)), End{})
		}
	case "kill":
		m.dead = true
	case "cut":
		m.cut = true
	case "wait":
		d, err := time.ParseDuration(cmd.Word(0))
		for range d / TickEvery {
			c.now += TickEvery
			c.settle()
		}
		return err
	case "move":
		c.step(c.find(idOf(option("at"))), &Move{Shard: number(cmd.Word(0)), To: idOf(option("to"))})
	case "hold":
		m.holds[op] = true
	case "finish":
		delete(m.holds, op)
		for _, w := range m.take(func(w Work) bool { return w.Op == op }) {
			c.finish(m, w, m.fails[op])
		}
	case "fail":
		m.fails[op] = errors.New(option("error"))
	case "mend":
		clear(m.fails)
	case "deaf":
		m.deaf = true
	case "behind":
		m.behind = nil
		for _, word := range cmd.Words()[1:] {
			m.behind = append(m.behind, number(word))
		}
	case "broken":
		row := m.follows
		if cmd.Has("version") {
			row.Version = uint32(number(option("version")))
		}
		c.step(m, Broken{Shard: number(cmd.Word(1)), Row: row, Err: errors.New("a record is missing")})
	case "send":
		c.step(c.find(idOf(cmd.Word(1))), Message{idOf(cmd.Word(0)), &wire.Order{
			Kind: wire.OrderKind(slices.Index(orderNames, cmd.Word(2))), Shard: uint32(number(option("shard"))), Term: uint64(number(option("term"))),
			Epoch: uint32(number(option("epoch"))), Version: uint32(number(option("version"))), Daemon: idOf(option("daemon")), Error: option("error"),
		}})
	case "show":
		c.show()
	case "checks":
		for _, m := range c.members {
			c.say(m, "has checked its rows %d times", m.checks)
			m.checks = 0
		}
	default:
		return fmt.Errorf("no command %q", cmd.Name)
	}
	return nil
}

func idOf(name string) do.ID {
	if len(name) != 1 {
		return do.ID{}
	}
	return do.WellKnown(uint64(name[0] - 'a' + 1))
}

func (c *cluster) find(id do.ID) *member {
	if i := slices.IndexFunc(c.members, func(m *member) bool { return m.ID == id }); i >= 0 {
		return c.members[i]
	}
	return nil
}

func (c *cluster) join(cmd *scenario.Command) {
	for _, word := range cmd.Words() {
		if id := idOf(word); !id.IsZero() {
			c.members = append(c.members, &member{
				Daemon: Daemon{ID: id, Connected: true}, deaf: cmd.Has("deaf"), holds: map[Op]bool{}, fails: map[Op]error{},
				core: New(Config{Self: id, Shards: len(c.rows), State: !cmd.Has("stateless"), Database: true, EndTime: 5 * time.Second}),
			})
		}
	}
}

func (c *cluster) say(m *member, format string, args ...any) {
	fmt.Fprintf(&c.lines, "%.2fs %s %s\n", c.now.Seconds(), m.ID, fmt.Sprintf(format, args...))
}

func (c *cluster) show() {
	for _, m := range c.members {
		if m.Database && !m.dead && !m.exited {
			c.say(m, "has the database role")
		}
	}
	for _, m := range c.members {
		for _, p := range m.core.Protections() {
			switch {
			case m.dead || m.exited:
			case p.Standby.IsZero():
				c.say(m, "owns shard %d without a standby: %s", p.Shard, p.Why)
			default:
				c.say(m, "owns shard %d with the standby %s", p.Shard, p.Standby)
			}
		}
	}
}

// settle runs until nothing more happens at this time. A daemon that has exited still gets its ticks, which it has to ignore.
func (c *cluster) settle() {
	for rounds, printed := 0, -1; printed < c.lines.Len() || len(c.pending) > 0; rounds++ {
		require.Less(c.t, rounds, 1000, "the daemons never come to rest")
		printed = c.lines.Len()
		due := c.pending
		c.pending = nil
		for _, f := range due {
			f()
		}
		for _, m := range c.members {
			c.step(m, nil)
		}
	}
}

func (m *member) sees(o *member) bool { return o == m || !o.dead && !o.exited && !o.cut && !m.cut }

func (c *cluster) deliver(to *member, in Input) {
	c.pending = append(c.pending, func() { c.step(to, in) })
}

func (c *cluster) step(m *member, in Input) {
	if m.dead {
		return
	}
	v := View{Complete: true, Cut: m.cut, Behind: m.behind}
	for _, o := range c.members {
		if m.sees(o) {
			v.Daemons = append(v.Daemons, o.Daemon)
		}
	}
	if m == c.leader {
		v.Term = c.term
	}
	for _, o := range m.core.Step(boot+c.now, v, in) {
		c.carryOut(m, o)
	}
}

func (c *cluster) carryOut(m *member, o Output) {
	switch o := o.(type) {
	case Offer:
		m.Takes = o
		c.say(m, "takes %+v", o)
	case Message:
		c.say(m, "-> %s: %s", o.Peer, describe(o.Order))
		if to := c.find(o.Peer); m.sees(to) && !to.deaf {
			c.deliver(to, Message{m.ID, o.Order})
		}
	case Work:
		if o.Op != Own {
			c.say(m, "does %s", o.text())
		}
		if m.holds[o.Op] {
			m.open = append(m.open, o)
		} else {
			c.pending = append(c.pending, func() { c.finish(m, o, m.fails[o.Op]) })
		}
	case Cancel:
		c.say(m, "cancels its work on shard %d", o.Shard)
		for _, w := range m.take(func(w Work) bool { return w.Shard == o.Shard && (w.Op == Protect || w.Op == Yield) }) {
			c.deliver(m, Done{Work: w, Err: errors.New("cancelled")})
		}
	case Moved:
		c.say(m, "answers the move of shard %d to %s: %s", o.Shard, o.To, outcome(o.Err))
	case Trouble:
		c.say(m, "warns: %s: %v", o.What, o.Err)
	case Exit:
		m.exited = true
		c.say(m, "exits: %s", outcome(o.Err))
	default:
		c.say(m, "%T%+v", o, o)
	}
}

// take removes some of the open work, and returns it.
func (m *member) take(is func(Work) bool) []Work {
	taken := slices.DeleteFunc(slices.Clone(m.open), func(w Work) bool { return !is(w) })
	m.open = slices.DeleteFunc(m.open, is)
	return taken
}

func outcome(err error) string {
	if err == nil {
		return "ok"
	}
	return err.Error()
}

func describe(o *wire.Order) string {
	text := orderNames[o.Kind]
	switch o.Kind {
	case wire.OrderDatabase, wire.OrderDone:
		text += fmt.Sprintf(" term=%d", o.Term)
	case wire.OrderGive:
		text += fmt.Sprintf(" shard=%d term=%d to=%s", o.Shard, o.Term, o.Daemon)
	default:
		text += fmt.Sprintf(" shard=%d row=%d.%d", o.Shard, o.Epoch, o.Version)
	}
	if o.Error != "" {
		text += " error=" + strconv.Quote(o.Error)
	}
	return text
}

func (w Work) text() string {
	text := opNames[w.Op]
	if w.Op != StartDatabase && w.Op != StopDatabase {
		text += fmt.Sprintf(" shard=%d", w.Shard)
	}
	if w.Row != (Row{}) {
		text += fmt.Sprintf(" row=%d.%d", w.Row.Epoch, w.Row.Version)
	}
	if !w.Peer.IsZero() {
		text += " peer=" + w.Peer.String()
	}
	return text
}

// finish does a work, unless it fails, and hands its result to the core.
func (c *cluster) finish(m *member, w Work, err error) {
	d := Done{Work: w, Err: err}
	if err == nil && !m.dead {
		c.apply(m, &d)
	}
	c.step(m, d)
}

func (c *cluster) apply(m *member, d *Done) {
	without := func(list []int) []int {
		return slices.DeleteFunc(slices.Clone(list), func(n int) bool { return n == d.Shard })
	}
	switch row := &c.rows[d.Shard]; d.Op {
	case Read:
		d.Row = row.Row
	case Claim:
		if d.Row != row.Row {
			d.Err = errors.New("the row has changed")
			return
		}
		c.epoch++
		*row = storedRow{Row: Row{Epoch: c.epoch, Owner: m.ID}}
		d.Row, m.Shards = row.Row, append(m.Shards, d.Shard)
	case Own, DropStandby, TakeOver, Save:
		if c.enter(m, row, d); d.Op == Save && d.Err == nil {
			m.Shards = without(m.Shards)
		}
	case StartDatabase, StopDatabase:
		m.Database = d.Op == StartDatabase
	case Follow:
		m.Standbys, m.follows = append(m.Standbys, d.Shard), d.Row
	case Promote:
		m.Shards, m.Standbys = append(m.Shards, d.Shard), without(m.Standbys)
	case Drop:
		m.Standbys = without(m.Standbys)
	case Release:
		m.Shards = without(m.Shards)
	}
}

// enter enters a daemon in a shard's row, unless another one has entered itself with the same version or a later one.
func (c *cluster) enter(m *member, row *storedRow, d *Done) {
	if d.Op == Own {
		m.checks++
	}
	if d.Row.Epoch < row.Epoch || d.Row.Epoch == row.Epoch && (d.Row.Version < row.Version || d.Row.Version == row.Version && row.Owner != m.ID) {
		d.Deposed, d.Err = true, fmt.Errorf("the row names %s", row.Owner)
		return
	}
	if d.Op == Own && !d.Peer.IsZero() && d.Peer != row.standby {
		c.say(m, "enters %s as the standby of shard %d", d.Peer, d.Shard)
	}
	*row = storedRow{Row{d.Row.Epoch, d.Row.Version, m.ID}, d.Peer}
	if d.Op == TakeOver {
		c.epoch++
		row.Epoch, row.Version, d.Epoch = c.epoch, 0, c.epoch
	}
}
