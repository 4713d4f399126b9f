package aicore

import (
	"context"
	"fmt"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/wire"
)

// remote is the do.Link of a copy of an object. It sends events and calls to the object's State, and changes nothing.
type remote struct{ a *AI }

// Remote fills in with the present values of an object of the world, and lets events and calls be sent through it.
func (a *AI) Remote(ctx context.Context, id do.ID, in *do.Instance) error {
	what := "remote " + id.String()
	absent := fmt.Errorf("repository: %s: %w", what, &wire.Error{Code: wire.CodeNoObject})
	if id.IsZero() {
		return absent
	}
	b, err := a.Request(ctx, what, do.ObjectChannel(id), func(c uint32) wire.Body { return &wire.GetAll{Context: c, DO: id} })
	if err != nil {
		return err
	}
	all, ok := b.(*wire.GetAllResp)
	if !ok {
		return fmt.Errorf("repository: %s: unexpected %s", what, b.Type())
	}
	e := &all.Entry
	if e.Version.Inc == 0 { // the values are those of its row
		return absent
	}
	// Fields are sent by number, so in an object of another class they would be other fields.
	class, want := a.Schema().ByNumber(e.Class), a.Schema().Class(a.Declared(in).Name())
	if class == nil || want == nil || !class.IsA(want) {
		return fmt.Errorf("repository: %s: %w: it is no %s", what, &wire.Error{Code: wire.CodeNoClass}, a.Declared(in))
	}
	in.Attach(id, class, remote{a})
	in.SetLocation(e.Location)
	in.SetOwner(e.Owner)
	in.SetVersion(e.Version)
	it := e.Fields.Iter()
	for it.Next() {
		if _, _, err := in.Apply(it.Number(), it.Value()); err != nil {
			return fmt.Errorf("repository: %s: %w", what, err)
		}
	}
	a.NoteCopy(in, "it is from Remote; call the object, or use Transact")
	return it.Err()
}

func readOnly(verb string, x *do.Object) error {
	return fmt.Errorf("repository: %s %s: %w: it is a copy from Remote; call the object, and let its AI change it", verb, x.ID(), repository.ErrDenied)
}

func (remote) Save(x *do.Object) error                      { return readOnly("save", x) }
func (remote) Commit(_ context.Context, x *do.Object) error { return readOnly("commit", x) }
func (remote) Delete(x *do.Object) error                    { return readOnly("delete", x) }
func (remote) Move(x *do.Object, _ do.Location) error       { return readOnly("move", x) }

// SendEvent sends an event when the other changes of the handler are applied. It is no part of their bundle, so an object that went
// meanwhile does not undo them.
func (r remote) SendEvent(x *do.Object, f *do.Field, arg []byte, to do.Channel) error {
	a, id, class := r.a, x.ID(), x.Class()
	if f.HasValue() {
		return readOnly("send "+f.Name+" of", x)
	}
	m := fields.MapOf(fields.Pair{Number: f.Number, Value: arg})
	if !to.IsZero() {
		return a.sendLater(to, func() { a.SendTo(a.NewObject(id, class), m, to) })
	}
	return a.sendLater(do.ObjectChannel(id), func() {
		a.send(do.ObjectChannel(id), &wire.SetFields{DO: id, Fields: m})
		// The State leaves out the sender.
		if o := a.Objects[id]; o != nil && f.Keywords.Handlers().Any(o.Relation()) {
			a.send(a.channel, &wire.SendFields{DO: id, Fields: m})
		}
	})
}

func (r remote) Call(ctx context.Context, x *do.Object, f *do.Field, arg []byte) ([]byte, error) {
	if err := r.a.CheckLoop("call "+f.Name+" of", x.ID()); err != nil {
		return nil, err
	}
	return r.a.CallObject(ctx, r.a.Absent(x.ID()), f, arg)
}
