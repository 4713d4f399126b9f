package database

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

const (
	withGold    = "dclass Hero { int8 Level db; int8 Gold db; };"
	withoutGold = "dclass Hero { int8 Level db;\n//! gone;\n};"
)

// offered is a State whose backend writes each schema at once.
type offered struct {
	*State
	t *testing.T
}

func newOffered(t *testing.T) offered {
	s, err := New(Config{Partitions: 1})
	require.NoError(t, err)
	require.NoError(t, s.learn(&wire.DBSchemaIs{}, new(wire.Outbox)))
	return offered{s, t}
}

// offer returns the version in the answer.
func (s offered) offer(text string) uint32 {
	var out wire.Outbox
	m := wire.Message{From: do.AI(do.WellKnown(7)), Body: &wire.SchemaSet{Context: 1, Text: []byte(text)}}
	require.NoError(s.t, s.Step(m, &out))

	s.offerSchema(&out)
	for _, w := range s.Work() {
		written := &wire.DBSchemaIs{Work: w.Number, Version: s.version + 1, Text: w.Schema.Text()}
		require.NoError(s.t, s.Step(wire.Message{Body: written}, &out))
	}
	return out.Messages[len(out.Messages)-1].Body.(*wire.SchemaRecord).Version
}

func TestUnchangedSchemaIsNotParsedAgain(t *testing.T) {
	s := newOffered(t)
	s.offer(withGold)
	require.Less(t, testing.AllocsPerRun(10, func() { s.offer(withGold) }), 10.0)
}

func TestKnownOfferIsMergedAgainAfterAChange(t *testing.T) {
	s := newOffered(t)
	for i, text := range []string{withGold, withoutGold, withGold} {
		for range 3 {
			require.EqualValues(t, i+1, s.offer(text))
			require.EqualValues(t, i+1, s.offer(wire.StandbyOffer+withoutGold), "a standby retires no field")
		}
	}
}

func TestFewOffersAreRemembered(t *testing.T) {
	s := newOffered(t)
	for i := range 2 * maxSettled {
		s.offer(fmt.Sprintln(withGold, "//", i))
	}
	require.LessOrEqual(t, len(s.settled), maxSettled)
}
