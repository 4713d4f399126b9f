package clientagent

import (
	"encoding/hex"
	"fmt"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/test/scenario"
	"github.com/otpd/otpd/stateserver"
	"github.com/otpd/otpd/wire"
)

// stage runs a scenario with an agent and real States. It prints what the agent sends to the cluster, and what each
// client gets.
type stage struct {
	t       *testing.T
	world   *scenario.World
	net     *scenario.Net
	out     scenario.Transcript
	agent   *relay
	agents  map[string]*relay // all that were there, by name
	states  []*stateserver.State
	clients map[string]*testClient
	order   []*testClient
	now     time.Duration
	returns uint64
	moves   int
	piece   *wire.SessionFrames  // gathers frames that arrive together
	kept    []wire.Message       // by a standby
	control bool                 // print what goes to the director
	gathers bool                 // nothing is flushed
	called  map[string]wire.Call // last calls to UberDOGs and AIs, by name of the caller
}

// testClient is what a client knows.
type testClient struct {
	name    string
	id      do.ID
	aliases map[string]uint32 // by name of the object
	frames  uint64
	context uint32
	mute    bool // acknowledges nothing and does not read
	deaf    bool
	session do.ID    // its own, where id is that of the connection it came back on
	tokens  [][]byte // that it was given
	before  do.ID    // the connection that it had when it tried to come back
}

// relay is an agent in the net of a scenario. It acknowledges subscriptions like the director of a single process, and
// loses messages if told to.
type relay struct {
	*State
	lose  []wire.Type
	got   []wire.Message // also those that were lost
	added []uint32       // subscriptions without an acknowledgement
	slow  bool
	dead  bool
	wills map[do.Channel]wire.Message // of sessions that fail over
	kept  *[]wire.Message             // what a standby would send again; nil: there is none
}

func (r *relay) Step(m wire.Message, out *wire.Outbox) error {
	if r.kept != nil && len(m.To) > 0 && m.To[0].Kind != do.KindControl && m.Stamp.Sender == 0 {
		m.Stamp = wire.Stamp{Sender: wire.ShardSender(1, do.WellKnown(1)), Number: uint64(len(*r.kept) + 1)}
		*r.kept = append(*r.kept, m)
	}
	if !m.From.IsZero() {
		r.got = append(r.got, m)
	}
	if i := slices.Index(r.lose, m.Body.Type()); i >= 0 {
		r.lose = slices.Delete(r.lose, i, i+1)
		return nil
	}
	at := len(out.Messages)
	if a, ok := m.Body.(*wire.ChannelsAdded); ok && a.Context == 0 {
		r.release(out)
		return nil
	}
	err := r.State.Step(m, out)
	r.acknowledge(at, out)
	return err
}

func (r *relay) acknowledge(at int, out *wire.Outbox) {
	for ; at < len(out.Messages); at++ {
		if a, ok := out.Messages[at].Body.(*wire.AddChannels); ok && a.Context != 0 {
			r.added = append(r.added, a.Context)
		}
		switch b := out.Messages[at].Body.(type) {
		case *wire.AddPostRemove:
			if _, ok := b.Message.Body.(*wire.AdoptSession); ok {
				r.wills[b.Key] = b.Message
			}
		case *wire.ClearPostRemoves:
			delete(r.wills, b.Key)
		}
		if !r.slow {
			r.release(out)
		}
	}
}

func (r *relay) release(out *wire.Outbox) {
	for len(r.added) > 0 {
		c := r.added[0]
		r.added = r.added[1:]
		_ = r.State.Step(wire.Message{Body: &wire.ChannelsAdded{Context: c}}, out)
	}
}

func newStage(t *testing.T) *stage {
	s := &stage{t: t, net: &scenario.Net{}, clients: map[string]*testClient{}, called: map[string]wire.Call{}, now: time.Second}
	s.use(readSchema(t, "testdata/world.dc"))
	s.net.Print = s.print
	return s
}

func (s *stage) use(schema *do.Schema) {
	s.world = scenario.NewWorld(schema)
	s.out.Printer = s.world.Printer
}

func readSchema(t testing.TB, path string) *do.Schema {
	t.Helper()
	text, err := os.ReadFile(path)
	require.NoError(t, err)
	schema, err := do.ParseSchema(text)
	require.NoError(t, err)
	return schema
}

// print prints a message of the agent.
func (s *stage) print(m wire.Message) {
	if c, ok := m.Body.(*wire.Call); ok {
		s.called[s.world.Printer.Names[c.Caller.ID]] = *c
	}
	if s.agent == nil || m.From != s.agent.self && m.From.Kind != do.KindSession {
		return
	}
	switch b := m.Body.(type) {
	case *wire.TakeSessions:
		s.out.Line(fmt.Sprintf("%s -> %s: TakeSessions of %d", s.world.Printer.Channel(m.From), s.world.Printer.Channel(m.To[0]), len(b.Sessions)))
		return
	case *wire.Update, *wire.ChangingLocation, *wire.SchemaGet, *wire.OfferHeir, *wire.AdoptSession:
		return // a message of a State for a session, or one that every agent sends at first
	}
	if m.To[0] == do.Control(do.RoleDirector) && !s.control {
		return
	}
	s.out.Add(m)
}

func (s *stage) run(cmd scenario.Command) (string, error) {
	err := s.do(&cmd)
	s.flush()
	text := s.out.Take()
	if cmd.Has("quietly") {
		text = ""
	}
	return text, err
}

// flush prints the output for clients.
func (s *stage) flush() {
	if s.agent == nil || s.gathers {
		return
	}
	deliver := func(o *Out) {
		require.False(s.t, o.Session.IsZero(), "output for no connection")
		c := s.clientOf(o.Session)
		if c.deaf {
			return
		}
		n := s.show(c, " <- ", o.Stream)
		c.frames += n
		begin := 0
		for _, end := range o.Ends {
			require.Greater(s.t, end, begin, "an empty datagram")
			s.show(c, " <~ ", o.Datagrams[begin:end])
			begin = end
		}
		if o.GoesOn {
			return
		}
		if o.Close {
			s.out.Line(fmt.Sprintf("%s closed: %d", c.name, uint16(o.Reason)))
			if o.Reason == wire.ReasonNoSession {
				c.id = c.before
			}
		}
	}
	if s.agent.Ticked() {
		s.agent.FlushPart(&wire.Flush{Ticked: true}, deliver)
		s.out.Line("so far at once")
	}
	s.agent.Flush(deliver)
	for _, b := range s.agent.Backlogged() {
		if c := s.clientOf(b.Session); !c.deaf && !c.mute {
			s.give(&wire.SessionDrained{Session: b.Session})
		}
	}
}

func (s *stage) clientOf(id do.ID) *testClient {
	for _, c := range s.order {
		if c.id == id {
			return c
		}
	}
	return &testClient{name: id.String(), aliases: map[string]uint32{}}
}

func (s *stage) show(c *testClient, arrow string, b []byte) (n uint64) {
	for len(b) > 0 {
		f, size, err := wire.NextFrame(b)
		require.NoError(s.t, err)
		b = b[size:]
		n++
		switch f := f.(type) {
		case *wire.ClientEnter:
			c.aliases[s.world.Printer.Names[f.DO]] = f.Alias
		case *wire.ClientEnters:
			for e := range f.All() {
				c.aliases[s.world.Printer.Names[e.DO]] = e.Alias
			}
		case *wire.ClientEnterOwner:
			c.aliases[s.world.Printer.Names[f.DO]] = f.Alias
		case *wire.ClientDeclare:
			c.aliases[s.world.Printer.Names[f.DO]] = f.Alias
		case *wire.ClientToken:
			c.tokens = append(c.tokens, slices.Clone(f.Token))
			s.out.Line(fmt.Sprintf("%s%sClientToken linger=%d", c.name, arrow, f.Linger))
			continue
		case *wire.ClientReturned:
			n-- // it is no part of the stream
			c.tokens = append(c.tokens, slices.Clone(f.Token))
			s.out.Line(fmt.Sprintf("%s%sClientReturned frames=%d", c.name, arrow, f.Frames))
			continue
		case *wire.ClientAdopted:
			n, c.frames, c.tokens = 0, 0, append(c.tokens, slices.Clone(f.Token))
			line := c.name + arrow + "ClientAdopted"
			for _, k := range f.Objects {
				line += fmt.Sprintf(" %s=%d", s.world.Printer.Names[k.DO], k.Alias)
				for i, has := range []bool{k.Seen, k.Owned, k.Declared} {
					if has {
						line += []string{",seen", ",owned", ",declared"}[i]
					}
				}
			}
			s.out.Line(line)
			continue
		case *wire.ClientMoving:
			n-- // nor is this
		case *wire.ClientAliases:
			for name, alias := range c.aliases {
				if i := slices.Index(f.Aliases, alias); i >= 0 && i%2 == 0 {
					c.aliases[name] = f.Aliases[i+1]
				}
			}
		case *wire.ClientSchema:
			s.out.Line(c.name + arrow + "ClientSchema ...")
			continue
		case *wire.ClientWelcome:
			s.out.Line(fmt.Sprintf("%s%sClientWelcome heartbeat=%d", c.name, arrow, f.Heartbeat))
			continue
		}
		s.out.Line(c.name + arrow + s.world.Printer.Frame(f))
	}
	return n
}

func (s *stage) do(cmd *scenario.Command) error {
	switch cmd.Name {
	case "classes": // classes zones.dc, before all else
		s.use(readSchema(s.t, "testdata/"+cmd.Word(0)))
		return nil
	case "state":
		return s.state(cmd)
	case "place":
		p, _ := cmd.Get("partition")
		n, err := strconv.Atoi(p)
		for _, name := range cmd.Words() {
			s.world.Place(name, do.Partition(n))
		}
		return err
	case "agent":
		return s.startAgent(cmd)
	case "tick":
		d, err := time.ParseDuration(cmd.Word(0))
		s.tick(d)
		return err
	case "show":
		s.control = cmd.Has("control")
		return nil
	case "lose":
		r := s.agent
		if name, ok := cmd.Get("at"); ok {
			r = s.agents[name]
		}
		r.lose = append(r.lose, typeOf(cmd.Word(0)))
		return nil
	case "kill":
		s.net.Kill(s.net.Member(cmd.Word(0)))
		return nil
	case "standby": // keeps what the present agent gets from now on
		s.agent.kept = &s.kept
		return nil
	case "promote": // the standby sends that again
		for _, m := range s.kept {
			s.net.Send(m)
		}
		return nil
	case "mute", "maintenance":
		return s.restrict(cmd)
	case "drain":
		return s.drain(cmd)
	case "handover":
		return s.handOver(cmd)
	case "give": // give agent2 [claimed]: the agent begins to hand sessions over, and stays the one of the scenario
		order := s.agent.moving.nextClaim()
		if !cmd.Has("claimed") {
			to := s.agents[cmd.Word(0)]
			order = &wire.MoveSessions{To: to.self, Addr: to.cfg.Address, Most: 10}
		}
		if order == nil {
			s.out.Line("nothing is claimed")
			return nil
		}
		s.give(order)
		s.give(&wire.SendSessions{})
		s.give(&wire.SendSessions{})
		return nil
	case "where": // where client1: the living agents that have its session, and how the last move of this one has failed
		for _, name := range slices.Sorted(maps.Keys(s.agents)) {
			if r := s.agents[name]; !r.dead && r.sessions.byID[s.clients[cmd.Word(0)].session] != nil {
				s.out.Line(cmd.Word(0) + " is at " + name)
			}
		}
		if err := s.agent.moving.failure; err != nil {
			s.out.Line("failed: " + err.Error())
		}
		return nil
	case "heir": // an agent of another daemon, without sessions
		_, err := s.nextAgent(false)
		return err
	case "cutoff":
		s.give(&wire.CutOff{Is: !cmd.Has("over")})
		return nil
	case "crash":
		s.crash(cmd)
		return nil
	case "at": // at agent1: clients go there from now on
		s.agent = s.agents[cmd.Word(0)]
		return nil
	case "why":
		return s.why(cmd)
	case "stats":
		return s.stats(cmd)
	}
	if verb := viewVerbs[cmd.Name]; verb != nil {
		return verb(s, cmd)
	}
	if ok, err := s.sessionCommand(cmd); ok {
		return err
	}
	if ok, err := s.client(cmd); ok {
		return err
	}
	if ok, err := s.cluster(cmd); ok {
		return err
	}
	if s.net.Command(cmd) {
		return nil
	}
	m, ok, err := s.world.Request(cmd)
	if !ok {
		return fmt.Errorf("no command %q", cmd.Name)
	}
	if err == nil {
		s.net.Send(m)
	}
	return err
}

func (s *stage) tick(d time.Duration) {
	for step := 50 * time.Millisecond; d > 0; d -= step {
		s.now += min(step, d)
		s.net.Give(wire.Message{Body: &wire.Tick{Unix: int64(s.now)}})
		s.flush()
	}
}

// state starts a State: state state1 partitions=1,2.
func (s *stage) state(cmd *scenario.Command) error {
	name := cmd.Word(0)
	cfg := stateserver.Config{Instance: s.world.ID(name), Epoch: 1, Schema: s.world.Schema, NoDatabase: true}
	parts, _ := cmd.Get("partitions")
	for p := range strings.SplitSeq(parts, ",") {
		n, err := strconv.Atoi(p)
		if err != nil {
			return err
		}
		cfg.Partitions = append(cfg.Partitions, do.Partition(n))
	}
	st, err := stateserver.New(cfg)
	if err == nil {
		s.states = append(s.states, st)
		s.net.Add(name, st, st.Start)
	}
	return err
}

// startAgent starts the agent: agent interests=visible version=1 norelocate noschema zones=2 sessions=1. With before=party_before.dc
// it has that schema until announce.
func (s *stage) startAgent(cmd *scenario.Command) error {
	cfg := Config{Instance: s.world.ID("agent1"), NoRelocate: cmd.Has("norelocate")}
	cfg.Version, _ = cmd.Get("version")
	cfg.Address, _ = cmd.Get("address")
	policy, _ := cmd.Get("interests")
	cfg.Interests = map[string]InterestPolicy{"": InterestAny, "visible": InterestVisible, "disabled": InterestDisabled, "permitted": InterestPermitted}[policy]
	for key, n := range map[string]*int{
		"zones": &cfg.MaxZones, "sessions": &cfg.MaxSessions, "frames": &cfg.Frames, "bytes": &cfg.Bytes, "backlog": &cfg.Backlog,
		"behind": &cfg.Behind, "requests": &cfg.MaxRequests, "frame": &cfg.MaxFrame, "handles": &cfg.MaxHandles,
		"beat": &cfg.BeatAbove,
	} {
		if v, ok := cmd.Get(key); ok {
			*n, _ = strconv.Atoi(v)
		}
	}
	if cmd.Has("cluster") {
		cfg.Daemon, cfg.Address = cfg.Instance, "192.0.2.1:7198"
	}
	st, err := New(cfg)
	if err != nil {
		return err
	}
	s.agent = &relay{State: st, slow: cmd.Has("slow"), wills: map[do.Channel]wire.Message{}}
	s.agents = map[string]*relay{"agent1": s.agent}
	s.net.Add("agent", s.agent, st.Start)
	s.tick(time.Millisecond)
	if before, ok := cmd.Get("before"); ok {
		s.announce(1, readSchema(s.t, "testdata/"+before))
	} else if !cmd.Has("noschema") {
		s.announce(1, s.world.Schema)
	}
	return nil
}

// nextAgent starts another agent. With noschema it has no schema until announce.
func (s *stage) nextAgent(noschema bool) (*relay, error) {
	before := s.agent
	s.moves++
	cfg := before.cfg
	name, addr := fmt.Sprintf("agent%d", s.moves+1), fmt.Sprintf("192.0.2.%d:7198", s.moves+1)
	cfg.Instance = s.world.ID(name)
	if cfg.Address != "" {
		cfg.Address = addr
	}
	if !cfg.Daemon.IsZero() {
		cfg.Daemon = cfg.Instance
	}
	st, err := New(cfg)
	if err != nil {
		return nil, err
	}
	next := &relay{State: st, slow: before.slow, wills: map[do.Channel]wire.Message{}}
	s.agents[name] = next
	s.net.Add(name, next, st.Start)
	s.net.Give(wire.Message{Body: &wire.Tick{Unix: int64(s.now)}})
	if !noschema {
		s.announce(1, s.world.Schema)
	}
	s.flush()
	return next, nil
}

// crash kills the agent, and runs its wills as a director does. The newest agent is the one of the scenario from then on, unless the
// command names another one that dies.
func (s *stage) crash(cmd *scenario.Command) {
	dead := s.agent
	if named := s.agents[cmd.Word(0)]; named != nil {
		dead = named
	} else {
		s.agent = s.agents[fmt.Sprintf("agent%d", s.moves+1)]
	}
	dead.dead = true
	s.net.Kill(s.net.Member(strings.TrimSuffix(s.world.Printer.Names[dead.cfg.Instance], "1")))
	s.give(&wire.LinkLost{Node: dead.cfg.Daemon, Dead: true})
	s.net.Send(wire.Message{To: []do.Channel{do.Control(do.RoleClientAgent)}, From: dead.self, Body: &wire.OfferHeir{}})
	for _, c := range s.order {
		m := dead.wills[do.Session(c.session)]
		for _, heir := range m.To {
			if !s.agents[s.world.Printer.Names[heir.ID]].dead {
				m.To = []do.Channel{heir}
				s.net.Send(m)
				break
			}
		}
	}
}

// handOver has another agent take the sessions over, which is the one of the scenario from then on. It is a new one, or the
// newest with the word heir.
func (s *stage) handOver(cmd *scenario.Command) error {
	if !cmd.Has("heir") {
		if _, err := s.nextAgent(cmd.Has("noschema")); err != nil {
			return err
		}
	}
	next := s.agents[fmt.Sprintf("agent%d", s.moves+1)]
	s.give(&wire.MoveSessions{To: next.self, Addr: fmt.Sprintf("192.0.2.%d:7198", s.moves+1), Most: 10})
	s.give(&wire.SendSessions{})
	s.give(&wire.SendSessions{})
	s.flush()
	s.agent = next
	return nil
}

func (s *stage) announce(version uint32, schema *do.Schema) {
	s.net.Send(wire.Message{
		To: []do.Channel{do.Control(do.RoleClientAgent)}, From: do.Control(do.RoleDatabase),
		Body: &wire.SchemaRecord{Version: version, Text: schema.Text(), Partitions: 4},
	})
}

// drain makes the agent drain: drain 20s [to=ADDRESS]; with 0 it stops that.
func (s *stage) drain(cmd *scenario.Command) error {
	d, err := time.ParseDuration(cmd.Word(0))
	b := &wire.Drain{}
	b.To, _ = cmd.Get("to")
	if d > 0 {
		b.Until = int64(s.now + d)
	}
	s.give(b)
	return err
}

func (s *stage) stats(cmd *scenario.Command) error {
	st := s.agent.Stats()
	for _, word := range cmd.Words() {
		v, ok := map[string]any{
			"sessions": st.Sessions, "objects": st.Objects, "places": st.Places, "gaps": st.Gaps, "repairs": st.Repairs,
			"repeats": st.Repeats, "reused": st.AliasesReused, "panics": st.Panics, "timeouts": st.OpeningTimeouts,
			"dropped": st.DatagramsDropped, "refused": st.Refused, "pauses": st.Pauses, "away": st.Away, "returns": st.Returns, "missed": st.Missed,
			"left": st.Left.All, "told": st.Left.Told, "unknown": st.CallsUnknown, "unreachable": st.Unreachable,
		}[word]
		if !ok {
			return fmt.Errorf("no counter %q", word)
		}
		s.out.Line(fmt.Sprintf("%s=%v", word, v))
	}
	return nil
}

func typeOf(name string) wire.Type {
	for t := range wire.Type(12000) {
		if t.String() == name {
			return t
		}
	}
	return 0
}

// ref is how a client names an object: by the alias that it was told last, or #N for an UberDOG, or a bare number.
func (s *stage) ref(c *testClient, name string) wire.Ref {
	if n, err := strconv.Atoi(name); err == nil {
		return wire.Ref(n)
	}
	if strings.HasPrefix(name, "#") {
		return wire.UberDOGRef(s.world.ID(name).Number())
	}
	return wire.AliasRef(c.aliases[name])
}

// ref returns how a client names an object: by its last alias, by #N for an UberDOG, or by a bare number.
func (s *stage) classOf(name string) (*do.Class, error) {
	id := s.world.ID(name)
	for _, b := range s.world.Schema.UberDOGs() {
		if b.ID == id {
			return s.world.Schema.Class(b.Class), nil
		}
	}
	if c, err := s.world.ClassOf(id); err == nil {
		return c, nil
	}
	return s.world.Class("Avatar")
}

func parseHex(text string) ([]byte, error) { return hex.DecodeString(text) }

// classOf returns the class of an object or UberDOG.
func oneField(m fields.Map) (fields.Number, []byte) {
	it := m.Iter()
	it.Next()
	return it.Number(), it.Value()
}
