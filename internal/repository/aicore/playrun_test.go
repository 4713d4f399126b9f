package aicore

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/class/binding"
	"github.com/otpd/otpd/internal/test/coretest"
	"github.com/otpd/otpd/wire"
)

// playRun is one run of a handler of a scenario.
type playRun struct {
	*play
	ctx   context.Context
	name  string
	found map[string]*PawnAI // as in its Go variables
}

// errEnough ends the steps of a handler without an error.
var errEnough = errors.New("enough")

// run runs the steps of a handler, if it has any. own is its object, or nil.
func (p *play) run(ctx context.Context, name string, own *PawnAI) error {
	if p.steps[name] == nil {
		return nil
	}
	if p.runs[name]++; Again(ctx) {
		p.say("%s runs again", name)
	} else {
		p.say("%s runs", name)
	}
	r := &playRun{play: p, ctx: ctx, name: name, found: map[string]*PawnAI{}}
	if own != nil {
		r.found[own.name] = own
	}
	for _, step := range p.steps[name] {
		if err := r.step(strings.Fields(step)); errors.Is(err, errEnough) {
			break
		} else if err != nil {
			return err
		}
	}
	return nil
}

func (r *playRun) find(name string) (*PawnAI, error) {
	if r.found[name] == nil {
		r.found[name], _ = r.a.Find(r.id(name)).(*PawnAI)
	}
	if r.found[name] == nil {
		return nil, fmt.Errorf("%s is not here", name)
	}
	return r.found[name], nil
}

// value returns a number, or a field such as a.Gold.
func (r *playRun) value(text string) (int64, error) {
	name, field, ok := strings.Cut(text, ".")
	if !ok {
		return strconv.ParseInt(text, 10, 64)
	}
	a, err := r.find(name)
	if err != nil {
		return 0, err
	}
	return a.field(field).Int(), nil
}

// assign does a.Gold=1, a.Gold+=1 or a.Gold=b.Gold.
func (r *playRun) assign(text string) error {
	left, right, _ := strings.Cut(text, "=")
	left, adds := strings.CutSuffix(left, "+")
	old, err := r.value(left)
	if err != nil {
		return err
	}
	n, err := r.value(right)
	if err != nil {
		return err
	}
	if adds {
		n += old
	}
	name, field, _ := strings.Cut(left, ".")
	r.found[name].field(field).SetInt(n)
	return nil
}

func (r *playRun) step(words []string) error {
	verb, args := words[0], words[1:]
	if strings.Contains(verb, "=") {
		return r.assign(verb)
	}
	switch verb {
	case "nothing":
	case "try": // STEP: its error is only printed
		r.say("%s: %s: %v", r.name, strings.Join(args, " "), r.step(args))
	case "first": // STEP: only in the first run
		if r.runs[r.name] == 1 {
			return r.step(args)
		}
	case "if": // VALUE STEP: unless the value is 0
		if n, err := r.value(args[0]); n == 0 {
			return err
		}
		return r.step(args[1:])
	case "stop":
		return errEnough
	case "fail": // [CODE]
		if len(args) > 0 {
			return r.code(args[0])
		}
		return errors.New("no")
	case "panic":
		panic("oops")
	case "kept": // OBJECT: the handler has it from earlier, and does not find it
		r.found[args[0]] = r.pawns[args[0]]
	case "observe":
		Observe(r.ctx, playObserver{r})
	case "sleep": // DURATION
		return r.a.Sleep(r.ctx, r.duration(args[0]))
	case "elsewhere":
		return r.a.Elsewhere(r.ctx, "work", func(done func(error)) { r.say("%s works elsewhere", r.name); done(nil) })
	case "tell": // a message to the player
		return r.a.Send(playSession, &wire.GetAI{})
	case "ping": // an event to the UberDOG
		return r.ping()
	case "create": // OBJECT PARENT
		a := r.newPawn(args[0])
		r.pawns[args[0]], r.states.truth[r.id(args[0])] = a, &playTruth{}
		return r.a.Create(a, Place{ID: r.id(args[0]), At: r.location(args[1])})
	case "insert", "remove", "query":
		return r.rowStep(verb, args[0])
	case "transact": // OBJECT STEP
		a, err := r.find(args[0])
		if err != nil {
			return err
		}
		return r.a.Transact(r.ctx, func() error { return r.step(args[1:]) }, []*do.Object{&a.Object})
	default:
		name, field, _ := strings.Cut(args[0], ".")
		a, err := r.find(name)
		if err != nil {
			return err
		}
		return r.objectStep(verb, a, field, args[1:])
	}
	return nil
}

func (r *playRun) newPawn(name string) *PawnAI {
	a := do.New[PawnAI]()
	a.p, a.name, r.found[name] = r.play, name, a
	return a
}

func (r *playRun) ping() error {
	dog, err := r.a.UberDOG(coretest.AuthID)
	require.NoError(r.t, err)
	auth, _ := do.As[coretest.Auth](dog)
	return auth.Ping.Send("hi")
}

func (r *playRun) objectStep(verb string, a *PawnAI, field string, args []string) error {
	switch verb {
	case "read":
		return nil
	case "change":
		return r.a.Change(&a.Object)
	case "save":
		return a.Save()
	case "commit":
		return a.Commit(r.ctx)
	case "delete":
		return a.Delete()
	case "move": // OBJECT PARENT[/ZONE]
		return a.Move(r.location(args[0]))
	case "unset": // OBJECT.FIELD
		return a.Unset(a.field(field).Addr().Interface())
	case "bring": // a row that the handler has inserted comes into the world
		return r.a.Create(a, Place{At: r.location("street")})
	case "store": // an object that the handler has created gets a row
		_, err := r.a.Insert(a)
		return err
	case "remote": // its copy is called copy
		in, err := binding.Bind(r.newPawn("copy"))
		require.NoError(r.t, err)
		return r.a.Remote(r.ctx, a.ID(), in)
	case "say":
		return a.Say.Send("hi")
	case "pose":
		return a.Pose.Send()
	case "ask": // a request about the object, after which the handler cannot run again
		return r.a.SetOwner(r.ctx, a.ID(), r.a.Channel())
	}
	require.Fail(r.t, "unknown step", "%s: %s", r.pos, verb)
	return nil
}

// rowStep is about a row. A query may name a class instead.
func (r *playRun) rowStep(verb, name string) error {
	switch verb {
	case "insert":
		id, err := r.a.Insert(r.newPawn(name))
		if err == nil {
			r.named(name, id)
		}
		return err
	case "remove":
		return r.a.RemoveRow(r.id(name), r.class, 0)
	}
	reading := Reading{Class: r.a.Schema().Class(name)}
	if reading.Class == nil {
		reading = Reading{ID: r.id(name)}
	}
	if err := r.a.AwaitRows(r.ctx, "query "+name, reading); err != nil {
		return err
	}
	return r.a.ask(r.ctx, "query "+name, do.Control(do.RoleDatabase), func(c uint32) wire.Body { return &wire.DBGet{Context: c} })
}

type playObserver struct{ r *playRun }

func (o playObserver) Waits(_ context.Context, what string) func(error) {
	o.r.say("trace of %s: waits for %s", o.r.name, what)
	return func(err error) { o.r.say("trace of %s: goes on with %v", o.r.name, err) }
}

func (o playObserver) Committed(id do.ID) *wire.TraceCommit { return &wire.TraceCommit{DO: id} }
func (o playObserver) Ended(err error)                      { o.r.say("trace of %s: ends with %v", o.r.name, err) }
