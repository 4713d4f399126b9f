package do_test

import (
	"context"
	"errors"
	"runtime/debug"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/binding"
)

// Parcel is too large for the registers in which arguments and results are passed.
type Parcel struct {
	Label string
	Sizes [12]int64
}

type Depot struct {
	do.Object
	Plain, Aware, Failing, Both do.Event[string]        `do:"ai"`
	Echo                        do.Call[string, string] `do:"clsend"`
	Wrap                        do.Call[Parcel, Parcel] `do:"clsend"`
}

type depotLog struct {
	heard   string
	context context.Context
	stack   []byte
}

var errDepot = errors.New("closed")

func (l *depotLog) OnPlain(s string)                      { l.heard, l.context, l.stack = s, nil, debug.Stack() }
func (l *depotLog) OnAware(ctx context.Context, s string) { l.OnPlain(s); l.context = ctx }
func (l *depotLog) OnFailing(s string) error              { l.OnPlain(s); return errDepot }
func (l *depotLog) OnEcho(s string) (string, error)       { l.OnPlain(s); return s, nil }

// DepotAI has methods of its own, and promoted ones, whose receiver is at an offset.
type DepotAI struct {
	Depot
	depotLog
}

func (d *DepotAI) OnBoth(ctx context.Context, s string) error { d.OnAware(ctx, s); return errDepot }

func (d *DepotAI) OnWrap(ctx context.Context, p Parcel) (Parcel, error) {
	d.OnAware(ctx, p.Label)
	return p, nil
}

func TestHandlersOfEventsAndCallsRunWithoutReflection(t *testing.T) {
	r, depot := do.NewRegistry(), new(DepotAI)
	require.NoError(t, r.Behave(func() *DepotAI { return depot }))
	b := binding.BehaviourFor(r, "Depot", do.SideAI)
	in, err := b.New()
	require.NoError(t, err)
	text := fields.AppendString(nil, "hello")
	parcel := fields.AppendArrayHeader(append(fields.AppendArrayHeader(nil, 2), text...), 12)
	for i := range 12 {
		parcel = fields.AppendInt(parcel, int64(i)<<20)
	}
	for name, c := range map[string]struct {
		arg, reply []byte
		context    context.Context
		err        error
	}{
		"Plain": {arg: text}, "Aware": {arg: text, context: t.Context()},
		"Failing": {arg: text, err: errDepot}, "Both": {arg: text, context: t.Context(), err: errDepot},
		"Echo": {arg: text, reply: text}, "Wrap": {arg: parcel, reply: parcel, context: t.Context()},
	} {
		depot.depotLog = depotLog{}
		reply, err := b.Handle(t.Context(), in, b.Class().FieldByName(name).Number, c.arg)
		assert.Equal(t, c.err, err, name)
		assert.Equal(t, c.reply, reply, name)
		assert.Equal(t, "hello", depot.heard, name)
		assert.Equal(t, c.context, depot.context, name)
		assert.False(t, strings.Contains(string(depot.stack), "reflect.Value.Call"), name)
	}
}
