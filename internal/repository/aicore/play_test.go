package aicore

import (
	"context"
	"fmt"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"
	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/test/coretest"
	"github.com/otpd/otpd/wire"
)

// The scenarios in testdata/handlers start handlers, and answer what these send in the place of the States. Their output has each run of a
// handler, each message, and the values that the game sees afterwards. The first letter of an object's name says where it is: a to t
// share a State, x to z share another one, and the State of u to w has not answered AskShard.
//
// The commands are in play.command, and the steps of handlers in playRun.step.
func TestHandlerScenarios(t *testing.T) {
	datadriven.Walk(t, "testdata/handlers", func(t *testing.T, path string) {
		var p *play
		datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string {
			line := d.Cmd
			for _, arg := range d.CmdArgs {
				line += " " + arg.String()
			}
			if d.Cmd == "start" {
				p = newPlay(t)
			}
			p.pos = d.Pos
			return p.perform(line)
		})
	})
}

// Pawn has one field of each kind that writes treat differently.
type Pawn struct {
	do.Object `do:"manualrow"`
	Gold      int64                  `do:"required,db,ownrecv"`
	HP        int64                  `do:"ram,broadcast,min=0,max=100"`
	Mood      int64                  `do:"ram,broadcast"`
	Luck      int64                  `do:"ram,broadcast,default=7"`
	Aim       int64                  `do:"ram,broadcast,ownsend,airecv,latest"`
	Title     int64                  `do:"ram,broadcast,clsend,review"`
	Pose      do.Molecular           `do:"of=HP|Mood"`
	Say       do.Event[string]       `do:"broadcast,clsend,airecv"`
	Run       do.Call[string, int64] `do:"clsend"`
}

var pawnValues = []string{"Gold", "HP", "Mood", "Luck", "Aim", "Title"}

// PawnAI runs the steps that a scenario has given for a call, an event, a value of Aim, or its end.
type PawnAI struct {
	Pawn
	p    *play
	name string
}

func (a *PawnAI) OnRun(ctx context.Context, name string) (int64, error) {
	return 0, a.p.run(ctx, name, a)
}
func (a *PawnAI) OnSay(ctx context.Context, name string) error { return a.p.run(ctx, name, a) }
func (a *PawnAI) OnDelete(ctx context.Context) error           { return a.p.run(ctx, "end-of-"+a.name, a) }
func (a *PawnAI) CleanTitle(title int64) (int64, error)        { return title, nil }

func (a *PawnAI) OnAim(ctx context.Context, _ int64) error {
	return a.p.run(ctx, strconv.FormatInt(a.Aim, 10), a)
}

func (a *PawnAI) field(name string) reflect.Value {
	return reflect.ValueOf(&a.Pawn).Elem().FieldByName(name)
}

// play is one scenario.
type play struct {
	*aiTest
	states  playStates
	pos     string
	out     []string
	ids     map[string]do.ID
	names   map[string]string // by the text of an id
	pawns   map[string]*PawnAI
	shown   map[string][]string // the values of each object, as last printed
	steps   map[string][]string // by handler
	runs    map[string]int
	callers []string // by context, from 1
	timers  map[string]*Timer
	cancels map[string]context.CancelFunc
}

var playSession = do.Session(do.NewID(9, 9, 9))

func newPlay(t *testing.T) *play {
	p := &play{
		ids: map[string]do.ID{"street": coretest.Street}, pawns: map[string]*PawnAI{}, shown: map[string][]string{},
		names: map[string]string{coretest.Street.String(): "street", coretest.AuthID.String(): "dog", playSession.ID.String(): "player"},
		steps: map[string][]string{}, runs: map[string]int{}, timers: map[string]*Timer{},
		cancels: map[string]context.CancelFunc{},
	}
	p.states = playStates{p: p, truth: map[do.ID]*playTruth{}, byContext: map[uint32]*playRequest{}}
	p.aiTest = newAITest(t, func(c *Config) {
		require.NoError(t, c.Registry.Behave(func() *PawnAI { return &PawnAI{p: p} }))
		c.Report = func(err error) { p.say("reported: %v", err) }
		c.Advise = func(a Advice) { p.say("advice: %s", a.Text) }
	})
	p.class = p.a.Schema().Class("Pawn")
	p.Login = func(ctx context.Context, _ *coretest.AuthUD, name string) (int64, error) {
		return 0, p.run(ctx, name, nil)
	}
	return p
}

func (p *play) id(name string) do.ID {
	if _, ok := p.ids[name]; !ok {
		partition := do.Partition(1)
		if name >= "x" {
			partition = 3
		} else if name >= "u" {
			partition = 4
		}
		p.named(name, do.NewID(partition, 1, uint64(len(p.ids))))
	}
	return p.ids[name]
}

func (p *play) named(name string, id do.ID) { p.ids[name], p.names[id.String()] = id, name }

func (p *play) location(parent string) do.Location {
	name, zone, _ := strings.Cut(parent, "/")
	n, _ := strconv.Atoi(zone)
	return do.Location{Parent: p.id(name), Zone: do.Zone(max(n, 1))}
}

var (
	playTask  = regexp.MustCompile(`github\S*aicore\.\S+?func\d+(\.\d+)*`)
	playStack = regexp.MustCompile(`, in github.*`)
	playID    = regexp.MustCompile(`[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}`)
)

// readable replaces ids by names, and leaves out what depends on the compiler.
func (p *play) readable(text string) string {
	if strings.Contains(text, "github") {
		text = playTask.ReplaceAllString(playStack.ReplaceAllString(text, ""), "task")
	}
	for _, id := range slices.Backward(slices.Sorted(maps.Keys(p.names))) {
		text = strings.ReplaceAll(text, id, p.names[id])
	}
	return strings.ReplaceAll(playID.ReplaceAllString(text, "ID"), "\n", "; ")
}

// say prints a line, after the messages that were sent before.
func (p *play) say(format string, args ...any) {
	p.states.receive()
	p.out = append(p.out, fmt.Sprintf(format, args...))
}

func (p *play) perform(line string) string {
	head, steps, _ := strings.Cut(line, ": ")
	words, options := []string(nil), map[string]string{}
	for word := range strings.FieldsSeq(head) {
		if key, value, ok := strings.Cut(word, "="); ok {
			options[key] = value
		} else {
			words = append(words, word)
		}
	}
	if steps != "" {
		p.steps[words[1]] = strings.Split(steps, ", ")
	}
	p.command(words[0], words[1:], options)
	p.showValues(words[0] != "start")
	for i := range p.out {
		p.out[i] = p.readable(p.out[i])
	}
	defer func() { p.out = nil }()
	return strings.Join(p.out, "\n")
}

func (p *play) duration(text string) time.Duration {
	d, err := time.ParseDuration(text)
	require.NoError(p.t, err, p.pos)
	return d
}

func (p *play) command(verb string, args []string, options map[string]string) {
	name := ""
	if len(args) > 0 {
		name = args[0]
	}
	task := func(ctx context.Context) error { return p.run(ctx, name, p.pawns[options["of"]]) }
	switch verb {
	case "start": // a b@a dog [mode=dev]: the objects, each in the street or below another one
		p.start(args, options)
	case "do": // NAME: STEPS
		ctx, cancel := context.WithCancel(context.Background())
		p.cancels[name] = cancel
		p.a.Do(ctx, task, func(err error) { p.say("%s returns %v", name, err) })
	case "cancel": // NAME: the caller of Do gives up
		p.cancels[name]()
	case "call": // NAME of=OBJECT [within=DURATION]: STEPS
		p.clientCalls(name, options)
	case "event": // NAME of=OBJECT: STEPS
		p.states.update(p.id(options["of"]), "Say", name)
	case "aim": // NUMBER of=OBJECT: STEPS
		n, _ := strconv.Atoi(name)
		p.states.update(p.id(options["of"]), "Aim", n)
	case "review": // NAME of=OBJECT
		p.callers = append(p.callers, name)
		n := len(p.callers)
		p.from(playSession, &wire.ReviewFields{Context: uint32(n), DO: p.id(options["of"]), Fields: coretest.Values(p.t, p.class, "Title", n)})
	case "at": // end-of-OBJECT: STEPS, for its OnDelete
	case "outside": // NAME: STEPS, in no handler
		if err := task(context.Background()); err != nil {
			p.say("%s returns %v", name, err)
		}
	case "tick": // NAME: STEPS
		timer := p.a.StartTicks(time.Millisecond, func(ctx context.Context, _ time.Duration) error { return task(ctx) })
		p.tick(int64(time.Millisecond))
		p.a.StopTimer(timer)
	case "timer": // NAME in=DURATION|every=DURATION [of=OBJECT]: STEPS
		if every := options["every"]; every != "" {
			p.timers[name] = p.a.Every(p.duration(every), task)
		} else {
			p.timers[name] = p.a.After(p.duration(options["in"]), task)
		}
		if of := p.pawns[options["of"]]; of != nil {
			p.timers[name].For(&of.Object)
		}
	case "tie": // TIMER to=OBJECT
		p.timers[name].For(&p.pawns[options["to"]].Object)
	case "stop": // TIMER
		p.a.StopTimer(p.timers[name])
	case "wait": // DURATION
		p.wait(p.duration(name))
	case "jump": // DURATION: the clock is set forward
		p.tick(int64(p.duration(name)))
	case "close":
		p.a.Close()
	case "end": // all that is open is accepted, and then the game must see what the States have
		p.end()
	default:
		p.states.command(verb, args, options)
	}
}

func (p *play) start(objects []string, options map[string]string) {
	p.step(shardOf(1, 2), shardOf(3))
	p.a.Config.Dev = options["mode"] == "dev"
	for _, object := range objects {
		if object == "dog" {
			require.NoError(p.t, p.a.Serve(coretest.AuthID, &coretest.AuthUD{World: p.World}))
			p.sent()
			continue
		}
		name, parent, below := strings.Cut(object, "@")
		if !below {
			parent = "street"
		}
		p.states.enter(name, p.location(parent))
	}
}

func (p *play) clientCalls(name string, options map[string]string) {
	p.callers = append(p.callers, name)
	c := &wire.Call{Context: uint32(len(p.callers)), Caller: playSession, Args: coretest.Encode(p.t, name)}
	if of := options["of"]; of == "dog" {
		c.DO, c.Field = coretest.AuthID, p.a.Schema().Class("Auth").FieldByName("Login").Number
	} else {
		c.DO, c.Field = p.id(of), p.class.FieldByName("Run").Number
	}
	if within := options["within"]; within != "" {
		c.Deadline = p.now + int64(p.duration(within))
	}
	p.step(c)
}

// wait lets time pass, and says when something has happened.
func (p *play) wait(d time.Duration) {
	began, end := p.now, p.now+int64(d)
	for p.now < end {
		next, lines := p.a.Next(), len(p.out)
		if next == 0 || next > end {
			next = end
		}
		p.tick(max(next-p.now, 0))
		if p.states.receive(); len(p.out) > lines {
			p.out = slices.Insert(p.out, lines, fmt.Sprintf("after %v:", time.Duration(p.now-began)))
		}
	}
}

func (p *play) end() {
	for _, timer := range p.timers {
		p.a.StopTimer(timer)
	}
	for n := 0; len(p.states.open) > 0; n++ {
		require.Less(p.t, n, 100, "%s: it does not come to rest", p.pos)
		p.states.answer(p.states.open[0], wire.CodeOK)
	}
	if !p.a.Quiet() {
		p.wrong("something still waits")
	}
	if n := len(repository.RequestsOf[*Write](&p.a.Requests)); n > 0 {
		p.say("writes whose answer may still come: %d", n)
	}
	for id, truth := range p.states.truth {
		view, here := p.a.ViewOf(id)
		got := fmt.Sprint(view.Location, " ", p.states.values(fields.MapOf(view.Fields...)))
		if want := fmt.Sprint(truth.at, " ", p.states.values(truth.fields())); here && view.AI && (view.Pending || got != want) {
			p.wrong("%s is in %s (pending: %t), and its State has %s", id, got, view.Pending, want)
		}
	}
}

func (p *play) wrong(format string, args ...any) {
	p.t.Errorf("%s: %s", p.pos, p.readable(fmt.Sprintf(format, args...)))
}

// showValues notes what the game sees, and prints what of that has changed.
func (p *play) showValues(changes bool) {
	p.states.receive()
	for _, name := range slices.Sorted(maps.Keys(p.pawns)) {
		a, now := p.pawns[name], []string{"gone"}
		if p.a.Objects[p.ids[name]] != nil {
			now = []string{"in " + a.Location().String()}
			for _, field := range pawnValues {
				if f := a.field(field); f.Int() != 0 || a.IsSet(f.Addr().Interface()) {
					now = append(now, fmt.Sprintf("%s=%d", field, f.Int()))
				} else {
					now = append(now, "no "+field)
				}
			}
		}
		before := p.shown[name]
		news := slices.DeleteFunc(slices.Clone(now), func(s string) bool {
			return slices.Contains(before, s) || len(before) < 2 && strings.HasPrefix(s, "no ")
		})
		if p.shown[name] = now; changes && len(news) > 0 {
			p.say("= %s: %s", name, strings.Join(news, ", "))
		}
	}
}
