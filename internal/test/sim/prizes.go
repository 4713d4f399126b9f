package sim

import (
	"context"
	"errors"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/repository/aicore"
	"github.com/otpd/otpd/wire"
)

// Prizes can be won once. Their handlers create, delete, move, pay, wait and fail, over objects in any partitions and several at the
// same time. The total value of an AI's bags and prizes never changes.

// Bag holds gold, and counts the prizes that went into it.
type Bag struct {
	do.Object
	Gold int64  `do:"required,broadcast"`
	Won  uint32 `do:"required,broadcast"`
}

// Prize is worth something to whoever takes it.
type Prize struct {
	do.Object
	Worth int64                  `do:"required,broadcast"`
	Take  do.Call[TakeIt, int64] `do:"clsend"`
}

// TakeIt says into which bag a prize goes, and what else its handler does.
type TakeIt struct {
	Bag, Other do.ID
	Act        uint8
}

// What the handler of a prize does besides paying it.
const (
	takeOnly  = iota
	takeFails // at its end
	takeMakes // another prize of what is in the other bag
	takeMoves // the other bag
	takeWaits // then pays from one bag to the other
	takeMore  // a second prize that lies around
	takeActs
)

const bagGold = 100

type bagAI struct {
	Bag
	life
}

type prizeAI struct {
	Prize
	life
}

type bagCL struct {
	Bag
	life
}

// OnWon hears of each prize: the count never goes back.
func (x *bagCL) OnWon(old uint32) {
	if x.Won < old {
		x.p.w.problem("%s saw %s go back from %d prizes to %d", x.p.name, x.p.w.nameOf(x.ID()), old, x.Won)
	}
}

type prizeCL struct {
	Prize
	life
}

// OnTake is written as a newcomer would: nothing is named, and nothing looks at partitions.
func (x *prizeAI) OnTake(ctx context.Context, take TakeIt) (int64, error) {
	a := x.p.process
	bag, _ := a.ai.Find(take.Bag).(*bagAI)
	other, _ := a.ai.Find(take.Other).(*bagAI)
	if bag == nil || other == nil || bag == other {
		return 0, errNo
	}
	bag.Gold += x.Worth
	bag.Won++
	if err := x.Delete(); err != nil {
		return 0, err
	}
	switch take.Act {
	case takeFails:
		return 0, errNo
	case takeMakes:
		p := made[prizeAI](a)
		p.Worth = other.Gold / 2
		other.Gold -= p.Worth
		if !a.create(p, a.inHall(), "prize") {
			return 0, errNo
		}
	case takeMoves:
		return x.Worth, other.Move(a.inHall().At)
	case takeMore:
		more := a.ai.FindAll(func(y any) bool {
			p, ok := y.(*prizeAI)
			return ok && a.runsIt(p.ID())
		})
		if len(more) > 0 {
			y := more[int(take.Bag[15])%len(more)].(*prizeAI)
			bag.Gold += y.Worth
			return x.Worth, y.Delete()
		}
	case takeWaits:
		if err := a.sleep(ctx, uint32(take.Bag[15])); err != nil {
			return 0, err
		}
		bag.Gold, other.Gold = bag.Gold-1, other.Gold+1
	}
	return x.Worth, nil
}

// runsIt reports whether an object is the AI's, and does not only lie in its view.
func (a *process) runsIt(id do.ID) bool {
	v, ok := a.ai.ViewOf(id)
	return ok && v.AI
}

// hoard is the total value of an AI's bags and prizes.
type hoard struct {
	bags  []do.ID
	total int64
	dead  int            // how many States had died when it was made: it may have lost something with the next
	at    int64          // when it was made: States that hear late of the last death delete what is below its objects
	won   map[do.ID]bool // prizes whose winner was told so
}

// inHall is a place for a new object, in any partition, in the AI's hall. Only that AI deletes objects there.
func (a *process) inHall() aicore.Place {
	return aicore.Place{ID: a.w.newID(0, "treasure"), At: do.Location{Parent: hallOf(a.place), Zone: do.Zone(a.w.rand.IntN(zones))}}
}

// playForPrizes has some of the AI's prizes taken, each by several at once.
func (a *process) playForPrizes() {
	w := a.w
	if a.ai.Find(hallOf(a.place)) == nil {
		return
	}
	if a.hoard == nil {
		a.hoard = &hoard{dead: w.count.StatesDied, at: w.now, won: map[do.ID]bool{}}
		a.try("hoard", func(context.Context) error { return a.hoard.fill(a) })
		return
	}
	if len(a.hoard.bags) < 2 {
		return
	}
	x := oneOf(a, func(p *prizeAI) bool { return a.runsIt(p.ID()) })
	if x == nil {
		return
	}
	id, worth := x.ID(), x.Worth
	for range 1 + w.rand.IntN(3) {
		take := TakeIt{Bag: pick(w, a.hoard.bags), Other: pick(w, a.hoard.bags), Act: uint8(w.rand.IntN(takeActs))}
		a.task(func(ctx context.Context) error {
			got, err := x.Take.Call(ctx, take)
			if err == nil && got != worth {
				w.problem("%s is worth %d, and %d was paid", w.nameOf(id), worth, got)
			}
			return err
		}, func(err error) {
			switch {
			case errors.Is(err, wire.CodeConflict):
				w.count.PrizesInConflict++
			case err == nil && a.hoard.won[id]:
				w.problem("%s was won twice", w.nameOf(id))
			case err == nil:
				a.hoard.won[id] = true
				w.count.PrizesWon++
			}
			a.called(err)
		})
	}
}

// fill makes bags and prizes, all at once.
func (h *hoard) fill(a *process) error {
	h.bags, h.total = nil, 0
	for range partitions {
		b, p := made[bagAI](a), made[prizeAI](a)
		b.Gold, p.Worth = bagGold, a.w.rand.Int64N(50)
		if !a.create(b, a.inHall(), "bag") || !a.create(p, a.inHall(), "prize") {
			return errNo
		}
		h.bags = append(h.bags, b.ID())
		h.total += b.Gold + p.Worth
	}
	return nil
}

// judgeHoard adds up what an AI has. Where a State died, or the AI was given up, something went with it.
func (t truth) judgeHoard(a *process) {
	h := a.hoard
	if h == nil || h.dead != t.w.count.StatesDied || t.w.statesLost != 0 && h.at < t.w.statesLost+second/2 || a.rejoined != 0 {
		return
	}
	sum, won, n := int64(0), 0, 0
	for _, id := range t.ids {
		o := t.objects[id]
		if o.AI != a.ai.Channel() {
			continue
		}
		for _, name := range []string{"Gold", "Worth"} {
			if f := o.Class.FieldByName(name); f != nil && (o.Class.Name() == "Bag" || o.Class.Name() == "Prize") {
				gold, _, _ := fields.ReadInt(valueOf(o.Fields, f))
				sum, n = sum+gold, n+1
			}
		}
		if o.Class.Name() == "Bag" {
			count, _, _ := fields.ReadUint(valueOf(o.Fields, o.Class.FieldByName("Won")))
			won += int(count)
		}
		if o.Class.Name() == "Prize" && h.won[id] {
			t.w.problem("%s was won, and is still there", t.w.nameOf(id))
		}
	}
	if n > 0 && sum != h.total {
		t.w.problem("%s has %d gold in bags and prizes, it had %d", a.name, sum, h.total)
	}
	if n > 0 && won < len(h.won) { // with none left, the will of the predecessor has deleted the hall
		t.w.problem("%s has told of %d prizes won, and its bags have %d", a.name, len(h.won), won)
	}
}
