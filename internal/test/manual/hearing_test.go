package manual

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/otpdtest"
)

// secrets.md: who hears an event.

type Lurker struct {
	do.Object `do:"persistent"`
	Nudge     do.Input[Nudge]  `do:"rate=30"`
	Pos       Stance           `do:"required,broadcast,position,predicted"`
	Team      uint32           `do:"required,broadcast,partyid"`
	Gear      []do.Zone        `do:"required,broadcast,auto"`
	Hidden    bool             `do:"required,hidden"`
	Sight     []do.ID          `do:"required,ownrecv,watch,seehidden"`
	Marked    do.ID            `do:"required,db,ownrecv,watch,seehidden"`
	Opened    do.ID            `do:"required,ownrecv,watch,seewatched"`
	Shout     do.Event[string] `do:"broadcast"`
	Creak     do.Event[string] `do:"watched"`
}

type Nudge struct{ Act bool }

type Stance struct {
	X, Y  float64
	Input uint32
}

type LurkerAI struct {
	Lurker
	scene *ambush
}

func (l *LurkerAI) OnNudge(Nudge) { l.scene.act() }

type LurkerView struct {
	Lurker
	heard *[]string
}

func (l *LurkerView) OnShout(text string) { *l.heard = append(*l.heard, text) }
func (l *LurkerView) OnCreak(text string) { *l.heard = append(*l.heard, text) }

// ambush has a rogue with a dagger in its gear, and a guard and a bystander who see their cell.
type ambush struct {
	*otpdtest.World
	t    *testing.T
	repo *ai.Repository

	rogue, dagger, guard *LurkerAI
	gem                  *LurkerAI // in the dagger, after the step "inlay"
	rogueClient          *client.Repository
	guardClient          *client.Repository
	heard, overheard     []string // by the guard, and by the bystander

	script func(*ambush) // what act does, once
}

func newAmbush(t *testing.T, options ...otpdtest.Option) *ambush {
	s := &ambush{t: t}
	options = append(options, otpdtest.Interests("any"))
	s.World = otpdtest.New(t, s.classes(func() *LurkerAI { return &LurkerAI{scene: s} }), options...)
	s.repo = s.AI("game", func(ctx context.Context, repo *ai.Repository) error {
		return repo.CreateWait(ctx, &Moor{Cells: moorCells}, ai.Place{ID: do.WellKnown(1)})
	})

	s.guard, s.guardClient = s.join("guard", &s.heard)
	s.rogue, s.rogueClient = s.join("rogue", new([]string))
	s.join("bystander", &s.overheard)
	s.dagger = &LurkerAI{scene: s}
	s.inHandler(func(*ambush) {
		s.rogue.Gear = []do.Zone{1}
		s.must(s.repo.Create(s.dagger, do.Location{Parent: s.rogue.ID(), Zone: 1}))
	})
	return s
}

func (s *ambush) must(err error) { require.NoError(s.t, err) }

func (s *ambush) classes(behaviour any) *do.Registry {
	classes := do.NewRegistry()
	s.must(errors.Join(classes.Class(Moor{}), classes.Behave(behaviour)))
	return classes
}

func (s *ambush) join(name string, heard *[]string) (*LurkerAI, *client.Repository) {
	views := s.classes(func() *LurkerView { return &LurkerView{heard: heard} })
	c, err := client.Dial(s.Context(name), "test", client.Config{Registry: views})
	s.must(err)
	s.Do(c, func(ctx context.Context) error { return s.LetIn(ctx, c) })

	l := &LurkerAI{scene: s}
	s.Do(s.repo, func(ctx context.Context) error {
		return s.repo.CreateWait(ctx, l, ai.Place{At: onMoor(1, Tile{}), Owner: c.Session().Channel()})
	})
	_, err = c.Follow(&client.Find[Lurker](c, l.ID()).Object, 0)
	s.must(err)
	s.Advance(time.Second)
	return l, c
}

func (s *ambush) act() {
	if script := s.script; script != nil {
		s.script = nil
		ai.FindAll[LurkerAI](s.repo)
		script(s)
	}
}

func (s *ambush) inHandler(script func(*ambush)) {
	s.script = script
	s.Do(s.repo, func(context.Context) error { s.act(); return nil })
	s.Advance(200 * time.Millisecond)
}

func (s *ambush) inTick(script func(*ambush)) {
	s.script = script
	s.repo.Tick(100*time.Millisecond, func(context.Context, time.Duration) error { s.act(); return nil })
	s.Advance(200 * time.Millisecond)
}

func (s *ambush) inInput(script func(*ambush)) {
	s.script = script
	own := client.Find[Lurker](s.rogueClient, s.rogue.ID())
	p, err := client.Predict(s.rogueClient, &own.Nudge, func(at Stance, _ Nudge) Stance { return at })
	s.must(err)
	s.must(p.Input(Nudge{Act: true}))
	s.Advance(200 * time.Millisecond)
}

// ambushSteps are the words of a script. Each event says its number in the script, from 1.
var ambushSteps = map[string]func(s *ambush, text string){
	"shout":  func(s *ambush, text string) { s.must(s.rogue.Shout.Send(text)) },
	"creak":  func(s *ambush, text string) { s.must(s.rogue.Creak.Send(text)) },
	"clink":  func(s *ambush, text string) { s.must(s.dagger.Shout.Send(text)) },
	"cough":  func(s *ambush, text string) { s.must(s.guard.Shout.Send(text)) },
	"hide":   func(s *ambush, _ string) { s.rogue.Hidden = true },
	"show":   func(s *ambush, _ string) { s.rogue.Hidden = false },
	"leap":   func(s *ambush, _ string) { s.rogue.Pos.X = 17.25 },
	"flee":   func(s *ambush, _ string) { s.rogue.Pos.X = 35 },
	"walk":   func(s *ambush, _ string) { s.must(s.repo.Walk(&s.rogue.Object)) },
	"list":   func(s *ambush, _ string) { s.guard.Sight = []do.ID{s.rogue.ID()} },
	"unlist": func(s *ambush, _ string) { s.guard.Sight = nil },
	"open":   func(s *ambush, _ string) { s.guard.Opened = s.rogue.ID() },
	"close":  func(s *ambush, _ string) { s.guard.Opened = do.ID{} },
	"found":  func(s *ambush, _ string) { s.rogue.Team = 1 },
	"join":   func(s *ambush, _ string) { s.guard.Team = 1 },
	"save":   func(s *ambush, _ string) { s.must(s.guard.Save()) },
	"turn":   func(s *ambush, _ string) { s.guard.Pos.Y++ },
	"sheath": func(s *ambush, _ string) { s.dagger.Hidden = true },
	"draw":   func(s *ambush, _ string) { s.dagger.Hidden = false },
	"stow":   func(s *ambush, _ string) { s.rogue.Gear = nil },
	"wear":   func(s *ambush, _ string) { s.rogue.Gear = []do.Zone{1} },
	"inlay":  func(s *ambush, _ string) { s.inlay() },
	"glint":  func(s *ambush, text string) { s.must(s.gem.Shout.Send(text)) },
	"eye":    func(s *ambush, _ string) { s.guard.Opened = s.dagger.ID() },
	"drop":   func(s *ambush, _ string) { s.must(s.dagger.Move(onMoor(1, Tile{}))) },
}

func (s *ambush) inlay() {
	s.dagger.Gear = []do.Zone{1}
	s.gem = &LurkerAI{scene: s}
	s.must(s.repo.Create(s.gem, do.Location{Parent: s.dagger.ID(), Zone: 1}))
}

func ambushScript(words string) func(*ambush) {
	return func(s *ambush) {
		for i, word := range strings.Fields(words) {
			ambushSteps[word](s, fmt.Sprint(i+1))
		}
	}
}

func TestAnEventReachesThoseWhoSeeItsObject(t *testing.T) {
	ways := map[string]func(*ambush, func(*ambush)){
		"handler": (*ambush).inHandler, "tick": (*ambush).inTick, "input": (*ambush).inInput,
	}

	for _, c := range []struct {
		before, script   string
		guard, bystander string // what they hear
		oneShard         bool   // it depends on the order in which agents hear of different objects
	}{
		{"", "shout hide shout", "1", "1", false},
		{"", "leap shout walk shout hide shout", "2 4", "2 4", false},
		{"", "leap walk cough shout hide", "4 3", "4 3", true},
		{"", "flee walk shout hide", "", "", false},
		{"hide", "shout show shout", "3", "3", false},
		{"hide", "shout show shout hide shout", "3", "3", false},
		{"hide", "shout leap show shout shout walk", "4 5", "4 5", false},
		{"hide flee", "show leap walk shout", "4", "4", false},
		{"hide", "shout list shout shout", "3 4", "", false},
		{"hide", "turn save shout list", "", "", false},
		{"hide flee", "shout list save shout", "4", "", false},
		{"hide found join", "list shout", "2", "", false},
		{"hide found", "shout join shout", "3", "", false},
		{"hide", "list show leap shout walk", "4", "4", false},
		{"", "creak open creak", "3", "", false},
		{"hide", "open creak list creak", "4", "", false},
		{"hide", "list creak show creak open", "", "", false},
		{"hide", "clink show clink", "3", "3", false},
		{"hide flee", "clink list clink", "3", "", false},
		{"hide sheath", "list show clink", "", "", false},
		{"hide sheath", "draw clink", "", "", false},
		{"hide stow", "list show clink", "", "", false},
		{"", "shout leap walk clink hide clink", "1 4", "1 4", true},
		{"hide list", "turn save shout unlist shout", "3", "", true},
		{"open", "creak close creak", "1", "", true},
	} {
		for way, run := range ways {
			for _, shards := range []int{1, 3} {
				if c.oneShard && shards > 1 {
					continue
				}

				t.Run(fmt.Sprintf("%s, %s/%s/%d", c.before, c.script, way, shards), func(t *testing.T) {
					s := newAmbush(t, otpdtest.Shards(shards), otpdtest.Seed(1))
					s.inHandler(ambushScript(c.before))
					s.Advance(2 * time.Second)

					run(s, ambushScript(c.script))
					require.Equal(t, c.guard, strings.Join(s.heard, " "))
					if s.rogue.Hidden {
						require.NotContains(t, s.Saw("bystander"), "17.25")
					}

					s.inHandler(ambushScript("leap show draw wear list open"))
					require.Equal(t, c.guard, strings.Join(s.heard, " "), "nothing comes later")
					require.Equal(t, c.bystander, strings.Join(s.overheard, " "))
				})
			}
		}
	}
}

// replaceDagger gives the rogue a dagger in another partition than its own.
func (s *ambush) replaceDagger() {
	at := do.Location{Parent: s.rogue.ID(), Zone: 1}
	s.dagger = &LurkerAI{scene: s}
	s.must(s.repo.CreateAs(s.dagger, ai.Place{At: at, Partition: at.Parent.Partition()%4 + 1}))
}

// The seeds put the objects into different shards, whose messages reach the agent in different orders. The shard of
// the first step applies its part first.
func TestNoEventFromBeforeAReveal(t *testing.T) {
	for _, c := range []struct{ before, script, guard string }{
		{"hide", "turn save leap walk shout list", ""},
		{"hide", "turn save show creak open", ""},
		{"hide sheath", "turn save draw clink list", ""},
		{"hide sheath found", "turn save draw clink join", ""},
		{"hide sheath", "shout draw clink show", ""},
		{"hide sheath join", "shout draw clink found", ""},
		{"hide sheath", "turn save list draw clink", "5"},
		{"hide found join", "shout clink list", "1 2"},
		{"hide list", "clink show", "1"},
	} {
		t.Run(c.before+", "+c.script, func(t *testing.T) {
			for seed := range uint64(5) {
				s := newAmbush(t, otpdtest.Shards(5), otpdtest.Seed(seed+1))
				_, err := s.guardClient.AddInterest(s.rogue.ID(), 1)
				s.must(err)
				s.inHandler((*ambush).replaceDagger)
				s.inHandler(ambushScript(c.before))
				s.Advance(2 * time.Second)

				s.inHandler(ambushScript(c.script))
				require.ElementsMatch(t, strings.Fields(c.guard), s.heard, "seed %d", seed+1)
				require.Empty(t, s.overheard, "seed %d", seed+1)
			}
		})
	}
}

func (s *ambush) use(l *LurkerAI) *LurkerAI { return ai.Find[LurkerAI](s.repo, l.ID()) }

// play runs a script, and uses no other objects than those that it changes.
func (s *ambush) play(script string) {
	objects := map[string]*LurkerAI{
		"join": s.guard, "list": s.guard, "show": s.rogue, "found": s.rogue, "shout": s.rogue,
		"clink": s.dagger, "drop": s.dagger, "glint": s.gem,
	}
	for word := range strings.FieldsSeq(script) {
		s.use(objects[word])
	}
	ambushScript(script)(s)
}

// race is a handler that gives the guard a right, and an event that is sent before that handler is answered.
type race struct {
	before, lately, grant, event string // scripts

	refused bool // the handler also takes an id that another AI has
	inTick  bool // the event is sent by a tick
	held    bool // that tick's write has to wait, since the rogue is in a transaction
}

func (r race) shows() bool { return strings.Contains(r.grant, "show") }

func (s *ambush) run(r race) {
	taken := ai.Place{ID: do.WellKnown(2)}
	s.AI("other", func(ctx context.Context, repo *ai.Repository) error {
		return repo.CreateWait(ctx, &Moor{Cells: moorCells}, taken)
	})
	s.inHandler((*ambush).replaceDagger)
	s.inHandler(ambushScript(r.before))
	s.Advance(2 * time.Second)
	s.inHandler(ambushScript(r.lately))

	const period = 100 * time.Millisecond
	if r.held {
		s.SetDatabaseLink(otpdtest.Link{RoundTrip: period})
		s.repo.After(period/2, func(ctx context.Context) error {
			rogue := s.use(s.rogue)
			return s.repo.Transact(ctx, func() error { rogue.Marked = rogue.ID(); return nil }, &rogue.Object)
		})
	}
	s.repo.After(period, func(context.Context) error {
		s.play(r.grant)
		if r.refused {
			s.Expect("object already exists")
			return s.repo.CreateAs(&Moor{Cells: moorCells}, taken)
		}
		return nil
	})

	if r.inTick {
		once := sync.OnceFunc(func() { s.play(r.event) })
		s.repo.Tick(period, func(context.Context, time.Duration) error { once(); return nil })
	} else {
		s.repo.After(period, func(context.Context) error { s.play(r.event); return nil })
	}
	s.Advance(time.Second)
}

func TestAnEventDependsOnTheRightOfAnEarlierHandler(t *testing.T) {
	var races []race
	for _, r := range []race{
		{before: "hide found", grant: "join", event: "shout"},
		{before: "hide", grant: "list", event: "shout"},
		{before: "hide", grant: "list", event: "clink"},
		{before: "hide", grant: "show", event: "shout"},
		{before: "hide", grant: "show", event: "clink"},
		{before: "hide", grant: "list show", event: "shout"},
		{before: "hide", lately: "join", grant: "found", event: "clink"},
		{before: "hide inlay", lately: "eye", grant: "drop", event: "glint"},
	} {
		for _, r.refused = range []bool{false, true} {
			ofTick := r
			ofTick.inTick = true
			races = append(races, r, ofTick)
			if ofTick.held = true; r.event == "shout" && !r.shows() {
				races = append(races, ofTick)
			}
		}
	}

	for _, r := range races {
		for seed := range uint64(3) {
			t.Run(fmt.Sprintf("%+v/%d", r, seed+1), func(t *testing.T) {
				s := newAmbush(t, otpdtest.Shards(1+2*int(seed)), otpdtest.Seed(seed+1))
				s.run(r)
				s.inHandler(ambushScript("show"))

				require.NotNil(t, client.Find[Lurker](s.guardClient, s.dagger.ID()))
				if r.refused {
					require.Empty(t, append(s.heard, s.overheard...))
					return
				}

				require.Len(t, s.heard, 1)
				if r.shows() {
					require.Len(t, s.overheard, 1)
				} else if r.grant != "drop" { // all see what was dropped, but an event may precede its entry
					require.Empty(t, s.overheard)
				}
			})
		}
	}
}

func TestAnEventFollowsARevealByTransact(t *testing.T) {
	for _, shards := range []int{1, 3} {
		s := newAmbush(t, otpdtest.Shards(shards))
		s.inHandler(ambushScript("hide"))

		s.Do(s.repo, func(ctx context.Context) error {
			ai.FindAll[LurkerAI](s.repo)
			s.must(s.rogue.Shout.Send("before"))
			s.must(s.repo.Transact(ctx, func() error { s.guard.Marked = s.rogue.ID(); return nil }, &s.guard.Object))
			return s.dagger.Shout.Send("after")
		})
		s.Advance(time.Second)
		require.Equal(t, []string{"after"}, s.heard)
		require.Empty(t, s.overheard)
	}
}

func TestTheLastStepPrecedesADeletion(t *testing.T) {
	type Arrow struct {
		do.Object
		Pos Tile `do:"required,broadcast,latest,position"`
	}

	classes := do.NewRegistry() // without hidden, so that steps can take the bypass
	require.NoError(t, errors.Join(classes.Class(Moor{}), classes.Class(Arrow{})))
	w := otpdtest.New(t, classes, otpdtest.Interests("any"))
	own, arrow := &Arrow{}, &Arrow{}
	repo := w.AI("game", func(ctx context.Context, repo *ai.Repository) error {
		return repo.CreateWait(ctx, &Moor{Cells: moorCells}, ai.Place{ID: do.WellKnown(1)})
	})
	c := w.Client("guard", w.LetIn)
	w.Do(repo, func(ctx context.Context) error {
		require.NoError(t, repo.Create(arrow, onMoor(1, Tile{})))
		return repo.CreateWait(ctx, own, ai.Place{At: onMoor(1, Tile{}), Owner: c.Session().Channel()})
	})
	_, err := c.Follow(&client.Find[Arrow](c, own.ID()).Object, 0)
	require.NoError(t, err)
	w.Advance(time.Second)
	seen := client.Find[Arrow](c, arrow.ID())

	ai.TickEach(repo, 50*time.Millisecond, func(_ context.Context, a *Arrow, _ time.Duration) error {
		if a == arrow {
			a.Pos.X += 0.25
		}
		if a.Pos.X == 5 {
			return a.Delete()
		}
		return nil
	})
	w.Advance(2 * time.Second)
	require.Nil(t, client.Find[Arrow](c, arrow.ID()))
	require.EqualValues(t, 5, seen.Pos.X)
}

func TestTheLastPositionPrecedesADeletion(t *testing.T) {
	for _, hides := range []bool{false, true} {
		playOnMoor(t, func(t *testing.T, g *moorGame) {
			g.join("guard", Tile{5, 1})
			arrow := &ScoutAI{}
			g.change(func() { require.NoError(t, g.repo.Create(arrow, onMoor(1, Tile{}))) })

			g.change(func() {
				arrow.Pos.X = 7.25
				arrow.Hidden = hides
				require.NoError(t, arrow.Delete())
			})
			require.Equal(t, !hides, strings.Contains(g.Saw("guard"), "7.25"))
		})
	}
}
