package clientagent

import (
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/test/scenario"
)

var worlds = flag.Int("worlds", 100, "how many random worlds TestNothingIsLeftOfSessions plays")

// Clients, AIs and States do random things in any order, and messages are held back, or are lost since their sender dies. When all is quiet, each operation
// on an interest was answered once, and all sessions that cover a place see the same. When the sessions have ended, no
// table has anything left of them.
func TestNothingIsLeftOfSessions(t *testing.T) {
	for seed := range *worlds {
		w := &wild{t: t, r: rand.New(rand.NewPCG(uint64(seed), 1)), s: newStage(t), asked: map[string]int{}, away: map[string]bool{}}
		w.play()
		if t.Failed() {
			t.Fatalf("world %d:\n%s", seed, w.log.String())
		}
	}
}

// wild is a scenario that is made up while it runs.
type wild struct {
	t       *testing.T
	r       *rand.Rand
	s       *stage
	log     strings.Builder
	clients int
	context int
	asked   map[string]int  // unanswered operations on interests, by client and context
	away    map[string]bool // clients without a connection, which may come back
}

var interestDone = regexp.MustCompile(`(?m)^(client\d+) <- ClientInterestDone .*(context=\d+)$`)

// run runs a command of the scenario language.
func (w *wild) run(format string, args ...any) {
	line := fmt.Sprintf(format, args...)
	commands, err := scenario.ParseCommands([]string{line}, 1)
	require.NoError(w.t, err)
	words := commands[0].Words()
	if slices.Contains(clientWords, commands[0].Name) && w.away[words[0]] {
		return
	}
	switch commands[0].Name {
	case "follow", "walk", "latest":
		if w.s.clients[words[0]].aliases[words[1]] == 0 {
			return // the client never knew the object
		}
	}
	if c, ok := commands[0].Get("context"); ok && c != "0" {
		w.asked[words[0]+" context="+c]++
	}
	text, _ := w.s.run(commands[0])
	w.log.WriteString(line + "\n" + text)
	for _, m := range interestDone.FindAllStringSubmatch(text, -1) {
		if w.asked[m[1]+" "+m[2]]--; w.asked[m[1]+" "+m[2]] < 0 {
			w.t.Errorf("%s: answered twice", m[0])
		}
	}
}

// pick returns one of some words.
func (w *wild) pick(words string) string {
	all := strings.Fields(words)
	return all[w.r.IntN(len(all))]
}

func (w *wild) parent() string { return w.pick("#50 #50 house1 house1 house2") }
func (w *wild) zones() string  { return w.pick("1 2 1,2 100 101 100,101") }
func (w *wild) place() string  { return w.parent() + "/" + w.pick("1 2 100 101") }
func (w *wild) avatar() string { return w.pick("avatar1 avatar2 avatar3") }
func (w *wild) thing() string  { return w.pick("avatar1 avatar2 avatar3 house1 house2") }

func (w *wild) play() {
	for _, line := range []string{
		"classes zones.dc", "state state1 partitions=0,1", "state state2 partitions=2", "place avatar2 partition=2", "place house2 partition=2",
		"agent interests=" + w.pick("any any any any permitted visible"), "generate #50 from=ai1 context=0 class=Street",
	} {
		w.run("%s", line)
	}
	for range 20 {
		w.birth()
	}
	w.join()
	for range 100 {
		w.step()
	}
	w.run("release state1")
	w.run("release state2")
	w.s.agent.lose = nil
	w.run("lostlink") // what was lost before it is made good
	for i := range w.clients {
		w.back(fmt.Sprintf("client%d", i+1))
	}
	w.tick("8s")
	w.compare()
	for i := range w.clients {
		w.run("gone client%d", i+1)
	}
	w.run("tick 31s") // some could come back
	w.empty()
}

func (w *wild) join() {
	w.clients++
	w.run("join client%d %s", w.clients, w.pick("datagrams enters plain reads reads"))
}

// back lets a client come back to its session, if it lost its connection.
func (w *wild) back(c string) {
	if !w.away[c] {
		return
	}
	delete(w.away, c)
	how := w.pick("datagrams plain anew")
	if how == "anew" { // and expects no answers
		maps.DeleteFunc(w.asked, func(k string, _ int) bool { return strings.HasPrefix(k, c+" ") })
	}
	w.run("back %s %s", c, how)
}

// birth creates an object, unless it exists.
func (w *wild) birth() {
	if what := w.thing(); strings.HasPrefix(what, "house") {
		w.run("generate %s from=ai1 context=0 class=House at=%s Rooms=[%s] Public=[%s]", what, w.place(), w.zones(), w.zones())
	} else {
		w.run("generate %s from=ai1 context=0 class=Walker at=%s Name=x", what, w.place())
	}
}

func (w *wild) tick(d string) {
	w.run("tick %s", d)
	for i := range w.clients {
		w.run("beat client%d", i+1)
	}
}

// step does something random.
func (w *wild) step() {
	c := fmt.Sprintf("client%d", 1+w.r.IntN(w.clients))
	w.context++
	own, theirs := 1+w.r.IntN(3), 1+w.r.IntN(2)
	switch w.r.IntN(32) {
	case 0, 1, 2, 3:
		w.run("interest %s %s/%s handle=%d context=%d", c, w.parent(), w.zones(), own, w.context)
	case 4:
		w.run("uninterest %s handle=%d context=%d", c, own, w.context)
	case 5, 6:
		w.run("follow %s %s handle=%d context=%d outer=%d", c, w.avatar(), own, w.context, w.r.IntN(3))
	case 7:
		w.run("serve %s %s/%s handle=%d", c, w.parent(), w.zones(), theirs)
	case 8:
		w.run("unserve %s handle=%d", c, theirs)
	case 9:
		w.run("lead %s %s handle=%d", c, w.avatar(), theirs)
	case 10:
		w.run("permit %s %s/%s", c, w.parent(), w.zones())
	case 11, 12, 13:
		w.birth()
	case 14:
		w.run("delete %s from=ai1 context=0", w.thing())
	case 15, 16:
		w.run("move %s from=ai1 context=0 to=%s", w.thing(), w.place())
	case 17, 18:
		w.run("setowner %s from=ai1 context=0 owner=%s", w.avatar(), c)
	case 19:
		w.run("%s %s %s", w.pick("session unsession"), c, w.avatar())
	case 20:
		w.run("walk %s %s to=%s Pos={X:5,Y:5}", c, w.avatar(), w.place())
	case 21:
		w.run("latest %s %s Pace=%d serial=%d", c, w.avatar(), w.r.IntN(9), w.context)
	case 22:
		w.run("set %s from=ai1 context=0 Rooms=[%s] Public=[%s]", w.pick("house1 house2"), w.zones(), w.zones())
	case 23, 24:
		w.run("%s %s", w.pick("hold release release"), w.pick("state1 state2"))
	case 25:
		w.tick(w.pick("100ms 1s 4s"))
	case 26:
		w.run("%s", w.pick("lostlink announce"))
	case 27:
		w.run("bye %s", c)
		w.join()
	case 28:
		w.run("gone %s", c)
		w.away[c] = true
		w.join()
	case 29, 30:
		w.back(c)
	case 31:
		w.run("lose %s", w.pick("Update ChangingLocation EnterLocation Deleted EnterOwner ChangingOwner"))
	}
}

// compare compares what the sessions at each place see with what a new session sees.
func (w *wild) compare() {
	w.run("join client99")
	for i, parent := range []string{"#50", "house1", "house2"} {
		w.run("serve client99 %s/1,2,100,101 handle=%d", parent, 10+i)
	}
	a := w.s.agent
	for k, n := range w.asked {
		name, _, _ := strings.Cut(k, " ")
		if n > 0 && a.sessions.byID[w.s.world.ID(name)] != nil {
			w.t.Errorf("%s: no answer", k)
		}
	}
	fresh := a.sessions.byID[w.s.world.ID("client99")]
	sees := func(t *session, o *object) bool { k := t.known.get(o.alias); return k != nil && k.view >= 0 }
	for _, p := range a.views.places {
		for _, o := range p.objects {
			for _, held := range p.watches {
				if !sees(fresh, o) || !sees(held.session, o) {
					w.t.Errorf("%s or client99 does not see %s", w.s.clientOf(held.session.id).name, w.s.world.Printer.Names[o.id])
				}
			}
		}
	}
	w.run("gone client99")
}

// empty checks that the agent is like one that never had a session.
func (w *wild) empty() {
	a := w.s.agent
	for what, n := range map[string]int{
		"sessions": len(a.sessions.byID), "order": len(a.sessions.order), "channels": len(a.sessions.channels), "dirty": len(a.output.dirty),
		"fed": len(a.output.feeds) + len(a.output.owing), "unwritten": len(a.Backlogged()), "objects": len(a.objects.byID), "places": len(a.views.places), "needed": len(a.needed) - 3,
		"waiting": len(a.openings.waiting), "openings": len(a.openings.byContext), "openList": len(a.openings.list), "questions": len(a.openings.questions), "asks": len(a.objects.gaps),
		"rules": len(a.zones.byParent), "rulesList": len(a.zones.list), "subscribing": len(a.zones.subscribing), "rulesAsks": len(a.zones.asks),
		"holding": len(a.waiting.sessions), "panics": int(a.stats.Panics),
	} {
		if n != 0 {
			w.t.Errorf("%d %s are left", n, what)
		}
	}
	for i := range a.objects.aliases.slots.len() {
		if sl := a.objects.aliases.slots.at(i); sl.object != nil || sl.waiting != 0 {
			w.t.Errorf("alias %d is taken: %d sessions were told", i+1, sl.waiting)
		}
	}
}
