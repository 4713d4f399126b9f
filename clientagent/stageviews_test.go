package clientagent

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/test/scenario"
	"github.com/otpd/otpd/wire"
)

// viewVerbs are the commands that disturb what sessions see, and those that show it.
//
//	again Update [back=2] [of=agent1]   the last message of a type that an agent has got or lost comes again, or an earlier one
//	gather / flush                      output waits in between
//	stall client1 / catchup client1     in between, its output is printed but counts as unwritten
//	upgrade FILE.dc                     the agent gets a schema that the States do not have yet
//	ifowned client1 avatar1             a post-remove that deletes the object if the session owns it
//	eyes client1 / viewers avatar1      what an operator is told
var viewVerbs = map[string]func(*stage, *scenario.Command) error{
	"again":   (*stage).deliverAgain,
	"eyes":    (*stage).printEyes,
	"viewers": (*stage).printViewers,
	"gather":  func(s *stage, _ *scenario.Command) error { s.gathers = true; return nil },
	"flush":   func(s *stage, _ *scenario.Command) error { s.gathers = false; return nil },
	"stall":   func(s *stage, cmd *scenario.Command) error { s.clients[cmd.Word(0)].mute = true; return nil },
	"catchup": func(s *stage, cmd *scenario.Command) error {
		s.clients[cmd.Word(0)].mute = false
		s.flush()
		return nil
	},
	"upgrade": func(s *stage, cmd *scenario.Command) error {
		s.announce(3, readSchema(s.t, "testdata/"+cmd.Word(0)))
		return nil
	},
	"ifowned": func(s *stage, cmd *scenario.Command) error {
		session, id := do.Session(s.world.ID(cmd.Word(0))), s.world.ID(cmd.Word(1))
		last := wire.Message{To: []do.Channel{do.ObjectChannel(id)}, From: session, Body: &wire.DeleteRAM{DO: id, Owned: true}}
		s.net.Send(wire.Message{To: []do.Channel{session}, From: do.AI(s.world.ID("ai1")), Body: &wire.SessionPostRemove{Context: clusterContext, Message: last}})
		return nil
	},
}

func (s *stage) deliverAgain(cmd *scenario.Command) error {
	of, _ := cmd.Get("of")
	text, _ := cmd.Get("back")
	back, err := strconv.Atoi(cmp.Or(text, "1"))
	if err != nil {
		return err
	}
	for _, m := range slices.Backward(cmp.Or(s.agents[of], s.agent).got) {
		if m.Body.Type().String() != cmd.Word(0) {
			continue
		}
		if back--; back == 0 {
			s.net.Send(m) // States do not listen to what they publish
			return nil
		}
	}
	return fmt.Errorf("the agent has got no such %s", cmd.Word(0))
}

// printNamed prints a line with names instead of ids.
func (s *stage) printNamed(format string, args ...any) {
	line := fmt.Sprintf(format, args...)
	for id, name := range s.world.Printer.Names {
		if !id.IsWellKnown() {
			line = strings.ReplaceAll(line, id.String(), name)
		}
	}
	s.out.Line(line)
}

func holdingText(h Holding) (text string) {
	for i, has := range []bool{h.InView, h.Owned, h.Watched, h.Declared} {
		if has {
			text += []string{" in view", " owned", " watched", " declared"}[i]
		}
	}
	return text
}

func (s *stage) printEyes(cmd *scenario.Command) error {
	e, ok := s.agent.Eyes(s.world.ID(cmd.Word(0)))
	if !ok {
		s.out.Line(cmd.Word(0) + " is not here")
	}
	for _, i := range e.Interests {
		s.printNamed("%s (%d in all)", i, len(i.Locations()))
	}
	zones := map[ZoneState][]do.Location{}
	for _, l := range slices.SortedFunc(maps.Keys(e.Zones), do.Location.Compare) {
		zones[e.Zones[l]] = append(zones[e.Zones[l]], l)
	}
	for _, state := range slices.Sorted(maps.Keys(zones)) {
		s.printNamed("%s: %s", state, zonesText(zones[state]))
	}
	slices.SortFunc(e.Objects, func(a, b HeldObject) int { return a.ID.Compare(b.ID) })
	for _, o := range e.Objects {
		s.printNamed("%s at %s:%s", o.ID, o.Location, holdingText(o.Holding))
	}
	return nil
}

// printViewers asks an Agent whose loop only carries out orders.
func (s *stage) printViewers(cmd *scenario.Command) error {
	a := &Agent{state: s.agent.State, orders: make(chan func())}
	var loop sync.WaitGroup
	loop.Go(func() {
		for order := range a.orders {
			order()
		}
	})
	all, err := a.Viewers(s.t.Context(), s.world.ID(cmd.Word(0)))
	close(a.orders)
	loop.Wait()
	s.printNamed("%s has %d viewers", cmd.Word(0), len(all))
	for _, v := range all {
		s.printNamed("  %s:%s %v", v.Session, holdingText(v.Holding), v.Interests)
	}
	return err
}
