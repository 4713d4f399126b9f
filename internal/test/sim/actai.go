package sim

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/binding"
	"github.com/otpd/otpd/internal/repository/aicore"
	"github.com/otpd/otpd/wire"
)

// actAI performs one random action of an AI.
func (a *process) actAI() {
	if !a.w.opts.Payments && a.w.chance(25) {
		a.run(a.editEntries)
	}
	a.run(func() {
		switch n := a.w.rand.IntN(100); {
		case a.w.opts.Secrets && a.w.opts.Bypass && a.w.chance(35):
			a.runMules()
		case a.w.opts.Dismissals && a.w.chance(30):
			a.try("dismiss", func(context.Context) error { return a.dismiss() })
		case a.w.opts.Secrets && a.w.chance(80):
			a.runSpies()
		case a.w.opts.Dungeons:
			a.runDungeons()
		case a.w.opts.Payments:
			a.payFromCoffer()
		case n < 8:
			a.makeSomething()
		case n < 13:
			a.removeSomething()
		case n < 15:
			a.moveInCircles()
		case n < 17:
			a.runRelay()
		case n < 29:
			a.moveSomething()
		case n < 33:
			a.laySomething()
		case n < 42:
			a.tradeSomething()
		case n < 50:
			a.setSomething()
		case n < 52:
			a.formParty()
		case n < 58:
			a.giveSomething()
		case n < 62:
			a.handOver()
		case n < 68:
			a.watchSomething()
		case n < 70:
			a.leadSomebody()
		case n < 74:
			a.askSomebody()
		case n < 77:
			a.tendPosts()
		case n < 83:
			a.payFromVault()
			a.payFromCoffer()
			for range 1 + a.w.rand.IntN(4) {
				a.payInto()
			}
		case n < 84:
			a.payByTask()
		case n < 87:
			a.playForPrizes()
		case n < 90:
			a.useDatabase()
		case n < 92:
			a.declareSomething()
		case n < 95:
			a.grantSomething()
		case n < 98:
			a.permitSomething()
		case n < 99:
			a.clearSomething()
		default:
			a.misbehave()
		}
	})
}

// mine returns the objects that the AI runs, in the order of their ids.
func (a *process) mine() []any {
	return a.ai.FindAll(func(x any) bool { return a.runs(x) })
}

func (a *process) runs(x any) bool {
	switch x := x.(type) {
	case *placeHere:
		return !x.ID().IsWellKnown()
	case *avatarAI, *tickedAvatarAI:
		return true
	}
	return false
}

// object returns the do.Object of a behaviour, or nil for the gate.
func object(x any) *do.Object {
	if _, ok := x.(interface{ belongs(*actor, func() do.ID) }); !ok {
		return nil
	}
	in, err := binding.Bind(x)
	if err != nil {
		panic(err) // the registry has checked it
	}
	return in.Object()
}

// most is the number of objects from which on an AI removes some instead of creating more.
const most = 25

func (a *process) makeSomething() {
	if len(a.mine()) > most {
		a.removeSomething()
		return
	}
	at := aicore.Place{At: a.w.somewhere()}
	switch n := a.w.rand.IntN(10); {
	case n < 1:
		at.At = do.Location{}
	case n < 3:
		at.NoAI = true
	case n < 5:
		at.Owner = a.w.somebody()
	}
	if a.w.chance(30) {
		a.makePlace(at)
		return
	}
	v := made[avatarAI](a)
	v.Name, v.Gold = "npc", 5
	a.w.editPack(&v.Avatar)
	if a.w.chance(50) {
		v.Mood = "fresh"
	}
	a.create(v, at, "avatar")
}

// somebody picks an owner: a session, an AI or none.
func (w *world) somebody() do.Channel {
	switch n := w.rand.IntN(10); {
	case n < 7:
		if c := pick(w, w.clients); c.client != nil && c.client.Ready() {
			return do.Session(c.conn.session)
		}
	case n < 9:
		if a := pick(w, w.ais); a != nil {
			return a.ai.Channel()
		}
	}
	return do.Channel{}
}

// oneOfMine picks an object that the AI runs, or returns nil.
func (a *process) oneOfMine() any {
	list := a.mine()
	if len(list) == 0 {
		return nil
	}
	return pick(a.w, list)
}

// oneOf picks an object with a behaviour of type T for which ok returns true, or returns nil.
func oneOf[T any](a *process, ok func(x *T) bool) *T {
	all := a.ai.FindAll(func(x any) bool {
		t, is := x.(*T)
		return is && (ok == nil || ok(t))
	})
	if len(all) == 0 {
		return nil
	}
	return pick(a.w, all).(*T)
}

// attempt records that an operation failed at once.
func (a *actor) attempt(what string, err error) {
	if err != nil {
		a.w.note(a.name, "%s: %v", what, err)
	}
}

func (a *process) removeSomething() {
	if x := a.oneOfMine(); x != nil {
		a.attempt("delete", object(x).Delete())
	}
}

func (a *process) moveSomething() {
	x := a.oneOfMine()
	if x == nil {
		return
	}
	if a.w.chance(40) {
		x = cmp.Or(a.carrier(), x)
	}
	to := a.w.somewhere()
	if v, ok := x.(*avatarAI); ok && a.w.chance(30) {
		v.HP = int16(a.w.rand.IntN(101))
	}
	switch n := a.w.rand.IntN(100); {
	case n < 20:
		to = do.Location{Parent: object(x).Location().Parent, Zone: do.Zone(a.w.rand.IntN(zones))}
	case n < 45:
		to = a.w.atSea()
	}
	a.attempt("move", object(x).Move(to))
}

// setSomething changes fields, either directly or in a handler that changes two objects and may be undone.
func (a *process) setSomething() {
	x := a.oneOfMine()
	if x == nil {
		return
	}
	if a.w.chance(60) {
		a.change(x)
		a.attempt("save", object(x).Save())
		return
	}
	y := a.oneOfMine()
	fails := a.w.chance(30)
	a.try("change", func(ctx context.Context) error {
		if err := a.ai.Change(object(x)); err != nil {
			return err
		}
		a.change(x)
		if object(x).ID().Partition() == object(y).ID().Partition() {
			if err := a.ai.Change(object(y)); err != nil {
				return err
			}
			a.change(y)
		}
		if fails {
			return errNo
		}
		return nil
	})
}

// change changes some fields of an object.
func (a *process) change(x any) {
	w := a.w
	text := w.word("t")
	switch x := x.(type) {
	case *placeHere:
		x.Light = uint8(w.rand.IntN(4))
		if w.chance(30) {
			x.Name = text
		}
		if w.chance(50) {
			x.Inside = w.noneOrSome(75)
		}
	case *vaultAI:
	case *tickedAvatarAI:
		a.change(&x.avatarAI)
	case *avatarAI:
		switch w.rand.IntN(7) {
		case 0:
			x.HP = int16(w.rand.IntN(101))
		case 1:
			x.Pos = Vec{float32(w.rand.IntN(9)) + w.grain(), 1}
		case 2:
			x.Mood, x.Name = text, text
		case 3:
			x.Secret = text
			x.Gold++
		case 4:
			x.Mood = text
			x.Look++
		case 5:
			x.Gold--
		case 6:
			a.attempt("unset", x.Unset(&x.Mood))
		}
	}
}

func (a *process) giveSomething() {
	x := a.oneOfMine()
	if x == nil {
		return
	}
	a.give(object(x).ID())
}

// give gives an object another owner.
func (a *process) give(id do.ID) {
	owner := a.w.somebody()
	a.try("give", func(ctx context.Context) error { return a.ai.SetOwner(ctx, id, owner) })
}

func (a *process) handOver() {
	x, other := a.oneOfMine(), pick(a.w, a.w.ais)
	if x == nil || other == nil {
		return
	}
	id, to := object(x).ID(), other.ai.Channel()
	inherit := a.w.chance(20)
	a.try("hand over", func(ctx context.Context) error {
		if inherit {
			_, err := a.request(ctx, "inherit", do.ObjectChannel(id), &wire.SetAI{DO: id, Inherit: true})
			return err
		}
		return a.ai.SetAI(ctx, id, to)
	})
}

func (a *process) watchSomething() {
	at := a.w.somewhere()
	if len(a.watches) < 2 {
		h, err := a.ai.AddInterest(at.Parent, a.w.someZones()...)
		a.attempt("watch", err)
		if err == nil {
			a.watches = append(a.watches, h)
			a.openings.add(h)
		}
		return
	}
	i := a.w.rand.IntN(len(a.watches))
	if a.watches[i].Closed() || a.w.chance(40) {
		if !a.watches[i].Closed() {
			a.attempt("unwatch", a.watches[i].Remove())
		}
		a.watches = append(a.watches[:i:i], a.watches[i+1:]...)
		return
	}
	a.attempt("watch elsewhere", a.watches[i].Alter(at.Parent, a.w.someZones()...))
	a.openings.add(a.watches[i])
}

func (a *process) askSomebody() {
	v := oneOf[avatarAI](a, nil)
	if v == nil {
		return
	}
	q := a.w.asks.newAsk()
	a.task(func(ctx context.Context) error {
		call := v.Ask.Call
		if q%2 == 0 {
			call = v.Dare.Call
		}
		r, err := call(ctx, q)
		if err == nil {
			a.answered(q, r)
		}
		return err
	}, a.called)
}

// called counts the result of a call.
func (a *actor) called(err error) {
	if err != nil {
		a.w.count.CallsFailed++
		a.w.note(a.name, "call: %v", err)
		return
	}
	a.w.count.CallsAnswered++
}

// payFromVault moves gold between two vaults, of the same partition or of different ones.
func (a *process) payFromVault() {
	from, to := oneOf[vaultAI](a, nil), oneOf[vaultAI](a, nil)
	if from == nil {
		return
	}
	amount := a.w.rand.Int64N(60)
	a.task(func(ctx context.Context) error {
		_, err := from.Pay.Call(ctx, Payment{To: to.ID(), Amount: amount})
		return err
	}, func(err error) {
		if err == nil {
			a.w.count.SwapsDone++
		}
		a.called(err)
	})
}

// useDatabase does something with stored objects: it creates, activates, commits or unloads one, sets a unique value, or reads
// and writes fields of an object that may be dormant.
func (a *process) useDatabase() {
	w := a.w
	if len(w.stored) < 6 {
		v := made[avatarAI](a)
		v.Name, v.Gold = "stored", 7
		w.editPack(&v.Avatar)
		id := w.newID(0, "stored")
		a.try("store", func(ctx context.Context) error {
			_, err := a.ai.Stored(ctx, v, aicore.Place{ID: id})
			if err == nil {
				w.stored, w.ids = append(w.stored, id), append(w.ids, id)
			}
			return err
		})
		return
	}
	id, at := a.storedHere(), w.somewhere()
	what, text := w.rand.IntN(6), fmt.Sprint("n", w.rand.IntN(5))
	if w.chance(10) {
		text = w.unique(untaken)
	}
	switch {
	case what == 4:
		w.tool.setAsTool(id, text)
		return
	case w.chance(15):
		a.erase(id)
		return
	}
	a.try("database", func(ctx context.Context) error {
		v, here := a.ai.Find(id).(*avatarAI)
		switch {
		case what == 0 && here:
			return a.ai.Unload(ctx, id)
		case what == 1 && here:
			v.Name = text
			err := v.Commit(ctx)
			if v.Name == text { // else a newer one has replaced it
				a.toldTaken(text, err)
			}
			return err
		case what <= 3 && here:
			v.Nick = text
			err := v.Commit(ctx)
			if v.Nick == text {
				a.toldTaken(text, err)
			}
			if err == nil {
				w.count.Unique++
			}
			return err
		case what == 5:
			_, err := a.request(ctx, "get all", do.ObjectChannel(id), &wire.GetAll{DO: id})
			return err
		}
		_, err := a.ai.Activate(ctx, id, aicore.Place{At: at}, nil)
		if err == nil {
			w.count.Activated++
		}
		return err
	})
}

// storedHere picks a stored object, preferably one that is here.
func (a *process) storedHere() do.ID {
	w := a.w
	here := slices.DeleteFunc(slices.Clone(w.stored), func(id do.ID) bool { return a.ai.Find(id) == nil })
	if len(here) > 0 && w.chance(50) {
		return pick(w, here)
	}
	return pick(w, w.stored)
}

// erase deletes the row of an object, which may be in memory. Other actors may still use it for a while.
func (a *process) erase(id do.ID) {
	w := a.w
	w.erasing[id] = true
	w.after(w.within(300*ms), func() {
		w.stored = slices.DeleteFunc(w.stored, func(other do.ID) bool { return other == id })
	})
	a.try("erase", func(ctx context.Context) error {
		_, err := a.request(ctx, "erase", do.ObjectChannel(id), &wire.DeleteDisk{DO: id})
		if err == nil {
			w.erased = append(w.erased, id)
		}
		return err
	})
}

// setAsTool sets the name of an object, which may be dormant, from a process that does not see it.
func (w *tool) setAsTool(id do.ID, name string) {
	f := w.game.Schema().Class("Avatar").FieldByName("Name")
	set := fields.MapOf(fields.Pair{Number: f.Number, Value: fields.AppendString(nil, name)})
	w.asTool(do.ObjectChannel(id), &wire.SetFields{DO: id, Fields: set})
}

// toolChannel is the tool's own channel, to which answers are sent.
var toolChannel = do.AI(do.WellKnown(9201))

// misbehave sends a request that must be refused.
func (a *process) misbehave() {
	x := a.oneOfMine()
	if x == nil {
		return
	}
	id := object(x).ID()
	other := a.w.someone()
	class := object(x).Class()
	bad := []wire.Body{
		&wire.SetFields{Context: 1, DO: id, Fields: fields.MapOf(fields.Pair{Number: class.Fields()[0].Number, Value: fields.AppendNil(nil)})},
		&wire.SetFields{Context: 1, DO: id, Fields: fields.MapOf(fields.Pair{Number: 999, Value: fields.AppendNil(nil)})},
		&wire.SetLocation{Context: 1, DO: id, Location: do.Location{Parent: id}},
		&wire.Create{Context: 1, DO: id, Class: class.Number()},
		&wire.Create{Context: 1, DO: do.NewID(1, 1, 1), Class: 77},
		&wire.GetFields{Context: 1, DO: id, Fields: []fields.Number{999}},
		&wire.Activate{Context: 1, DO: do.NewID(1, 1, 1), Class: wire.AnyClass},
		&wire.Unload{Context: 1, DO: do.NewID(1, 1, 1)},
		&wire.Bundle{Context: 1, DO: id, Ops: []wire.Op{
			{Kind: wire.OpMove, DO: id, Location: a.w.somewhere()},
			{Kind: wire.OpSet, DO: id, Fields: fields.MapOf(fields.Pair{Number: 999, Value: fields.AppendNil(nil)})},
		}},
		&wire.Bundle{Context: 1, DO: id, Ops: []wire.Op{{Kind: wire.OpMove, DO: do.NewID(9, 1, 1)}, {Kind: wire.OpMove, DO: id, Location: do.Location{Parent: other}}}},
	}
	body := pick(a.w, bad)
	a.try("misbehave", func(ctx context.Context) error {
		_, err := a.request(ctx, "misbehave", do.ObjectChannel(id), body)
		if err == nil {
			a.w.problem("%s: %v was not refused", a.name, body)
		}
		return err
	})
}

// request sends a request and waits for its answer.
func (a *process) request(ctx context.Context, what string, to do.Channel, body wire.Body) (wire.Body, error) {
	return a.ai.Request(ctx, what, to, func(c uint32) wire.Body { return inContext(body, c) })
}

// inContext is a request with a context.
func inContext(body wire.Body, context uint32) wire.Body {
	reflect.ValueOf(body).Elem().FieldByName("Context").SetUint(uint64(context))
	return body
}

// payByTask moves gold between two of the AI's own vaults in a task, which must use the values at the time when it runs.
func (a *process) payByTask() {
	from := oneOf(a, func(v *vaultAI) bool { return slices.Contains(a.vaults[v.ID().Partition()], v.ID()) })
	if from == nil {
		return
	}
	to := oneOf(a, func(v *vaultAI) bool {
		return v != from && v.ID().Partition() == from.ID().Partition() && slices.Contains(a.vaults[v.ID().Partition()], v.ID())
	})
	if to == nil {
		return
	}
	amount := a.w.rand.Int64N(20)
	a.task(func(context.Context) error {
		if err := a.ai.Change(&from.Object, &to.Object); err != nil {
			return err
		}
		if from.Gold < amount {
			return errNo
		}
		from.Gold -= amount
		to.Gold += amount
		return nil
	}, func(err error) {
		switch {
		case err == nil:
			a.w.count.SwapsDone++
		case errors.Is(err, wire.CodeLinkLost):
			a.w.count.SwapsInDoubt++
		}
		a.attempt("pay", err)
	})
}

// hears passes a message to an AI. Around the loss of a link it pays more often, also just before it handles the news of the
// loss.
func (a *process) hears(m wire.Message) {
	lost, _ := m.Body.(*wire.LinkLost)
	if lost != nil && len(lost.Hosts) > 0 {
		a.lostAt = a.w.now
	}
	if b, ok := m.Body.(*wire.Call); ok {
		a.w.asks.isAsked(b)
	}
	if b, ok := m.Body.(*wire.CallReply); ok {
		a.w.keepers.replies(a, b)
	}
	if b, ok := m.Body.(*wire.SendFields); ok {
		a.isPassed(b)
	}
	busy := lost != nil && len(lost.Hosts) > 0 && a.w.playing && a.w.chance(50)
	a.run(func() {
		for i := 0; busy && i < 3; i++ {
			a.payByTask()
		}
		a.ai.Step(m, a.w.now+a.part.skew)
		switch b := m.Body.(type) {
		case *wire.Update:
			a.sees(b.DO)
		case *wire.Steps:
			for i := range b.Steps {
				a.sees(b.Steps[i].DO)
			}
		case *wire.EnterLocation:
			a.sees(b.Entry.DO)
		case *wire.ChangingLocation:
			a.sees(b.DO)
		}
	})
	for i := 0; busy && i < 5; i++ {
		d := a.w.within(30 * ms)
		a.soon(d, a.payFromVault)
		a.soon(d, a.payByTask)
	}
}
