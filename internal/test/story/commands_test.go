package story

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/binding"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/repository/aicore"
	"github.com/otpd/otpd/internal/test/scenario"
)

// commands are what a story may say, WHO being an AI or a client:
//
//	ai NAME                               an AI process joins; the first one lets players in
//	client NAME at=PLACE [stored=OBJECT]  a player connects and logs in, with a new avatar of his name or one of the database
//	create OBJECT Class by=AI [at=PLACE] [partition=N] [inherits] [Field=VALUE...]
//	                                      inherits: its AI is that of its parent
//	store OBJECT Class by=AI [Field=VALUE...]      only a row of the database
//	set WHO OBJECT [to=PLACE] Field=VALUE...       sets and moves are saved as one
//	send WHO OBJECT Event=VALUE
//	call WHO OBJECT Call=VALUE            prints the answer
//	delete WHO OBJECT
//	watch WHO HANDLE PARENT/ZONE,ZONE     opens an interest, or alters it
//	follow WHO HANDLE OBJECT [outer=N]    an interest that follows an own object
//	unwatch WHO HANDLE
//	trade AI FROM TO GOLD                 a transaction over two avatars
//	takeover AI OBJECT                    the AI takes an object over, with all below it
//	kill NAME                             a program ends without a word
//	kill partition=N                      so does the state server with a partition
//	wait DURATION
//	depends on WHAT                       what follows is different where objects are in other state servers, and why
//	row OBJECT                            prints what the database has
//	sees WHO                              prints what a program has in view
//	value WHO OBJECT FIELD                prints what a program takes a field for
//	show messages, hide messages          prints what the cores send to each other
//	show frames, hide frames              prints what clients and agent send to each other
var commands = map[string]func(w *world, cmd *scenario.Command) error{
	"ai":       (*world).join,
	"client":   (*world).login,
	"create":   (*world).create,
	"store":    (*world).create,
	"set":      (*world).set,
	"send":     (*world).sendEvent,
	"call":     (*world).call,
	"delete":   (*world).delete,
	"watch":    (*world).watch,
	"follow":   (*world).follow,
	"unwatch":  (*world).unwatch,
	"trade":    (*world).trade,
	"takeover": (*world).takeover,
	"kill":     (*world).kill,
	"wait":     (*world).passTime,
	"depends":  (*world).depends,
	"row":      (*world).row,
	"sees":     (*world).sees,
	"value":    (*world).value,
	"show":     (*world).showOrHide,
	"hide":     (*world).showOrHide,
}

// run runs a command until nothing is left to do.
func (w *world) run(cmd scenario.Command) (string, error) {
	f := commands[cmd.Name]
	if f == nil {
		return "", fmt.Errorf("no command %q", cmd.Name)
	}
	err := f(w, &cmd)
	w.Settle()
	text := w.lines.String()
	w.lines.Reset()
	return text, err
}

// who returns the program with the name at the beginning of a command.
func (w *world) who(name string) (*program, error) {
	if p := w.programs[name]; p != nil {
		return p, nil
	}
	return nil, fmt.Errorf("nobody is called %q", name)
}

// of returns the program and its object that are named at the beginning of a command.
func (w *world) of(cmd *scenario.Command) (*program, *binding.Instance, error) {
	p, err := w.who(cmd.Word(0))
	if err != nil {
		return nil, nil, err
	}
	target := p.state().Find(w.names.ID(cmd.Word(1)))
	if target == nil {
		return nil, nil, fmt.Errorf("%s does not see %s", p.name, cmd.Word(1))
	}
	in, err := binding.Bind(target)
	return p, in, err
}

// place returns a location with the names of the story.
func (w *world) place(l do.Location) string {
	if l.IsZero() {
		return "none"
	}
	return fmt.Sprintf("%s/%d", w.nameOf(l.Parent), l.Zone)
}

func (w *world) join(cmd *scenario.Command) error {
	w.startAI(cmd.Word(0))
	return nil
}

func (w *world) login(cmd *scenario.Command) error {
	p := w.startClient(cmd.Word(0))
	w.Settle()
	t := Ticket{Name: p.name}
	t.At, _ = cmd.Get("at")
	if stored, ok := cmd.Get("stored"); ok {
		t.Stored = w.names.ID(stored)
	}
	gate, err := p.client.UberDOG(gateID)
	if err != nil {
		return err
	}
	p.task(func(ctx context.Context) error {
		_, err := gate.(*Gate).Login.Call(ctx, t)
		return err
	})
	return nil
}

// fill sets the fields that are arguments of a command.
func (w *world) fill(in *binding.Instance, class *do.Class, cmd *scenario.Command, except ...string) error {
	m, err := w.names.Fields(class, cmd, except...)
	if err != nil {
		return err
	}
	for it := m.Iter(); it.Next(); {
		if _, _, err := in.Apply(it.Number(), it.Value()); err != nil {
			return err
		}
		in.Touch(it.Number())
	}
	return nil
}

func (w *world) create(cmd *scenario.Command) error {
	by, _ := cmd.Get("by")
	p, err := w.who(by)
	if err != nil {
		return err
	}
	class, err := w.names.Class(cmd.Word(1))
	if err != nil {
		return err
	}
	var in *binding.Instance
	p.on(func() { in, err = binding.BehaviourFor(w.game, class.Name(), do.SideAI).New() })
	if err != nil {
		return err
	}
	where, _ := cmd.Get("at")
	at, err := w.names.Location(where)
	if err != nil {
		return err
	}
	if n, ok := cmd.Get("partition"); ok {
		partition, err := strconv.ParseUint(n, 10, 16)
		if err != nil {
			return err
		}
		w.names.Place(cmd.Word(0), do.Partition(partition))
	} else if cmd.Has("inherits") { // as with an id that the repository makes
		w.names.Place(cmd.Word(0), at.Parent.Partition())
	}
	if err := w.fill(in, class, cmd, "by", "at", "partition"); err != nil {
		return err
	}
	place := aicore.Place{ID: w.names.ID(cmd.Word(0)), At: at, NoAI: cmd.Has("inherits")}
	w.names.Is(place.ID, class)
	p.task(func(ctx context.Context) error {
		if cmd.Name == "store" {
			_, err := p.ai.Stored(ctx, in.Target(), place)
			return err
		}
		return p.ai.Create(in.Target(), place)
	})
	return nil
}

func (w *world) set(cmd *scenario.Command) error {
	p, in, err := w.of(cmd)
	if err != nil {
		return err
	}
	o := in.Object()
	p.task(func(context.Context) error {
		if err := w.fill(in, o.Class(), cmd, "to"); err != nil {
			return err
		}
		if to, ok := cmd.Get("to"); ok {
			at, err := w.names.Location(to)
			if err != nil {
				return err
			}
			if err := o.Move(at); err != nil {
				return err
			}
		}
		return o.Save()
	})
	return nil
}

// argument parses a command that sends an event or makes a call: the program, the object, the field and its value.
func (w *world) argument(cmd *scenario.Command) (p *program, o *do.Object, f *do.Field, value []byte, err error) {
	p, in, err := w.of(cmd)
	if err != nil {
		return nil, nil, nil, nil, err
	}
	o = in.Object()
	for _, a := range cmd.Args {
		if a.Key == "" {
			continue
		}
		n, v, err := w.names.Value(o.Class(), a)
		return p, o, o.Class().Field(n), v, err
	}
	return nil, nil, nil, nil, errors.New("want Field=VALUE")
}

func (w *world) sendEvent(cmd *scenario.Command) error {
	p, o, f, v, err := w.argument(cmd)
	if err != nil {
		return err
	}
	p.task(func(context.Context) error { return p.state().SendEvent(o, f, v, do.Channel{}) })
	return nil
}

func (w *world) call(cmd *scenario.Command) error {
	p, o, f, v, err := w.argument(cmd)
	if err != nil {
		return err
	}
	p.task(func(ctx context.Context) error {
		reply, err := p.state().Call(ctx, o, f, v)
		if err == nil {
			p.say("%s answers %s", w.nameOf(o.ID()), f.Reply.Text(reply))
		}
		return err
	})
	return nil
}

func (w *world) delete(cmd *scenario.Command) error {
	p, in, err := w.of(cmd)
	if err == nil {
		p.task(func(context.Context) error { return in.Object().Delete() })
	}
	return err
}

func (w *world) watch(cmd *scenario.Command) error {
	p, err := w.who(cmd.Word(0))
	if err != nil {
		return err
	}
	name := cmd.Word(1)
	parent, list, _ := strings.Cut(cmd.Word(2), "/")
	zones, err := w.names.Zones(list)
	if err != nil {
		return err
	}
	id := w.names.ID(parent)
	return p.open(name, func() (h repository.Interest, err error) {
		switch old := p.interests[name]; {
		case old != nil:
			return old, old.Alter(id, zones...)
		case p.ai != nil:
			return p.ai.AddInterest(id, zones...)
		default:
			return p.client.AddInterest(id, zones...)
		}
	})
}

func (w *world) follow(cmd *scenario.Command) error {
	p, err := w.who(cmd.Word(0))
	if err != nil {
		return err
	}
	own, ok := p.client.Find(w.names.ID(cmd.Word(2))).(*avatarHere)
	if !ok {
		return fmt.Errorf("%s has no %s", p.name, cmd.Word(2))
	}
	outer := 0
	if n, ok := cmd.Get("outer"); ok {
		if _, err := fmt.Sscan(n, &outer); err != nil {
			return err
		}
	}
	return p.open(cmd.Word(1), func() (repository.Interest, error) { return p.client.Follow(&own.Object, outer) })
}

// open opens an interest and reports when all its objects are there.
func (p *program) open(name string, f func() (repository.Interest, error)) error {
	p.task(func(ctx context.Context) error {
		h, err := f()
		if err != nil {
			return err
		}
		p.interests[name] = h
		if err := h.Wait(ctx); err != nil {
			return err
		}
		p.say("%s is complete", name)
		return nil
	})
	return nil
}

func (w *world) unwatch(cmd *scenario.Command) error {
	p, err := w.who(cmd.Word(0))
	if err != nil {
		return err
	}
	h := p.interests[cmd.Word(1)]
	if h == nil {
		return fmt.Errorf("%s has no interest %s", p.name, cmd.Word(1))
	}
	delete(p.interests, cmd.Word(1))
	p.run(func() { err = h.Remove() })
	return err
}

func (w *world) trade(cmd *scenario.Command) error {
	p, err := w.who(cmd.Word(0))
	if err != nil {
		return err
	}
	from, ok1 := p.ai.Find(w.names.ID(cmd.Word(1))).(*avatarAI)
	to, ok2 := p.ai.Find(w.names.ID(cmd.Word(2))).(*avatarAI)
	if !ok1 || !ok2 {
		return fmt.Errorf("%s does not run both", p.name)
	}
	var gold int64
	if _, err := fmt.Sscan(cmd.Word(3), &gold); err != nil {
		return err
	}
	p.task(func(ctx context.Context) error {
		return p.ai.Transact(ctx, func() error {
			if from.Gold < gold {
				return errTooPoor
			}
			from.Gold -= gold
			to.Gold += gold
			return nil
		}, []*do.Object{&from.Object, &to.Object})
	})
	return nil
}

func (w *world) takeover(cmd *scenario.Command) error {
	p, err := w.who(cmd.Word(0))
	if err != nil {
		return err
	}
	p.task(func(ctx context.Context) error {
		err := p.ai.TakeOver(ctx, w.names.ID(cmd.Word(1)))
		if err == nil {
			p.say("has taken %s over", cmd.Word(1))
		}
		return err
	})
	return nil
}

func (w *world) kill(cmd *scenario.Command) error {
	if n, ok := cmd.Get("partition"); ok {
		partition, err := strconv.Atoi(n)
		if err == nil {
			w.Leave(w.Part(fmt.Sprintf("state%d", 1+partition%w.shards)))
		}
		return err
	}
	p, err := w.who(cmd.Word(0))
	if err == nil {
		p.kill()
	}
	return err
}

func (w *world) passTime(cmd *scenario.Command) error {
	d, err := time.ParseDuration(cmd.Word(0))
	if err == nil {
		w.wait(d)
	}
	return err
}

// depends has no effect here: see TestStoriesElsewhere.
func (w *world) depends(*scenario.Command) error { return nil }

func (w *world) row(cmd *scenario.Command) error {
	class, err := w.names.Class("Avatar")
	if err != nil {
		return err
	}
	results, err := w.backend.Do(context.Background(), w.game.Schema(), []database.Op{{Kind: database.OpGet, ID: w.names.ID(cmd.Word(0)), All: true}})
	if err != nil {
		return err
	}
	if err := results[0].Err; err != nil {
		return err
	}
	w.say("row of %s: %s", cmd.Word(0), w.text(class, results[0].Fields))
	return nil
}

func (w *world) text(class *do.Class, m fields.Map) string {
	var values []string
	for it := m.Iter(); it.Next(); {
		f := class.Field(it.Number())
		values = append(values, f.Name+":"+f.Type.Text(it.Value()))
	}
	return "{" + strings.Join(values, " ") + "}"
}

func (w *world) sees(cmd *scenario.Command) error {
	p, err := w.who(cmd.Word(0))
	if err != nil {
		return err
	}
	var names []string
	for _, v := range p.state().View() {
		if v.Visible || v.Owned || v.AI {
			names = append(names, w.nameOf(v.ID))
		}
	}
	p.say("sees %s", strings.Join(names, ", "))
	return nil
}

func (w *world) value(cmd *scenario.Command) error {
	p, in, err := w.of(cmd)
	if err != nil {
		return err
	}
	f := in.Object().Class().FieldByName(cmd.Word(2))
	if f == nil {
		return fmt.Errorf("no field %s", cmd.Word(2))
	}
	v, ok := in.Value(f.Number)
	if !ok {
		v = f.Initial()
	}
	p.say("%s has %s %s", cmd.Word(1), f.Name, f.Type.Text(v))
	return nil
}

func (w *world) showOrHide(cmd *scenario.Command) error {
	w.show[cmd.Word(0)] = cmd.Name == "show"
	return nil
}
