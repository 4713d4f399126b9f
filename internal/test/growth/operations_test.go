package growth

import (
	"context"
	"errors"
	"strconv"
	"time"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/ai/boards"
	"github.com/otpd/otpd/ai/jobs"
	"github.com/otpd/otpd/do"
)

// operation is something that a game does to one item.
type operation struct {
	name  string
	needs func(w *world) // makes the objects or rows, and fills w.ids
	is    traits
	do    func(ctx context.Context, w *world, i int) error
}

type traits uint16

const (
	repeatable traits = 1 << iota // all items may be the same one
	waits                         // it takes a round trip or more, so it gets fewer items
	goesOn                        // it is done when it has called world.finish
	byOther                       // the second AI does it
	ticks                         // a tick may do it, and its items are monsters
	whole                         // one call does all items
	queries                       // it needs a daemon, since the database in memory has no indexes

	// These are known to grow.
	comparesAll    // each round of a loop, or the handler that it starts, compares all objects of the loop
	comparesCopies // each round of a loop compares the rows of the last 2,048 rounds at most
	sendsPlans     // a State tells the new parent of each object in another shard all earlier moves of the handler
	limited        // the parent has a limit, and goes through all objects that are on their way there
	oneParty       // all join the same party, and each secret event is ordered against each of them
	checksOps      // each round of a loop checks the ops of all earlier rounds again
	growsInSession // the agent sends its director all objects of the session each time
	growsOnOne     // each handler goes through those that are under way for the same object
)

// newIDs is for the operations that need no objects.
func newIDs(w *world) {
	for i := range w.ids {
		w.ids[i] = do.NewID(1, time.Now().UnixMilli(), uint64(i+1))
	}
}

func monstersAt(place func(w *world, i int, m *MonsterAI) ai.Place) func(*world) {
	return func(w *world) {
		w.inPages(w.game, func(_ context.Context, i int) error {
			m := &MonsterAI{w: w}
			err := w.game.CreateAs(m, place(w, i, m))
			w.ids[i] = m.ID()
			return err
		})
	}
}

var (
	monsters = monstersAt(func(*world, int, *MonsterAI) ai.Place { return ai.Place{At: field} })

	monstersInZones = monstersAt(func(_ *world, i int, _ *MonsterAI) ai.Place {
		return ai.Place{At: do.Location{Parent: field.Parent, Zone: do.Zone(i + 1)}}
	})
	monstersInAllShards = monstersAt(func(_ *world, i int, _ *MonsterAI) ai.Place {
		return ai.Place{At: field, Partition: do.Partition(1 + i%8)}
	})
	monstersOnGrid = monstersAt(func(_ *world, i int, m *MonsterAI) ai.Place {
		m.Pos = pointOf(i)
		return ai.Place{At: do.Location{Parent: plainID}}
	})
	hiddenMonsters = monstersAt(func(_ *world, _ int, m *MonsterAI) ai.Place {
		m.Hidden = true
		return ai.Place{At: field}
	})
	heirs = monstersAt(func(_ *world, i int, _ *MonsterAI) ai.Place {
		return ai.Place{At: field, Partition: do.Partition(1 + i%8), NoAI: true}
	})
	avatars = monstersAt(func(_ *world, i int, _ *MonsterAI) ai.Place {
		return ai.Place{At: field, Owner: do.Session(do.NewID(0, 1, uint64(i+1)))}
	})
	pets = monstersAt(func(w *world, _ int, _ *MonsterAI) ai.Place {
		return ai.Place{At: field, Owner: w.session.Channel()}
	})
)

// pointOf gives each item a cell of its own.
func pointOf(i int) Point { return Point{X: float64(i%300)*10 + 5, Y: float64(i/300)*10 + 5} }

func purses(w *world) {
	w.inPages(w.game, func(_ context.Context, i int) error {
		p := &PurseAI{w: w}
		err := w.game.Create(p, field)
		w.ids[i] = p.ID()
		return err
	})
}

func withHall(w *world) {
	monstersInAllShards(w)
	w.do(w.game, func(ctx context.Context) error {
		return w.game.CreateWait(ctx, &Hall{Seats: map[string]uint32{"Monster": 1 << 20}}, ai.Place{ID: hallID})
	})
}

func pursesInAllShards(w *world) {
	w.inPages(w.game, func(_ context.Context, i int) error {
		p := &PurseAI{w: w}
		err := w.game.CreateAs(p, ai.Place{At: field, Partition: do.Partition(1 + i%8)})
		w.ids[i] = p.ID()
		return err
	})
}

// fullPurses gives each purse a stored child.
func fullPurses(w *world) {
	purses(w)
	w.inPages(w.game, func(_ context.Context, i int) error {
		return w.game.Create(&PurseAI{w: w}, do.Location{Parent: w.ids[i], Zone: 1})
	})
}

func newDeed(i int) *Deed { return &Deed{Number: int64(i), Name: strconv.Itoa(i)} }

func deeds(w *world) {
	w.inPages(w.game, func(_ context.Context, i int) (err error) {
		w.ids[i], err = ai.Insert(w.game, newDeed(i))
		return err
	})
}

func activeDeeds(w *world) {
	deeds(w)
	w.do(w.game, func(ctx context.Context) error { return activateAll(ctx, w) })
}

func activateAll(ctx context.Context, w *world) error {
	return ai.ActivateAll(ctx, w.game, func(ai.Row[DeedAI]) (ai.Place, bool) { return ai.Place{At: field}, true })
}

// await returns a function that waits for a new interest.
func await(ctx context.Context) func(ai.Interest, error) error {
	return func(view ai.Interest, err error) error {
		if err != nil {
			return err
		}
		return view.Wait(ctx)
	}
}

// watched lets the second AI and the player see what needs makes.
func watched(needs func(*world)) func(*world) {
	return func(w *world) {
		needs(w)
		w.do(w.other, func(ctx context.Context) error {
			return await(ctx)(w.other.AddInterest(field.Parent, field.Zone))
		})
		w.do(w.game, func(ctx context.Context) error { return w.session.Interest(ctx, 1, field.Parent, field.Zone) })
	}
}

func withTimers(w *world) {
	monsters(w)
	w.inPages(w.game, func(_ context.Context, i int) error {
		m := w.monster(i)
		m.timer = w.game.After(time.Hour, w.finishing).For(&m.Object)
		return nil
	})
}

func create(_ context.Context, w *world, _ int) error { return w.game.Create(&MonsterAI{w: w}, field) }
func remove(_ context.Context, w *world, i int) error { return w.monster(i).Delete() }
func move(_ context.Context, w *world, i int) error   { return w.monster(i).Move(cave) }
func roar(_ context.Context, w *world, i int) error   { return w.monster(i).Roar.Send(1) }

func set(_ context.Context, w *world, i int) error {
	w.monster(i).Health++
	return nil
}

func kill(_ context.Context, w *world, i int) error {
	m := w.monster(i)
	m.Health--
	return errors.Join(m.Roar.Send(1), m.Delete())
}

func toggleHidden(_ context.Context, w *world, i int) error {
	m := w.monster(i)
	m.Hidden = !m.Hidden
	return m.Roar.Send(1)
}

func earn(_ context.Context, w *world, i int) error {
	w.purse(i).Gold++
	return nil
}

// phases runs each function for all items, before the next one begins.
func phases(all ...func(ctx context.Context, w *world, i int) error) func(context.Context, *world, int) error {
	return func(ctx context.Context, w *world, _ int) error {
		for _, fn := range all {
			each := func(ctx context.Context, i int) error { return fn(ctx, w, i) }
			if err := loop(ctx, len(w.ids), each); err != nil {
				return err
			}
		}
		return nil
	}
}

func deleteDeed(_ context.Context, w *world, i int) error {
	return ai.Find[DeedAI](w.game, w.ids[i]).Delete()
}

func removeDeed(_ context.Context, w *world, i int) error {
	return ai.Remove(w.game, ai.Row[Deed]{ID: w.ids[i]})
}

func poke(_ context.Context, w *world, i int) error {
	return ai.Find[MonsterAI](w.other, w.ids[i]).Poke.Send(1)
}

func transact(ctx context.Context, w *world, i int) error {
	p := w.purse(i)
	return w.game.Transact(ctx, func() error { p.Gold++; return nil }, &p.Object)
}

func earnAtomically(ctx context.Context, w *world, i int) error {
	return ai.Atomic(ctx, func(ctx context.Context) error { return earn(ctx, w, i) })
}

func errOf[T any](_ T, err error) error { return err }

var errUndone = errors.New("undone on purpose")

var operations = []operation{
	{"Create", newIDs, 0, create},
	{"Create watched", watched(newIDs), 0, create},
	{"Create stored", newIDs, 0, func(_ context.Context, w *world, _ int) error {
		return w.game.Create(&PurseAI{w: w}, field)
	}},
	{"Create owned", newIDs, 0, func(_ context.Context, w *world, _ int) error {
		return w.game.CreateAs(&MonsterAI{w: w}, ai.Place{At: field, Owner: w.session.Channel()})
	}},
	{"Create for another AI", newIDs, 0, func(_ context.Context, w *world, _ int) error {
		return w.game.CreateAs(&MonsterAI{w: w}, ai.Place{At: field, AI: w.other.Channel()})
	}},
	{"Create below", monsters, repeatable | ticks, func(_ context.Context, w *world, i int) error {
		return w.game.Create(&MonsterAI{w: w}, do.Location{Parent: w.ids[i], Zone: 1})
	}},
	{"Create below elsewhere", monsters, repeatable | sendsPlans, func(_ context.Context, w *world, i int) error {
		at := do.Location{Parent: w.ids[i], Zone: 1}
		return w.game.CreateAs(&MonsterAI{w: w}, ai.Place{At: at, Partition: at.Parent.Partition()%8 + 1})
	}},
	{"Create below a foreign parent", monsters, repeatable | byOther, func(_ context.Context, w *world, i int) error {
		return w.other.Create(&MonsterAI{w: w}, do.Location{Parent: w.ids[i], Zone: 1})
	}},
	{"Create on a grid", newIDs, 0, func(_ context.Context, w *world, i int) error {
		return w.game.Create(&MonsterAI{w: w, Pos: pointOf(i)}, do.Location{Parent: plainID})
	}},
	{"Create and change", newIDs, 0, func(_ context.Context, w *world, _ int) error {
		m := &MonsterAI{w: w}
		err := w.game.Create(m, field)
		m.Health++
		return errors.Join(err, m.Roar.Send(1), m.Move(cave))
	}},
	{"Create and Delete", newIDs, 0, func(_ context.Context, w *world, _ int) error {
		p := &PurseAI{w: w}
		return errors.Join(w.game.Create(p, field), p.Delete())
	}},
	{"CreateWait", newIDs, waits | comparesAll, func(ctx context.Context, w *world, _ int) error {
		return w.game.CreateWait(ctx, &MonsterAI{w: w}, ai.Place{At: field})
	}},

	{"set", monsters, repeatable | ticks, set},
	{"set watched", watched(monsters), repeatable | ticks, set},
	{"set in all shards", monstersInAllShards, ticks, set},
	{"set owned", pets, ticks, set},
	{"set stored", purses, repeatable, earn},
	{"set by another AI", watched(monsters), repeatable | byOther, func(_ context.Context, w *world, i int) error {
		ai.Find[MonsterAI](w.other, w.ids[i]).Health++
		return nil
	}},
	{"set two", monsters, 0, func(ctx context.Context, w *world, i int) error {
		return errors.Join(set(ctx, w, 0), set(ctx, w, i))
	}},
	{"set two in all shards", monstersInAllShards, waits, func(ctx context.Context, w *world, i int) error {
		return errors.Join(set(ctx, w, 0), set(ctx, w, i))
	}},
	{"set after a read", monsters, 0, func(ctx context.Context, w *world, i int) error {
		w.monster(i).Health += w.monster(0).Health + 1
		return nil
	}},
	{"set and Save", monsters, repeatable | ticks, func(_ context.Context, w *world, i int) error {
		m := w.monster(i)
		m.Health++
		return m.Save()
	}},
	{"set and Unset", monsters, repeatable, func(_ context.Context, w *world, i int) error {
		m := w.monster(i)
		m.Mood = 1
		return errors.Join(m.Save(), m.Unset(&m.Mood))
	}},
	{"set and Commit", purses, repeatable | waits | comparesAll, func(ctx context.Context, w *world, i int) error {
		return errors.Join(earn(ctx, w, i), w.purse(i).Commit(ctx))
	}},
	{"step", monstersOnGrid, repeatable | ticks, func(_ context.Context, w *world, i int) error {
		w.monster(i).Pos.Y -= 0.1
		return nil
	}},
	{"step to another cell", monstersOnGrid, ticks, func(_ context.Context, w *world, i int) error {
		w.monster(i).Pos.X += 10
		return nil
	}},
	{"Teleport", monstersOnGrid, 0, func(_ context.Context, w *world, i int) error {
		m := w.monster(i)
		m.Pos.X -= 1000
		return m.Save()
	}},

	{"Move to a zone", monsters, repeatable | ticks, func(_ context.Context, w *world, i int) error {
		m := w.monster(i)
		return m.Move(do.Location{Parent: field.Parent, Zone: m.Location().Zone + 1})
	}},
	{"Move to a parent", monsters, ticks, move},
	{"Move watched", watched(monsters), ticks, move},
	{"Move owned", pets, ticks, move},
	{"Move in all shards", monstersInAllShards, 0, move},
	{"Move stored", purses, 0, func(ctx context.Context, w *world, i int) error {
		return errors.Join(earn(ctx, w, i), w.purse(i).Move(cave))
	}},
	{"Move back and forth", monsters, repeatable, func(_ context.Context, w *world, i int) error {
		m := w.monster(i)
		return errors.Join(m.Move(cave), m.Roar.Send(1), m.Move(field))
	}},

	{"Delete", monsters, ticks, remove},
	{"Delete with timers", withTimers, 0, remove},
	{"Delete on a grid", monstersOnGrid, ticks, remove},
	{"Delete after a change", monsters, ticks, kill},
	{"Delete watched", watched(monsters), ticks, kill},
	{"Delete owned", pets, ticks, kill},
	{"Delete hidden", hiddenMonsters, ticks, kill},
	{"Delete in all shards", monstersInAllShards, 0, kill},
	{"Delete stored", purses, 0, func(ctx context.Context, w *world, i int) error {
		return errors.Join(earn(ctx, w, i), w.purse(i).Delete())
	}},
	{"Delete stored with children", fullPurses, waits | queries, func(_ context.Context, w *world, i int) error {
		return w.purse(i).Delete()
	}},
	{"Move to a limited parent", withHall, waits | limited, func(_ context.Context, w *world, i int) error {
		return w.monster(i).Move(do.Location{Parent: hallID, Zone: 1})
	}},
	{"Move stored across", pursesInAllShards, waits | sendsPlans, func(_ context.Context, w *world, i int) error {
		if i == 0 {
			return nil
		}
		return w.purse(i).Move(do.Location{Parent: w.ids[0], Zone: 1})
	}},
	{"DeleteChildren", monsters, waits, func(ctx context.Context, w *world, i int) error {
		return w.game.DeleteChildren(ctx, w.ids[i])
	}},
	{"DeleteZones", monstersInZones, waits, func(ctx context.Context, w *world, i int) error {
		return w.game.DeleteZones(ctx, field.Parent, do.Zone(i+1))
	}},

	{"event", monsters, repeatable | ticks, roar},
	{"event watched", watched(monsters), repeatable | ticks, roar},
	{"event of the hidden", watched(hiddenMonsters), repeatable | ticks, roar},
	{"event for watchers", watched(monsters), repeatable, func(_ context.Context, w *world, i int) error {
		return w.monster(i).Whisper.Send(1)
	}},
	{"event after a set", monsters, repeatable | ticks, func(ctx context.Context, w *world, i int) error {
		return errors.Join(set(ctx, w, i), roar(ctx, w, i))
	}},
	{"event after a stored set", purses, 0, func(ctx context.Context, w *world, i int) error {
		m := &MonsterAI{w: w}
		return errors.Join(earn(ctx, w, i), w.game.Create(m, field), m.Roar.Send(1))
	}},
	{"event to an AI", watched(monsters), repeatable | byOther | goesOn, poke},
	{"hide", watched(monsters), repeatable | ticks | growsOnOne, toggleHidden},
	{"show", watched(hiddenMonsters), ticks, toggleHidden},
	{"reveal", avatars, repeatable | ticks | growsOnOne, func(_ context.Context, w *world, i int) error {
		secret := &MonsterAI{w: w, Hidden: true}
		err := w.game.Create(secret, field)
		w.monster(i).Reveals = secret.ID()
		return errors.Join(err, secret.Roar.Send(1))
	}},
	{"join a party", watched(avatars), repeatable | ticks | oneParty, func(_ context.Context, w *world, i int) error {
		w.monster(i).Party++
		return w.monster(i).Whisper.Send(1)
	}},

	{"call", monsters, repeatable | waits | comparesAll, func(ctx context.Context, w *world, i int) error {
		return errOf(w.monster(i).Hit.Call(ctx, 1))
	}},
	{"call of another AI", purses, repeatable | waits | byOther, func(ctx context.Context, w *world, i int) error {
		p, err := ai.Remote[Purse](ctx, w.other, w.ids[i])
		if err != nil {
			return err
		}
		return errOf(p.Spend.Call(ctx, 1))
	}},

	{"After", newIDs, goesOn, func(_ context.Context, w *world, _ int) error {
		w.game.After(time.Millisecond, w.finishing)
		return nil
	}},
	{"After with a change", monsters, repeatable | goesOn, func(_ context.Context, w *world, i int) error {
		m := w.monster(i)
		m.timer = w.game.After(time.Millisecond, func(ctx context.Context) error {
			m.Health++
			return w.finishing(ctx)
		}).For(&m.Object)
		return nil
	}},
	{"After without For", monsters, goesOn | comparesAll, func(_ context.Context, w *world, i int) error {
		m := w.monster(i)
		w.game.After(time.Millisecond, func(ctx context.Context) error {
			m.Health++
			return w.finishing(ctx)
		})
		return nil
	}},
	{"Every", monsters, repeatable | ticks, func(_ context.Context, w *world, i int) error {
		w.game.Every(time.Hour, w.finishing).For(&w.monster(i).Object)
		return nil
	}},
	{"Tick", monsters, goesOn, func(_ context.Context, w *world, i int) error {
		m := w.monster(i)
		m.timer = w.game.Tick(10*time.Millisecond, func(ctx context.Context, _ time.Duration) error {
			w.game.Stop(m.timer)
			return errors.Join(set(ctx, w, i), w.finishing(ctx))
		})
		return nil
	}},
	{"Stop", withTimers, repeatable, func(_ context.Context, w *world, i int) error {
		m := w.monster(i)
		w.game.Stop(m.timer)
		m.timer = w.game.After(time.Hour, w.finishing).For(&m.Object)
		return nil
	}},
	{"Do", newIDs, goesOn, func(_ context.Context, w *world, _ int) error { return w.game.Do(w.finishing) }},
	{"Do with a change", monsters, repeatable | goesOn | comparesAll, func(_ context.Context, w *world, i int) error {
		m := w.monster(i)
		return w.game.Do(func(ctx context.Context) error {
			m.Health++
			return w.finishing(ctx)
		})
	}},
	{"Do with Find", monsters, repeatable | goesOn, func(_ context.Context, w *world, i int) error {
		w.monster(i).Mood++
		return w.game.Do(func(ctx context.Context) error { return errors.Join(set(ctx, w, i), w.finishing(ctx)) })
	}},
	{"Sleep", newIDs, waits, func(ctx context.Context, w *world, _ int) error {
		return w.game.Sleep(ctx, time.Microsecond)
	}},
	{"Offload", newIDs, waits, func(ctx context.Context, w *world, _ int) error {
		return w.game.Offload(ctx, "nothing", func() error { return nil })
	}},
	{"Compute", newIDs, waits, func(ctx context.Context, w *world, _ int) error {
		return w.game.Compute(ctx, "nothing", func() error { return nil })
	}},

	{"Atomic", purses, repeatable | waits | comparesAll | checksOps, earnAtomically},
	{"Atomic undone", monsters, repeatable | waits | comparesAll, func(ctx context.Context, w *world, i int) error {
		err := ai.Atomic(ctx, func(ctx context.Context) error { return errors.Join(kill(ctx, w, i), errUndone) })
		if errors.Is(err, errUndone) {
			return nil
		}
		return err
	}},
	{"Transact", purses, repeatable | waits | comparesAll | growsOnOne, transact},
	{"Transact of rows", deeds, waits | comparesCopies, func(ctx context.Context, w *world, i int) error {
		row, err := ai.Load[Deed](ctx, w.game, w.ids[i])
		if err != nil {
			return err
		}
		return w.game.Transact(ctx, func() error { row.Object.Worth++; return nil }, &row.Object.Object)
	}},

	{"Insert", newIDs, 0, func(_ context.Context, w *world, i int) error {
		return errOf(ai.Insert(w.game, newDeed(i)))
	}},
	{"Insert and Create", newIDs, 0, func(_ context.Context, w *world, i int) error {
		d := &DeedAI{w: w, Name: strconv.Itoa(i)}
		return errors.Join(errOf(ai.Insert(w.game, d)), w.game.Create(d, field))
	}},
	{"Remove", deeds, 0, func(_ context.Context, w *world, i int) error {
		return ai.Remove(w.game, ai.Row[Deed]{ID: w.ids[i]})
	}},
	{"Remove and Delete", activeDeeds, 0, func(_ context.Context, w *world, i int) error {
		return errors.Join(ai.Find[DeedAI](w.game, w.ids[i]).Delete(), ai.Remove(w.game, ai.Row[Deed]{ID: w.ids[i]}))
	}},
	{"CreateStored", newIDs, waits, func(ctx context.Context, w *world, i int) error {
		return errOf(w.game.CreateStored(ctx, newDeed(i), ai.Place{}))
	}},
	{"Load", deeds, repeatable | waits, func(ctx context.Context, w *world, i int) error {
		return errOf(ai.Load[Deed](ctx, w.game, w.ids[i]))
	}},
	{"Load of the active", purses, repeatable | waits, func(ctx context.Context, w *world, i int) error {
		return errOf(ai.Load[Purse](ctx, w.game, w.ids[i]))
	}},
	{"Store", deeds, waits, func(ctx context.Context, w *world, i int) error {
		row, err := ai.Load[Deed](ctx, w.game, w.ids[i])
		if err != nil {
			return err
		}
		row.Object.Worth++
		return errOf(ai.Store(ctx, w.game, row.ID, row.Object, row.Version))
	}},
	{"Query", deeds, waits | queries, func(ctx context.Context, w *world, i int) error {
		return errOf(ai.Query[Deed](ctx, w.game, "Number", int64(i), 1))
	}},
	{"DeleteDisk", deeds, waits, func(ctx context.Context, w *world, i int) error {
		return w.game.DeleteDisk(ctx, w.ids[i])
	}},
	{"Activate", deeds, waits | comparesAll, func(ctx context.Context, w *world, i int) error {
		return errOf(ai.Activate[DeedAI](ctx, w.game, w.ids[i], ai.Place{At: field}))
	}},
	{"Unload", activeDeeds, waits, func(ctx context.Context, w *world, i int) error {
		return w.game.Unload(ctx, w.ids[i])
	}},
	{"rename", activeDeeds, waits | comparesAll, func(ctx context.Context, w *world, i int) error {
		d := ai.Find[DeedAI](w.game, w.ids[i])
		d.Name += "th"
		return d.Commit(ctx)
	}},

	{"message", purses, repeatable | waits | goesOn | queries, func(_ context.Context, w *world, i int) error {
		return w.purse(i).Pay.Send(1)
	}},
	{"message from afar", purses, waits | goesOn | byOther | queries, func(_ context.Context, w *world, i int) error {
		return ai.To[Purse](w.other, w.ids[i]).Pay.Send(1)
	}},
	{"message to a row", deeds, repeatable | waits | goesOn | queries, func(_ context.Context, w *world, i int) error {
		return ai.To[Deed](w.game, w.ids[i]).Raise.Send(1)
	}},
	{"message for later", purses, repeatable, func(_ context.Context, w *world, i int) error {
		return errOf(w.purse(i).Pay.SendAt(w.game.Now().Add(time.Hour), 1))
	}},
	{"message cancelled", purses, repeatable, func(_ context.Context, w *world, i int) error {
		id, err := w.purse(i).Pay.SendAt(w.game.Now().Add(time.Hour), 1)
		return errors.Join(err, ai.Cancel(w.game, id))
	}},
	{"score", newIDs, repeatable | waits, func(_ context.Context, w *world, i int) error {
		return boards.Named(w.game, "kills").Add(w.ids[i], boards.Score{Points: 1})
	}},
	{"job", newIDs, 0, func(_ context.Context, w *world, i int) error {
		return errOf(jobs.Insert(w.game, "mail", strconv.Itoa(i), int64(i), w.game.Now().Add(time.Hour)))
	}},

	{"SetOwner", monsters, waits, func(ctx context.Context, w *world, i int) error {
		return w.game.SetOwner(ctx, w.ids[i], w.session.Channel())
	}},
	{"SetOwner back", pets, waits, func(ctx context.Context, w *world, i int) error {
		return w.game.SetOwner(ctx, w.ids[i], w.game.Channel())
	}},
	{"SetAI", monsters, waits, func(ctx context.Context, w *world, i int) error {
		return w.game.SetAI(ctx, w.ids[i], w.other.Channel())
	}},
	{"TakeOver", monsters, waits | byOther | comparesAll, func(ctx context.Context, w *world, i int) error {
		return w.other.TakeOver(ctx, w.ids[i])
	}},
	{"LocationOf", monsters, repeatable | waits, func(ctx context.Context, w *world, i int) error {
		return errOf(w.game.LocationOf(ctx, w.ids[i]))
	}},
	{"CountZones", monstersInZones, waits, func(ctx context.Context, w *world, i int) error {
		return errOf(w.game.CountZones(ctx, field.Parent, do.Zone(i+1)))
	}},

	{"AddInterest in a zone", monstersInZones, repeatable | byOther, func(_ context.Context, w *world, i int) error {
		return errOf(w.other.AddInterest(field.Parent, do.Zone(i+1)))
	}},
	{"AddInterest in a parent", monsters, byOther, func(_ context.Context, w *world, i int) error {
		return errOf(w.other.AddInterest(w.ids[i], 1))
	}},
	{"AddInterest and Remove", monstersInZones, waits | byOther, func(ctx context.Context, w *world, i int) error {
		view, err := w.other.AddInterest(field.Parent, do.Zone(i+1))
		if err != nil {
			return err
		}
		return errors.Join(view.Wait(ctx), view.Remove())
	}},
	{"TakeZones", monstersInZones, waits | byOther, func(ctx context.Context, w *world, i int) error {
		return await(ctx)(w.other.TakeZones(field.Parent, do.Zone(i+1)))
	}},
	{"Session.AddObject", pets, waits | growsInSession, func(ctx context.Context, w *world, i int) error {
		return w.session.AddObject(ctx, w.ids[i])
	}},
	{"Session.Set", newIDs, waits, func(ctx context.Context, w *world, i int) error {
		return w.session.Set(ctx, "level", strconv.Itoa(i))
	}},
	{"Eject", monsters, repeatable, func(ctx context.Context, w *world, i int) error {
		return errors.Join(set(ctx, w, i), w.game.Session(do.Session(w.ids[i])).Drop())
	}},

	{"delete all, then Remove all", activeDeeds, whole, phases(deleteDeed, removeDeed)},
	{"delete all, and keep their rows", activeDeeds, whole, phases(deleteDeed)},
	{"set all, then delete all", monsters, whole, phases(set, roar, move, remove)},
	{"send all events, then hide all", watched(monsters), whole, phases(roar, toggleHidden)},
	{"send all events, then show all", watched(hiddenMonsters), whole, phases(roar, toggleHidden)},
	{"Insert all, then create others", newIDs, whole, phases(func(_ context.Context, w *world, i int) error {
		return errOf(ai.Insert(w.game, newDeed(i)))
	}, create)},
	{"Transact of all", purses, whole, func(ctx context.Context, w *world, _ int) error {
		var objects []*do.Object
		for i := range w.ids {
			objects = append(objects, &w.purse(i).Object)
		}
		return w.game.Transact(ctx, func() error { return phases(earn)(ctx, w, 0) }, objects...)
	}},
	{"Commit of all", purses, whole, func(ctx context.Context, w *world, _ int) error {
		return errors.Join(phases(earn)(ctx, w, 0), w.game.Commit(ctx))
	}},
	{"ActivateAll", deeds, whole | queries, func(ctx context.Context, w *world, _ int) error {
		return activateAll(ctx, w)
	}},
	{"List", deeds, whole | queries, func(ctx context.Context, w *world, _ int) error {
		for _, err := range ai.List[Deed](ctx, w.game) {
			if err != nil {
				return err
			}
		}
		return nil
	}},
	{"Children", monsters, whole, func(ctx context.Context, w *world, _ int) error {
		return errOf(w.game.Children(ctx, field.Parent))
	}},
	{"DeleteChildren of all", watched(monsters), whole, func(ctx context.Context, w *world, _ int) error {
		return w.game.DeleteChildren(ctx, field.Parent)
	}},
	{"DeleteChildren stored", purses, whole | queries, func(ctx context.Context, w *world, _ int) error {
		return w.game.DeleteChildren(ctx, field.Parent)
	}},
	{"Delete of a parent", watched(monstersInAllShards), whole, func(_ context.Context, w *world, _ int) error {
		return ai.Find[Land](w.game, field.Parent).Delete()
	}},
	{"TakeOver of a parent", heirs, whole | byOther, func(ctx context.Context, w *world, _ int) error {
		return w.other.TakeOver(ctx, field.Parent)
	}},
	{"AddInterest in all", monstersInAllShards, whole | byOther, func(ctx context.Context, w *world, _ int) error {
		return await(ctx)(w.other.AddInterest(field.Parent, field.Zone))
	}},
	{"TakeZones of all", monstersInAllShards, whole | byOther, func(ctx context.Context, w *world, _ int) error {
		return await(ctx)(w.other.TakeZones(field.Parent, field.Zone))
	}},
	{"Session.Interest in all", monstersInAllShards, whole, func(ctx context.Context, w *world, _ int) error {
		return w.session.Interest(ctx, 1, field.Parent, field.Zone)
	}},

	{"Find", monsters, repeatable, func(_ context.Context, w *world, i int) error {
		return w.game.Change(&w.monster(i).Object)
	}},
	{"FindAll", monsters, 0, func(_ context.Context, w *world, _ int) error {
		ai.FindAll[Land](w.game)
		return nil
	}},
	{"In", monstersInZones, ticks, func(_ context.Context, w *world, i int) error {
		ai.In[MonsterAI](w.game, field.Parent, do.Zone(i+1))[0].Health++
		return nil
	}},
	{"Near", monstersOnGrid, ticks, func(_ context.Context, w *world, i int) error {
		for _, m := range ai.Near[MonsterAI](w.game, &w.monster(i).Object, 12) {
			m.Health++
		}
		return nil
	}},
}
