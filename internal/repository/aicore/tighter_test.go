package aicore

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/test/coretest"
	"github.com/otpd/otpd/wire"
)

// Kiosk has tighter limits than the release of it that the cluster knows, too: see newKioskTest.
type Kiosk struct {
	do.Object
	Pay   do.Call[int64, int64]     `do:"clsend,min=1"`
	Ring  do.Call[int64, int64]     `do:"clsend,rate=2"`
	Look  do.Call[int64, int64]     `do:"clsend"`
	Ask   do.Call[int64, kioskLine] `do:"ownrecv"`
	Quote do.Call[int64, kioskLine] `do:"clsend"`
	Sign  string                    `do:"ram,broadcast,clsend,max=4"`
	Stock map[string]kioskLine      `do:"ram,broadcast,clsend,max=2"`
	Queue []kioskLine               `do:"ram,broadcast,clsend,max=2"`
	Ends  [2]kioskLine              `do:"ram,broadcast,clsend"`
	Deal  kioskDeal                 `do:"ram,broadcast,clsend"`
	X     int32                     `do:"ram,broadcast,clsend,max=9"`
	Y     int32                     `do:"ram,broadcast,clsend"`
	XY    do.Molecular              `do:"of=X|Y"`
	Stick do.Input[kioskLine]       `do:"rate=10"`
	Body  cartBody                  `do:"required,broadcast,predicted"`
	Newer int32                     `do:"ram,broadcast"`
}

type kioskLine struct {
	Count int32 `do:"max=5"`
}

type kioskDeal struct{ Give, Take kioskLine }

type KioskAI struct{ Kiosk }

func (*KioskAI) OnPay(int64) (int64, error)       { return 0, nil }
func (*KioskAI) OnRing(int64) (int64, error)      { return 0, nil }
func (*KioskAI) OnLook(int64) (int64, error)      { return 0, nil }
func (*KioskAI) OnQuote(int64) (kioskLine, error) { return kioskLine{}, nil }
func (k *KioskAI) OnStick(in kioskLine)           { k.Body.X += in.Count }

type kioskTest struct {
	*aiTest
	kiosk   *KioskAI
	version do.Version
	log     []string
}

// entriesOf is an encoded map: key, value, ...
type entriesOf []any

// encodeNested also encodes entriesOf, and []any as a list, array or struct.
func encodeNested(t testing.TB, v any) (b []byte) {
	var parts []any
	switch v := v.(type) {
	case entriesOf:
		b, parts = fields.AppendMapHeader(nil, len(v)/2), v
	case []any:
		b, parts = fields.AppendArrayHeader(nil, len(v)), v
	default:
		return coretest.Encode(t, v)
	}
	for _, part := range parts {
		b = append(b, encodeNested(t, part)...)
	}
	return b
}

// newKioskTest gives the AI a kiosk that has the value of a field from the time of the looser limits, unless that is nil.
func newKioskTest(t *testing.T, field string, stored any) *kioskTest {
	x := &kioskTest{version: do.Version{Inc: 1, N: 1}, aiTest: newAITest(t, func(c *Config) {
		require.NoError(t, c.Registry.Behave(func() *KioskAI { return new(KioskAI) }))
	})}
	type line struct{ Count int32 }
	type deal struct{ Give, Take line }
	type Kiosk struct {
		do.Object
		Pay   do.Call[int64, int64] `do:"clsend"`
		Ring  do.Call[int64, int64] `do:"clsend"`
		Look  do.Call[int64, int64] `do:"clsend"`
		Ask   do.Call[int64, line]  `do:"ownrecv"`
		Quote do.Call[int64, line]  `do:"clsend"`
		Sign  string                `do:"ram,broadcast,clsend"`
		Stock map[string]line       `do:"ram,broadcast,clsend"`
		Queue []line                `do:"ram,broadcast,clsend"`
		Ends  [2]line               `do:"ram,broadcast,clsend"`
		Deal  deal                  `do:"ram,broadcast,clsend"`
		X     int32                 `do:"ram,broadcast,clsend"`
		Y     int32                 `do:"ram,broadcast,clsend"`
		XY    do.Molecular          `do:"of=X|Y"`
		Stick do.Input[line]        `do:"rate=10"`
		Body  cartBody              `do:"required,broadcast,predicted"`
	}
	loose := do.NewRegistry()
	require.NoError(t, loose.Class(Kiosk{}))
	x.a.Step(wire.Message{To: []do.Channel{wire.SchemaChannel()}, Body: &wire.SchemaRecord{Version: 2, Text: loose.Schema().Text()}}, x.now)
	x.a.Limits.Log = func(f *do.Field, count int, _ error) { x.log = append(x.log, fmt.Sprint(f.Name, " ", count)) }

	x.class = x.a.Schema().Class("Kiosk")
	e := wire.Entry{DO: coretest.PetID(1), Class: x.class.Number(), Version: x.version, AI: x.a.Channel(), Fields: x.value("Body", []any{0, 0})}
	if stored != nil {
		e.Fields = fields.Merge(e.Fields, x.value(field, stored))
	}
	x.step(&wire.EnterAI{Entry: e})
	x.kiosk = x.a.Find(e.DO).(*KioskAI)
	require.Empty(t, x.Errs)
	return x
}

func (x *kioskTest) value(field string, v any) fields.Map {
	return fields.MapOf(fields.Pair{Number: x.class.FieldByName(field).Number, Value: encodeNested(x.t, v)})
}

func (x *kioskTest) clientSets(field string, v any) {
	x.version.N++
	x.from(playSession, &wire.Update{DO: x.kiosk.ID(), Version: x.version, Fields: x.value(field, v)})
}

// answerTo returns the answer to a call.
func (x *kioskTest) answerTo(caller do.Channel, field string, arg int) wire.CallReply {
	x.step(&wire.Call{Context: 1, Caller: caller, DO: x.kiosk.ID(), Field: x.class.FieldByName(field).Number, Args: encodeNested(x.t, arg)})
	return x.accept(x.one()).(*wire.Bundle).Ops[0].Reply
}

func TestOwnLimitsRefuseTheCallsOfClients(t *testing.T) {
	x := newKioskTest(t, "", nil)
	refusal := x.answerTo(playSession, "Pay", 0)
	require.Equal(t, wire.CodeConstraint, refusal.Code)
	require.Equal(t, "Kiosk.Pay: fields: check int64(1..): value out of range", refusal.Text)
	require.Equal(t, wire.CodeOK, x.answerTo(playSession, "Pay", 1).Code)
	require.Equal(t, wire.CodeOK, x.answerTo(playSession, "Look", 0).Code)
	require.Equal(t, wire.CodeOK, x.answerTo(do.AI(coretest.PetID(7)), "Pay", 0).Code, "the earlier release's processes are trusted")

	x.answerTo(playSession, "Pay", 0)
	x.tick(int64(time.Minute) - 1)
	x.answerTo(playSession, "Pay", 0)
	require.Equal(t, []string{"Pay 1"}, x.log)
	x.tick(1)
	x.answerTo(playSession, "Pay", 0)
	require.Equal(t, []string{"Pay 1", "Pay 3"}, x.log, "a flood is one line a minute")
}

func TestCallForTheOwnerThatReachesTheAIHasNoOwner(t *testing.T) {
	require.Equal(t, wire.CodeNoOwner, newKioskTest(t, "", nil).answerTo(playSession, "Ask", 0).Code)
}

func TestOwnRateCountsForEachSession(t *testing.T) {
	x := newKioskTest(t, "", nil)
	for _, want := range []wire.Code{wire.CodeOK, wire.CodeOK, wire.CodeRate} {
		require.Equal(t, want, x.answerTo(playSession, "Ring", 0).Code)
		require.Equal(t, want, x.answerTo(do.Session(coretest.PetID(7)), "Ring", 0).Code)
	}
	x.tick(coretest.Second / 2)
	require.Equal(t, wire.CodeOK, x.answerTo(playSession, "Ring", 0).Code)
	require.Equal(t, "Kiosk.Ring: more than 2 a second", x.answerTo(playSession, "Ring", 0).Text)
}

// What was stored under the looser limits may stay. Only what a client adds or changes has to be within the new ones.
func TestOwnLimitsCountForWhatIsNewInAValue(t *testing.T) {
	type list = []any
	ok, much, more := list{1}, list{6}, list{7}
	for _, c := range []struct {
		field       string
		stored, set any
		admitted    bool
	}{
		{"Sign", nil, "open", true},
		{"Sign", nil, "closed", false},
		{"Sign", "closed", "closed", true},
		{"Sign", "closed", "moving", false},
		{"Sign", "closed", "open", true},
		{"Deal", nil, list{much, ok}, false},
		{"Deal", list{much, ok}, list{much, list{2}}, true},
		{"Deal", list{much, ok}, list{much, much}, false},
		{"Deal", list{much, ok}, list{more, ok}, false},
		{"Ends", list{much, ok}, list{much, list{2}}, true},
		{"Ends", list{much, ok}, list{much, much}, false},
		{"Queue", nil, list{ok, ok, ok}, false},
		{"Queue", list{ok, ok}, list{ok, ok, ok}, false},
		{"Queue", list{ok, ok, ok}, list{ok, ok, list{2}}, true},
		{"Queue", list{ok, ok, ok}, list{ok, ok, much}, false},
		{"Queue", list{much}, list{much, ok}, true},
		{"Stock", entriesOf{"a", much}, entriesOf{"a", much, "b", ok}, true},
		{"Stock", entriesOf{"a", much, "b", ok}, entriesOf{"a", much}, true},
		{"Stock", entriesOf{"a", much}, entriesOf{"a", much, "b", much}, false},
		{"Stock", entriesOf{"a", ok, "b", ok}, entriesOf{"a", ok, "b", ok, "c", ok}, false},
	} {
		x := newKioskTest(t, c.field, c.stored)
		x.clientSets(c.field, c.set)
		sent := x.bodies()
		switch {
		case c.admitted:
			require.Empty(t, sent, "%v", c)
		case c.stored == nil:
			require.Len(t, sent, 1, "%v", c)
			require.IsType(t, &wire.DeleteFields{}, sent[0], "%v", c)
		default:
			require.Len(t, sent, 1, "%v", c)
			require.Equal(t, x.value(c.field, c.stored), sent[0].(*wire.SetFields).Fields, "%v", c)
		}
	}
}

func TestOwnLimitsCountForEachPartOfAMolecular(t *testing.T) {
	x := newKioskTest(t, "X", 10)
	x.clientSets("XY", []any{10, 1})
	require.Empty(t, x.sent())
	x.clientSets("XY", []any{11, 2})
	require.Equal(t, fields.Merge(x.value("X", 10), x.value("Y", 1)), x.one().(*wire.SetFields).Fields)
	x.clientSets("XY", []any{1})
	require.Equal(t, []int32{10, 1}, []int32{x.kiosk.X, x.kiosk.Y})
}

func TestRefusedValueIsSetBackToWhatTheStateHad(t *testing.T) {
	x := newKioskTest(t, "Sign", "old")
	x.kiosk.Sign = "mine"
	require.NoError(t, x.kiosk.Save())
	x.sent()
	x.clientSets("Sign", "closed")
	require.Equal(t, x.value("Sign", "old"), x.one().(*wire.SetFields).Fields, "the AI's own write may yet be refused")
}

func TestInputBeyondOwnLimitsCountsAsUsedWithoutAnEffect(t *testing.T) {
	x := newKioskTest(t, "", nil)
	x.tick(coretest.Second)
	x.clientSets("Stick", []any{1, []any{[]any{2}, []any{6}, []any{3}}})
	require.Equal(t, cartBody{X: 5, Input: 3}, x.kiosk.Body)
	require.Equal(t, []string{"Stick 1"}, x.log)
}

func TestOwnLimitsCountForTheAnswersOfOwners(t *testing.T) {
	x := newKioskTest(t, "", nil)
	answered := func(call *do.Call[int64, kioskLine], count int) error {
		result := x.do(func(ctx context.Context) error { _, err := call.Call(ctx, 0); return err })
		x.step(&wire.CallReply{Context: x.one().(*wire.Call).Context, Result: encodeNested(t, []any{count})})
		return *result
	}
	require.NoError(t, answered(&x.kiosk.Ask, 5))
	err := answered(&x.kiosk.Ask, 6)
	require.ErrorIs(t, err, wire.CodeConstraint)
	require.ErrorContains(t, err, "Kiosk.Ask: the answer: ")
	require.NoError(t, answered(&x.kiosk.Quote, 6), "a process has answered")
}

// Another class of the game has tighter limits.
func TestInputsOfAnUnchangedClassAreNotChecked(t *testing.T) {
	x, all, round := carts(t, 1)
	type Avatar struct {
		do.Object
		Name string `do:"required,db,broadcast,clsend,airecv,max=99"`
	}
	loose := do.NewRegistry()
	require.NoError(t, loose.Class(Avatar{}))
	x.a.Step(wire.Message{To: []do.Channel{wire.SchemaChannel()}, Body: &wire.SchemaRecord{Version: 2, Text: loose.Schema().Text()}}, x.now)
	require.True(t, x.a.Limits.Apply(playSession))
	round()
	require.Equal(t, cartBody{X: 2, Input: 1}, all[0].Body)
}
