package sim

import (
	"context"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/repository/aicore"
	"github.com/otpd/otpd/wire"
)

// What AIs restore when it is gone: a hall with a post in each partition, which no other AI moves or deletes; a diary, which is stored;
// the roots and the vaults. Each of them exists once at the end, whatever happened to the cluster.

// Post is restored by its AI. Each of its lives has a number, and its values say to which life they belong.
type Post struct {
	do.Object
	Slot uint32                  `do:"required,broadcast,airecv"`
	Life uint64                  `do:"required,broadcast,airecv"`
	Beat uint64                  `do:"ram,broadcast,airecv"` // Life*beats and a number
	Poke do.Call[uint32, uint64] `do:"clsend"`
}

const (
	beats    = 1000
	hallSlot = 0 // of the post that the others are in
)

// halls are the ids of the halls, by place.
func hallOf(place int) do.ID { return do.WellKnown(30 + uint64(place)) }

type postAI struct {
	Post
	life
}

// OnPoke waits, and beats.
func (x *postAI) OnPoke(ctx context.Context, q uint32) (uint64, error) {
	if err := x.p.process.sleep(ctx, q%600); err != nil {
		return 0, err
	}
	x.beat()
	return x.Beat, nil
}

func (x *postAI) beat() { x.Beat = x.Life*beats + (x.Beat+1)%beats }

// sleep waits a while; it may wake in another time.
func (a *process) sleep(ctx context.Context, ms uint32) error {
	since := a.w.now
	if err := a.ai.Sleep(ctx, time.Duration(ms)*time.Millisecond); err != nil {
		return err
	}
	if a.rejoined > since {
		a.w.count.Woken++
	}
	return nil
}

type postCL struct {
	Post
	life
}

// begin creates everything for the first time. It tries again while objects of a dead AI at its place are still being deleted.
func (a *process) begin() {
	a.task(a.restore, func(err error) {
		if err != nil {
			a.w.note(a.name, "begin: %v", err)
			a.soon(a.w.within(500*ms), a.begin)
		}
	})
}

// restore creates what is missing. It is the callback in aicore.AIConfig.
func (a *process) restore(ctx context.Context) error {
	if a.place == 0 {
		for n := range uint64(2) {
			if err := a.found(ctx, do.WellKnown(10+n)); err != nil {
				return err
			}
		}
	}
	for slot := range a.stands {
		if err := a.post(ctx, slot); err != nil {
			return err
		}
	}
	a.fillVaults()
	if err := a.w.diaries.open(ctx, a); err != nil {
		return err
	}
	a.w.count.Restored++
	return nil
}

// post puts a post where it is missing: by the same id mostly.
func (a *process) post(ctx context.Context, slot int) error {
	w, id := a.w, a.stands[slot]
	if a.ai.Find(id) != nil {
		return nil
	}
	at := aicore.Place{ID: id}
	switch {
	case slot == hallSlot:
		at.ID = hallOf(a.place)
	case id.IsZero() || w.chance(30):
		at.ID = do.NewID(do.Partition(slot), w.now/ms, w.rand.Uint64())
	}
	if slot != hallSlot {
		at.At = do.Location{Parent: hallOf(a.place), Zone: do.Zone(slot % zones)}
	}
	if w.trace.names[at.ID] == "" {
		w.name(at.ID, "post")
		w.posts = append(w.posts, at.ID)
	}
	w.lives++
	a.stands[slot] = at.ID
	p := made[postAI](a)
	p.Slot, p.Life = uint32(slot), w.lives
	if err := a.ai.Create(p, at); err != nil {
		return err
	}
	w.count.PutBack++
	return a.ai.Created(ctx, &p.Object)
}

// fillVaults makes the vaults of a partition in which none is left.
func (a *process) fillVaults() {
	for part := range do.Partition(partitions) {
		left := 0
		for _, id := range a.vaults[part+1] {
			if a.ai.Find(id) != nil {
				left++
			}
		}
		if left > 0 {
			continue
		}
		delete(a.vaults, part+1)
		for range vaultsEach {
			v := made[vaultAI](a)
			v.Gold = vaultGold
			if a.create(v, aicore.Place{At: a.w.somewhere(), Partition: part + 1}, "vault") {
				a.vaults[part+1] = append(a.vaults[part+1], v.ID())
			}
		}
	}
}

// tendPosts does one thing with what the AI puts back.
func (a *process) tendPosts() {
	w := a.w
	switch n := w.rand.IntN(12); {
	case n < 3:
		a.w.diaries.turnPage(a)
	case n < 4:
		a.try("unload", func(ctx context.Context) error {
			return a.ai.Unload(ctx, w.diaries.ids[a.place])
		})
	case n < 5:
		a.w.diaries.borrow(a, w.rand.IntN(aiCount))
	case n < 7:
		x := oneOf[postAI](a, nil)
		if x == nil {
			return
		}
		q := w.rand.Uint32N(1000)
		a.task(func(ctx context.Context) error {
			_, err := x.Poke.Call(ctx, q)
			return err
		}, a.called)
	default:
		x, ok := a.ai.Find(a.stands[w.rand.IntN(len(a.stands))]).(*postAI)
		if !ok {
			return
		}
		if w.chance(50) {
			x.beat()
			a.attempt("beat", x.Save())
			return
		}
		a.beatLater(x.ID(), w.rand.Uint32N(600))
	}
}

// beatLater lets a handler sleep before it sets something of a post, in whatever life that then is.
func (a *process) beatLater(id do.ID, ms uint32) {
	x, ok := a.ai.Find(id).(*postAI)
	if !ok {
		return
	}
	a.try("beat", func(ctx context.Context) error {
		if err := a.sleep(ctx, ms); err != nil {
			return err
		}
		if err := a.ai.Change(&x.Object); err != nil {
			return err
		}
		x.beat()
		return nil
	})
}

// observePost checks that what a post tells is of the life that it leads.
func (w *world) observePost(m wire.Message) {
	switch b := m.Body.(type) {
	case *wire.EnterLocation:
		w.postLives(&b.Entry)
	case *wire.EnterAI:
		w.postLives(&b.Entry)
		for place, id := range w.diaries.ids {
			if a := w.ais[place]; id == b.Entry.DO && (a == nil || a.ai.Channel() != b.Entry.AI) {
				w.diaries.borrowed[place] = w.now // whether that AI hears it or not
			}
		}
	case *wire.Update:
		if place := slices.Index(w.diaries.ids[:], b.DO); place >= 0 {
			w.diaries.turned[place] = w.valueIn("Diary", "Page", b.Fields)
		}
		if w.living[b.DO] == 0 {
			return
		}
		if beat := w.valueIn("Post", "Beat", b.Fields); beat != 0 && beat/beats < w.living[b.DO] {
			w.problem("%s tells beat %d, and leads life %d", w.nameOf(b.DO), beat, w.living[b.DO])
		}
	}
}

// postLives notes the life of a post that enters. No life comes after a later one.
func (w *world) postLives(e *wire.Entry) {
	if class := w.schema.ByNumber(e.Class); class == nil || class.Name() != "Post" {
		return
	}
	life := w.valueIn("Post", "Life", e.Fields)
	if life < w.living[e.DO] {
		w.problem("%s enters with life %d, after life %d", w.nameOf(e.DO), life, w.living[e.DO])
	}
	w.living[e.DO] = life
}

// valueIn reads a number, 0 if it is not there.
func (w *world) valueIn(class, field string, m fields.Map) uint64 {
	n, _, _ := fields.ReadUint(valueOf(m, w.schema.Class(class).FieldByName(field)))
	return n
}

// judgePosts checks that each restored object exists once, with the right AI and owner, and that no earlier life is left.
func (t truth) judgePosts() {
	want := map[do.ID]*process{}
	for place, a := range t.w.ais {
		if a == nil {
			continue
		}
		for _, id := range append([]do.ID{t.w.diaries.ids[place]}, a.stands[:]...) {
			want[id] = a
			o, ok := t.objects[id]
			switch {
			case !ok:
				t.w.problem("%s did not put back %s", a.name, t.w.nameOf(id))
			case o.AI != a.ai.Channel() || o.Owner != a.ai.Channel():
				t.w.problem("%s put back %s, and its AI and owner are %v and %v", a.name, t.w.nameOf(id), o.AI, o.Owner)
			}
		}
		if page, last := t.w.diaries.pages[place], a.w.diaries.lastPage(a); page < last {
			t.w.problem("page %d of %s was a last word of %s, and its row has page %d", last, t.w.nameOf(t.w.diaries.ids[place]), a.name, page)
		}
	}
	for _, id := range t.ids {
		o := t.objects[id]
		if name := o.Class.Name(); (name == "Post" || name == "Diary") && want[id] == nil {
			t.w.problem("%s is there, and nobody has put it back", t.w.nameOf(id))
		}
		if life, beat := t.w.valueIn("Post", "Life", o.Fields), t.w.valueIn("Post", "Beat", o.Fields); o.Class.Name() == "Post" && beat != 0 && beat/beats != life {
			t.w.problem("%s leads life %d, and has beat %d", t.w.nameOf(id), life, beat)
		}
	}
}
