package sim

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/repository/aicore"
	"github.com/otpd/otpd/wire"
)

// Keepers are the processes of one role. One of them runs the tills, into which the AIs pay; the other waits, and takes over when that one
// ends, dies or is cut off. No till is lost by that, no payment is done twice or forgotten, and none that was answered.

// Till is what keepers run. There is one in each partition.
type Till struct {
	do.Object
	Sum int64                 `do:"required,broadcast"` // begins with the number of its life
	Pay do.Call[int64, int64] `do:"clsend"`             // answers the new sum
}

type tillAI struct {
	Till
	life
}

// OnPay takes a payment in, and sometimes waits before that, or refuses it after that.
func (x *tillAI) OnPay(ctx context.Context, amount int64) (int64, error) {
	if amount%3 == 0 {
		if err := x.p.process.ai.Sleep(ctx, time.Duration(amount)*time.Millisecond); err != nil {
			return 0, err
		}
	}
	x.Sum += amount
	if amount%7 == 0 {
		return 0, errNo
	}
	return x.Sum, nil
}

const (
	keeperCount = 2
	tillLife    = 1 << 32 // between the first sums of two lives
	mostPaid    = 50
)

// keepers has the processes of the role, by place, and what is known of the tills.
type keepers struct {
	w     *world
	list  [keeperCount]*process
	lives int64
	tills [partitions + 1]till
}

// till is what is known of a till.
type till struct {
	id      do.ID
	made    bool
	dead    int                // deaths when it was made
	sums    map[int64]int64    // what was paid, by the sum that it made
	replied map[question]int64 // by call
	doubt   int64              // the payments of which nobody knows whether they were done
}

func (k *keepers) build() {
	k.tills = [partitions + 1]till{}
	for part := do.Partition(1); part <= partitions; part++ {
		k.tills[part] = till{id: k.w.newID(part, "till"), sums: map[int64]int64{}, replied: map[question]int64{}}
	}
	for i := range k.list {
		k.w.after(k.w.within(100*ms)+80*ms, func() { k.start(i) })
	}
	k.w.every(600*ms, k.replace)
}

// deaths is how often objects were lost with a State.
func (w *world) deaths() int { return w.count.StatesDied + w.count.DaemonsDied }

func (k *keepers) start(i int) {
	w := k.w
	switch {
	case !w.playing || k.list[i] != nil:
		return
	case w.down:
		w.after(w.within(300*ms), func() { k.start(i) })
		return
	}
	a := &process{actor: actor{w: w, place: i, sight: newSight()}, instance: do.NewID(0, w.now/ms, w.rand.Uint64()), keeps: true}
	a.process, a.openings.a, a.passed = a, a, map[string]int{}
	a.name = w.name(a.instance, fmt.Sprint("keeper", i+1, "."))
	a.ai = aicore.New(a.config(), aicore.AIConfig{
		Instance: a.instance, Restore: a.makeTills, Role: "keeper", Grace: -1,
	})
	a.join()
	k.list[i] = a
	a.run(func() { a.ai.Start(w.now) })
}

// tick drives the processes. One that has got the role begins.
func (k *keepers) tick() {
	for i, a := range k.list {
		if a == nil {
			continue
		}
		a.run(func() { a.ai.Tick(k.w.now + a.part.skew) })
		switch {
		case errors.Is(a.ai.Err(), aicore.ErrRole):
			k.w.count.RolesLost++
			k.end(i, false)
		case a.ai.Err() != nil:
			k.w.problem("%s: %v", a.name, a.ai.Err())
		case a.ai.Ready() && !a.began:
			a.began = true
			k.w.count.RolesTaken++
			a.run(a.ai.Begin)
			a.run(func() { k.checkTaken(a); a.try("make tills", a.makeTills) })
		}
	}
}

// checkTaken checks that a process has all the tills of the one before it.
func (k *keepers) checkTaken(a *process) {
	for i := range k.tills {
		if x := &k.tills[i]; x.made && x.dead == k.w.deaths() && a.ai.Find(x.id) == nil {
			k.w.problem("%s has taken the role, but not %s", a.name, k.w.nameOf(x.id))
		}
	}
}

// makeTills makes those that are missing.
func (a *process) makeTills(ctx context.Context) error {
	k := &a.w.keepers
	for i := 1; i < len(k.tills); i++ {
		x := &k.tills[i]
		if a.ai.Find(x.id) != nil {
			continue
		}
		v := made[tillAI](a)
		k.lives++
		v.Sum = k.lives * tillLife
		x.made, x.dead = false, k.w.deaths()
		if err := a.ai.Create(v, aicore.Place{ID: x.id}); err != nil {
			return err
		}
		if err := a.ai.Created(ctx, &v.Object); err != nil {
			return err
		}
		x.made = true
	}
	return nil
}

// replace ends one of the processes, in order or not, and starts another one.
func (k *keepers) replace() {
	w, i := k.w, k.w.rand.IntN(keeperCount)
	a := k.list[i]
	if a == nil || !w.playing || w.down || a.part.gone {
		return
	}
	switch n := w.rand.IntN(4); {
	case n < 2:
		a.run(func() { a.ai.LeaveRole(w.now + a.part.skew) })
		k.endWhenLeft(a, w.now+300*ms)
	case n < 3 && !w.opts.Calm:
		k.end(i, true)
	case !w.opts.Calm:
		w.castOut(a, w.chance(55))
	}
}

func (k *keepers) endWhenLeft(a *process, until int64) {
	k.w.after(5*ms, func() {
		switch {
		case !a.alive():
		case a.ai.Left() || k.w.now > until:
			k.end(a.place, false)
		default:
			k.endWhenLeft(a, until)
		}
	})
}

func (k *keepers) end(i int, killed bool) {
	w, a := k.w, k.list[i]
	k.list[i] = nil
	switch {
	case a.part.gone:
		w.net.runWill(a.part)
	case killed:
		w.net.kill(a.part)
	default:
		w.net.leave(a.part)
	}
	w.running = &a.actor
	a.ai.Close()
	w.running = nil
	a.checkTasks()
	w.after(w.within(300*ms), func() { k.start(i) })
}

// payInto pays into a till that it may not see.
func (a *process) payInto() {
	w := a.w
	x := &w.keepers.tills[1+w.rand.IntN(partitions)]
	amount := 1 + w.rand.Int64N(mostPaid)
	pay := w.game.Schema().Class("Till").FieldByName("Pay").Number
	a.task(func(ctx context.Context) error {
		call := &wire.Call{
			Caller: a.ai.Channel(), DO: x.id, Field: pay, Args: fields.AppendInt(nil, amount), Deadline: w.now + a.part.skew + 3*second,
		}
		if _, err := a.request(ctx, "pay", do.ObjectChannel(x.id), call); err != nil {
			return err
		}
		sum := x.replied[question{a.ai.Channel(), call.Context}]
		if before, twice := x.sums[sum]; twice {
			w.problem("%s: %d and %d were paid, and each made it %d", w.nameOf(x.id), before, amount, sum)
		}
		x.sums[sum] = amount
		w.count.TillsPaid++
		return nil
	}, func(err error) {
		if err != nil && mayBeDone(err) {
			x.doubt += amount
		}
		a.attempt("pay into a till", err)
	})
}

// replies notes the answer to a payment.
func (k *keepers) replies(to *process, b *wire.CallReply) {
	for i := range k.tills {
		if x := &k.tills[i]; x.id == b.DO && b.Code == wire.CodeOK {
			x.replied[question{to.ai.Channel(), b.Context}], _, _ = fields.ReadInt(b.Result)
		}
	}
}

// mayBeDone reports whether a call that failed may have been handled.
func mayBeDone(err error) bool {
	return !slices.ContainsFunc([]wire.Code{
		wire.CodeHandler, wire.CodeNoAI, wire.CodeNoObject, wire.CodeTimeout, wire.CodeConflict, wire.CodeNotReady, wire.CodeOverload,
	}, func(c wire.Code) bool { return errors.Is(err, c) })
}

// judgeTills compares the tills with what was paid.
func (t truth) judgeTills() {
	for part := do.Partition(1); part <= partitions; part++ {
		x := &t.w.keepers.tills[part]
		o, ok := t.objects[x.id]
		if !ok {
			if x.made && x.dead == t.w.deaths() {
				t.w.problem("%s is gone", t.w.nameOf(x.id))
			}
			continue
		}
		sum, _, _ := fields.ReadInt(valueOf(o.Fields, o.Class.FieldByName("Sum")))
		paid := int64(0)
		for at, amount := range x.sums {
			if at/tillLife == sum/tillLife {
				paid += amount
			}
		}
		if has := sum % tillLife; has < paid || has > paid+x.doubt {
			t.w.problem("%s has %d, %d were paid and perhaps %d more", t.w.nameOf(x.id), has, paid, x.doubt)
		}
	}
}
