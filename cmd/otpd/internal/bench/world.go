package bench

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net/url"
	"strconv"
	"sync"
	"time"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/sys/sleep"
	"github.com/otpd/otpd/messagedirector"
	"github.com/otpd/otpd/uberdog"
	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/uberdog/auth/accounts"
	"github.com/otpd/otpd/wire"
)

// Yard is the root of the world; its zones are where bodies stand.
type Yard struct {
	do.Object
	Name string `do:"required,broadcast,max=24"`
}

// Body is what each client owns. Both fields carry a stamp; a run sets one of them.
type Body struct {
	do.Object
	Pos  [3]int16 `do:"ram,broadcast,ownsend"`
	Last [3]int16 `do:"ram,broadcast,ownsend,latest"`

	Say do.Event[string]        `do:"broadcast,ownsend,max=200"`
	Ask do.Call[uint32, uint32] `do:"ownsend"`
}

// bodyAI is a body as its AI sees it.
type bodyAI struct{ Body }

// OnAsk answers with as little work as possible.
func (*bodyAI) OnAsk(_ context.Context, n uint32) (uint32, error) { return n + 1, nil }

// Thing fills zones. It has three small fields, which everybody in the zone sees.
type Thing struct {
	do.Object
	A, B, C int16 `do:"required,ram,broadcast"`
}

// Gate lets clients in.
type Gate struct {
	do.Object
	// Enter makes the session's body, and establishes the session.
	Enter do.Call[Entrance, Pass] `do:"clsend"`
}

// Entrance names the zone of the yard in which the body appears.
type Entrance struct {
	Zone uint32
}

// Pass names the body that was created.
type Pass struct {
	Body do.ID
}

// yardID and gateID are the world's well-known ids.
func yardID() do.ID { return do.WellKnown(4800) }
func gateID() do.ID { return do.WellKnown(gateNumber) }

const gateNumber = 4801

// newRegistry has the classes of the world, and the behaviours of its AI.
func newRegistry() *do.Registry {
	r := do.NewRegistry()
	err := errors.Join(
		r.Class(Yard{}), r.Class(Body{}), r.Class(Thing{}), r.UberDOG(gateID(), Gate{}, true), auth.Register(r), accounts.Register(r),
		r.Behave(func() *gateUD { return &gateUD{} }), r.Behave(func() *bodyAI { return &bodyAI{} }),
	)
	if err != nil {
		panic(err) // the classes are those above
	}
	return r
}

var schema = sync.OnceValue(func() *do.Schema { return newRegistry().Schema() })

func field(class, name string) fields.Number { return schema().Class(class).FieldByName(name).Number }

// gateUD serves the gate.
type gateUD struct {
	Gate
	repo *ai.Repository
}

// OnEnter creates a body that the session owns and that is deleted with it. Its partition is random, like that of a stored avatar.
func (g *gateUD) OnEnter(ctx context.Context, e Entrance) (Pass, error) {
	who := uberdog.CallerOf(ctx)
	b := do.New[bodyAI]()
	at := do.Location{Parent: yardID(), Zone: do.Zone(e.Zone)}
	if err := g.repo.CreateAs(b, ai.Place{At: at, Owner: who.Channel}); err != nil {
		return Pass{}, err
	}
	if err := g.repo.Await(ctx, &b.Object); err != nil {
		return Pass{}, err
	}
	session := g.repo.Session(who.Channel)
	if err := session.AddObject(ctx, b.ID()); err != nil {
		return Pass{}, err
	}
	return Pass{Body: b.ID()}, session.SetState(ctx, wire.StateEstablished)
}

// runWorld runs the AI of the world until ctx ends. It calls built when clients may connect.
func runWorld(ctx context.Context, director *messagedirector.Director, log *slog.Logger, built func()) error {
	repo, err := ai.Connect(ctx, ai.Config{Director: director, Registry: newRegistry(), Name: "bench", Log: log})
	if err != nil {
		return err
	}
	if err := uberdog.Serve(repo, gateID(), &gateUD{repo: repo}); err != nil {
		return err
	}
	// All clients come from one address.
	if _, err := accounts.Serve(repo, accounts.Config{AddressBurst: -1, Log: log}); err != nil {
		return err
	}
	err = repo.Do(func(ctx context.Context) error {
		yard := do.New[Yard]()
		yard.Name = "yard"
		if err := repo.CreateWait(ctx, yard, ai.Place{ID: yardID()}); err != nil {
			return err
		}
		built()
		return nil
	})
	if err != nil {
		return err
	}
	return repo.Run(ctx)
}

// Filled is how long it took to create or delete objects.
type Filled struct {
	Seconds float64 `json:"seconds"`
}

// things are the fields of the n-th Thing.
func things(class *do.Class, n int) fields.Map {
	var b fields.MapBuilder
	for i, f := range class.Stored() {
		_ = b.Add(f.Number, fields.AppendInt(nil, int64(1000+(n+i)%1000))) // numbers rise: it cannot fail
	}
	return b.Map()
}

// query reads a number from the parameters of a request.
func query(q url.Values, name string, most int) (int, error) {
	n, err := strconv.Atoi(q.Get(name))
	if err != nil || n < 1 || n > most {
		return 0, fmt.Errorf("%s=%q: want 1 to %d", name, q.Get(name), most)
	}
	return n, nil
}

// fill creates ?objects=N things below the yard, spread over ?zones=N zones from ?zone=N on, in random partitions. It returns when
// their States have taken them.
func (s *Server) fill(ctx context.Context, q url.Values) (any, error) {
	objects, err1 := query(q, "objects", 10_000_000)
	zone, err2 := query(q, "zone", 1<<30)
	zones, err3 := query(q, "zones", 1<<30)
	if err := errors.Join(err1, err2, err3); err != nil {
		return nil, err
	}
	return s.withTool(func(t *tool, class *do.Class) (time.Duration, error) {
		begin := time.Now()
		err := s.create(ctx, t, class, yardID(), objects, func(i int) do.Zone { return do.Zone(zone + i%zones) })
		return time.Since(begin), err
	})
}

// withTool gives f a tool that creates or deletes objects of a class.
func (s *Server) withTool(f func(t *tool, class *do.Class) (time.Duration, error)) (Filled, error) {
	s.filling.Lock()
	defer s.filling.Unlock()
	t := newTool(s.daemon.Director())
	defer t.leave()
	took, err := f(t, schema().Class("Thing"))
	return Filled{took.Seconds()}, err
}

// fillBatch is how many messages are routed at once.
const fillBatch = 256

// create creates things below a parent in random partitions, and waits for the answer to the last one in each partition: then all
// are there.
func (s *Server) create(ctx context.Context, t *tool, class *do.Class, parent do.ID, objects int, zone func(int) do.Zone) error {
	asked, partitions := 0, s.daemon.Stats().Partitions
	for i := range objects {
		c := &wire.Create{Class: class.Number(), Location: do.Location{Parent: parent, Zone: zone(i)}, AI: t.me, Fields: things(class, i)}
		partition := do.Partition(1 + rand.IntN(partitions))
		if i >= objects-partitions {
			partition = do.Partition(1 + (objects-1-i)%partitions)
			asked++
			c.Context = uint32(asked)
		}
		c.DO = do.NewID(partition, time.Now().UnixMilli(), rand.Uint64())
		t.send(do.ObjectChannel(c.DO), c)
		if i%fillBatch == fillBatch-1 || i == objects-1 {
			if err := t.flushWithCredit(ctx); err != nil {
				return err
			}
		}
	}
	return t.done(ctx, asked)
}

// deleteParent creates an object with ?objects=N children in all partitions, deletes it, and waits until all are gone.
func (s *Server) deleteParent(ctx context.Context, q url.Values) (any, error) {
	objects, err := query(q, "objects", 10_000_000)
	if err != nil {
		return nil, err
	}
	return s.withTool(func(t *tool, class *do.Class) (time.Duration, error) {
		before, parent := s.objects(), do.NewID(1, time.Now().UnixMilli(), rand.Uint64())
		t.send(do.ObjectChannel(parent), &wire.Create{
			Context: 1, DO: parent, Class: class.Number(), Location: do.Location{Parent: yardID(), Zone: 1 << 31}, AI: t.me, Fields: things(class, 0),
		})
		t.flush()
		if err := t.done(ctx, 1); err != nil {
			return 0, err
		}
		if err := s.create(ctx, t, class, parent, objects, func(i int) do.Zone { return do.Zone(1 + i%100) }); err != nil {
			return 0, err
		}
		begin := time.Now()
		t.send(do.ObjectChannel(parent), &wire.DeleteRAM{DO: parent})
		t.flush()
		for s.objects() > before {
			if !sleep.For(ctx, time.Millisecond) {
				return 0, ctx.Err()
			}
		}
		return time.Since(begin), nil
	})
}

// objects is the number of objects in the States.
func (s *Server) objects() (n uint64) {
	for _, c := range s.daemon.Stats().States {
		n += c.Objects
	}
	return n
}

// tool sends requests to the roles as an AI does, straight through a director.
type tool struct {
	part    *messagedirector.Participant
	me      do.Channel
	out     wire.Outbox
	answers chan wire.Body // Done, Failed and DBFound
	left    chan struct{}
}

func newTool(d *messagedirector.Director) *tool {
	t := &tool{part: d.Join("bench"), me: do.AI(do.NewID(0, time.Now().UnixMilli(), rand.Uint64())), answers: make(chan wire.Body, 4096), left: make(chan struct{})}
	t.send(do.Control(do.RoleDirector), &wire.AddChannels{Channels: []do.Channel{t.me}})
	t.flush()
	go t.receive()
	return t
}

// receive empties the inbox until the tool leaves: as an AI it hears of each object that it makes, and nobody has credit
// while those messages pile up.
func (t *tool) receive() {
	var batch []wire.Message
	for {
		messages, err := t.part.Inbox().Wait(context.Background(), &batch)
		if err != nil {
			return
		}
		for _, m := range messages {
			switch m.Body.(type) {
			case *wire.Done, *wire.Failed, *wire.DBFound:
				select {
				case t.answers <- m.Body:
				case <-t.left:
					return
				}
			}
		}
	}
}

func (t *tool) leave() {
	close(t.left)
	t.part.Leave()
}

func (t *tool) send(to do.Channel, b wire.Body) { t.out.SendTo(to, t.me, b) }

// flush routes what was sent.
func (t *tool) flush() {
	if len(t.out.Messages) > 0 {
		t.part.Route(t.out.Messages)
		t.out.Reset()
	}
}

// flushWithCredit does so when the receivers have room.
func (t *tool) flushWithCredit(ctx context.Context) error {
	select {
	case <-t.part.Credit():
		t.flush()
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// answer waits for the next answer. A refusal is an error.
func (t *tool) answer(ctx context.Context) (wire.Body, error) {
	const patience = 30 * time.Second
	select {
	case b := <-t.answers:
		return b, refusal(b)
	case <-time.After(patience):
		return nil, fmt.Errorf("bench: no answer in %v", patience)
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// done waits for n answers.
func (t *tool) done(ctx context.Context, n int) (err error) {
	for ; n > 0 && err == nil; n-- {
		_, err = t.answer(ctx)
	}
	return err
}

func refusal(b wire.Body) error {
	if f, ok := b.(*wire.Failed); ok {
		return fmt.Errorf("bench: %v: %w", f.Of, f.Code.Err(f.Text))
	}
	return nil
}
