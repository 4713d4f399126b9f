package clientagent

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/test/scenario"
	"github.com/otpd/otpd/stateserver"
	"github.com/otpd/otpd/wire"
)

// explain asks the agent, and the States for what it needs. Their replies do not go through the net, which may be held.
func (s *stage) explain(client, object string, built *do.Schema) Explanation {
	facts := Facts{Objects: map[do.ID]*wire.ZoneEntries{}, Client: built}
	for {
		x, ok := s.agent.Explain(s.world.ID(client), s.world.ID(object), facts)
		require.True(s.t, ok, "%s has no session", client)
		if len(x.Needs) == 0 {
			return x
		}
		for _, id := range x.Needs {
			for _, state := range s.states {
				if known := facts.Objects[id]; known == nil || len(known.Entries) == 0 {
					facts.Objects[id] = entriesOf(state, id)
				}
			}
		}
	}
}

func entriesOf(state *stateserver.State, id do.ID) *wire.ZoneEntries {
	var out wire.Outbox
	asker := do.AI(do.WellKnown(9999))
	_ = state.Step(wire.Message{To: []do.Channel{do.ObjectChannel(id)}, From: asker, Body: &wire.AskEntries{Context: 1, Asker: asker, DOs: []do.ID{id}}}, &out)
	return out.Messages[0].Body.(*wire.ZoneEntries)
}

// why prints an explanation: why client1 chest [fields] [built=FILE.dc].
func (s *stage) why(cmd *scenario.Command) error {
	s.flush()
	var built *do.Schema
	if file, ok := cmd.Get("built"); ok {
		built = readSchema(s.t, "testdata/"+file)
	}
	x := s.explain(cmd.Word(0), cmd.Word(1), built)
	var names []string
	for id, name := range s.world.Printer.Names {
		if !id.IsWellKnown() {
			names = append(names, id.String(), name)
		}
	}
	line := func(text string) { s.out.Line(strings.NewReplacer(names...).Replace(text)) }
	line(fmt.Sprintf("%s sees %s: %t, %s", cmd.Word(0), cmd.Word(1), x.Sees, x.Cause))
	for _, text := range x.Because {
		line("  " + text)
	}
	for _, text := range x.Fix {
		line("  fix: " + text)
	}
	for _, f := range x.Fields {
		if f.Why != "" && cmd.Has("fields") {
			line(fmt.Sprintf("  %s: first=%t changes=%t: %s", f.Field.Name, f.First, f.Changes, f.Why))
		}
	}
	return nil
}

// sightPlay is a random world in which clients open, follow, stall and are permitted. It knows what they have from their frames alone.
type sightPlay struct {
	*testing.T
	s      *stage
	r      *rand.Rand
	script []string
	inView map[string]bool // by "client object"
	owned  map[string]bool // the same
	causes map[Cause]int
}

var (
	playParents = []string{"#50", "house", "ship", "dungeon", "lost"}
	playObjects = []string{"house", "ship", "dungeon", "thing1", "thing2", "thing3", "avatar1", "avatar2", "never"}
	playClients = []string{"client1", "client2"}
	frameLine   = regexp.MustCompile(`(?m)^(client\d) <- (ClientEnter|ClientEnterOwner|ClientLeave|ClientLeaveOwner) (?:alias=\d+ )?(\S+)`)
)

func (p *sightPlay) do(format string, args ...any) string {
	line := fmt.Sprintf(format, args...)
	commands, err := scenario.ParseCommands([]string{line}, 1)
	require.NoError(p, err)
	out, err := p.s.run(commands[0])
	require.NoError(p, err, line)
	for i := 0; i < 10 && p.s.agent != nil && p.s.agent.Dirty(); i++ { // a session that resumes is sent more
		p.s.flush()
	}
	out += p.s.out.Take()
	p.script = append(p.script, line)
	for _, m := range frameLine.FindAllStringSubmatch(out, -1) {
		has := p.inView
		if strings.HasSuffix(m[2], "Owner") {
			has = p.owned
		}
		has[m[1]+" "+m[3]] = strings.HasPrefix(m[2], "ClientEnter")
	}
	return out
}

func pickOne[T any](p *sightPlay, from []T) T { return from[p.r.IntN(len(from))] }

func (p *sightPlay) location(parents []string) string {
	parent := pickOne(p, parents)
	if parent == "#50" {
		return fmt.Sprintf("#50/%d", 100+p.r.IntN(8))
	}
	return fmt.Sprintf("%s/%d", parent, 1+p.r.IntN(2))
}

// act does something that ends no session.
func (p *sightPlay) act() {
	n := 1 + p.r.IntN(2)
	client, avatar := fmt.Sprint("client", n), fmt.Sprint("avatar", n)
	switch p.r.IntN(13) {
	case 0, 1:
		p.do("move %s from=ai1 context=0 to=%s", pickOne(p, playObjects[3:8]), p.location(playParents))
	case 2:
		p.do("move %s from=ai1 context=0 to=%s", pickOne(p, playObjects[:3]), p.location([]string{"#50", "#50", "dungeon"}))
	case 3: // as after a reconnect, so that a forbidden one is only refused
		if p.s.agent.cfg.Interests != InterestDisabled {
			p.do("interest %s %s handle=%d context=%d", client, p.location(playParents), 1+p.r.IntN(2), wire.ContextReopening|1)
		}
	case 4:
		if p.s.agent.cfg.Interests == InterestDisabled {
			p.do("lead %s %s handle=3", client, avatar)
		} else {
			p.do("follow %s %s handle=3 outer=%d", client, avatar, p.r.IntN(3))
		}
	case 5:
		p.do("permit %s %s", client, p.location(playParents))
	case 6:
		p.do("serve %s %s handle=5", client, p.location(playParents))
	case 7:
		p.do("unserve %s handle=%d", client, 3+2*p.r.IntN(2))
	case 8:
		p.do("set %s from=ai1 context=0 %s=[%d]", pickOne(p, playObjects[:2]), pickOne(p, []string{"Rooms", "Public"}), 1+p.r.IntN(3))
	case 9:
		parent, zone, _ := strings.Cut(p.location(playParents[:4]), "/")
		p.do(`set %s from=ai1 context=0 Doors=[{Name:"door" From:1 To:{Parent:%s Zone:%s} See:%t}]`,
			pickOne(p, playObjects[:2]), strings.TrimPrefix(p.s.world.ID(parent).String(), "#"), zone, p.r.IntN(2) == 0)
	case 10:
		p.do("set %s from=ai1 context=0 Friends=[%s]", avatar, p.s.world.ID(pickOne(p, playObjects)))
	case 11: // subscriptions take their time, or are done
		if p.s.agent.slow = !p.s.agent.slow && p.r.IntN(2) == 0; !p.s.agent.slow {
			p.do("added")
		}
	case 12: // the client falls behind, or catches up
		c := p.s.clients[client]
		c.mute = !c.mute
		p.script = append(p.script, fmt.Sprintf("# %s is behind: %t", client, c.mute))
		p.do("ping %s", client)
	}
}

// judge compares each verdict with the frames, and tries what one of them says about opening the zone.
func (p *sightPlay) judge() {
	for _, client := range playClients {
		for _, object := range playObjects {
			x := p.s.explain(client, object, nil)
			key := client + " " + object
			story := func() string { return fmt.Sprintf("%s\nwhy %s\n%+v", strings.Join(p.script, "\n"), key, x) }
			settled := !p.s.agent.slow && !p.s.clients[client].mute
			transient := slices.Contains([]Cause{CauseOpening, CauseLate, CausePaused, CauseUnderWay}, x.Cause)
			if x.Sees != (p.inView[key] || p.owned[key]) || x.Cause == "" || len(x.Because) == 0 || transient && settled {
				p.Fatal(story())
			}
			p.causes[x.Cause]++
			if settled && p.r.IntN(20) == 0 && !p.adviceHolds(client, object, x) {
				p.Fatal(story())
			}
		}
	}
}

// adviceHolds reports whether a client that opens the object's zone sees it exactly if the explanation says that it may.
func (p *sightPlay) adviceHolds(client, object string, x Explanation) bool {
	if p.s.agent.cfg.Interests == InterestDisabled || !slices.Contains([]Cause{CauseNoInterest, CausePrivate, CauseNotPermitted}, x.Cause) {
		return true
	}
	at := x.Object.Location
	parent := p.s.world.Printer.Names[at.Parent]
	if at.Parent.IsWellKnown() {
		parent = "#50"
	}
	p.do("interest %s %s/%d handle=9 context=%d", client, parent, at.Zone, wire.ContextReopening|1)
	sees := p.inView[client+" "+object]
	p.do("uninterest %s handle=9", client)
	return sees == (x.Cause == CauseNoInterest)
}

func TestExplainAgreesWithWhatClientsAreSent(t *testing.T) {
	t.Parallel()
	causes := map[Cause]int{}
	for seed := range uint64(40) {
		p := &sightPlay{T: t, s: newStage(t), r: rand.New(rand.NewPCG(seed, 1)), inView: map[string]bool{}, owned: map[string]bool{}, causes: causes}
		p.do("classes why.dc")
		p.do("state state1 partitions=0,1")
		p.do("agent backlog=500 interests=%s", []string{"", "visible", "permitted", "disabled"}[seed%4])
		p.do("generate #50 from=ai1 context=0 class=Street")
		for i, class := range []string{"House", "House", "Dungeon", "Place", "Place", "Place", "Avatar", "Avatar"} {
			p.do("generate %s from=ai1 context=0 class=%s at=%s", playObjects[i], class, p.location(playParents[:min(i+1, 4)]))
		}
		for i, client := range playClients {
			p.do("join %s", client)
			p.do("setowner avatar%d from=ai1 context=0 owner=%s", i+1, client)
		}
		for range 60 {
			p.act()
			p.judge()
		}
	}
	for _, c := range []Cause{
		CauseInterest, CauseWatched, CauseOwned, CauseNoObject, CauseNoParent, CauseNoInterest, CauseTooFar, CauseEdge, CauseOuter,
		CauseParentUnseen, CausePrivate, CauseNotPermitted, CauseOpening, CausePaused,
	} {
		require.Positive(t, causes[c], "never %s", c)
	}
}

func TestEndsAreTheLastOnes(t *testing.T) {
	t.Parallel()
	s := &State{}
	for i := range endsKept + 10 {
		s.sessions.ends.add(&session{env: &s.env, welcomed: true, closing: closing{text: fmt.Sprint(i)}})
	}
	s.sessions.ends.add(&session{env: &s.env, closing: closing{silent: true}}) // a health check
	ends := s.Ends()
	require.Len(t, ends, endsKept)
	require.Equal(t, []string{"10", fmt.Sprint(endsKept + 9)}, []string{ends[0].Text, ends[endsKept-1].Text})
}
