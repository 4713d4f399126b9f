package messagerow

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

type Purse struct {
	do.Object
	Gold int64 `do:"required,db"`
	Pay  do.Message[int64]
}

type DurableMessage struct {
	do.Object
	Text string `do:"required,db"`
}

func classOf(t *testing.T, declared any) *do.Class {
	t.Helper()
	r := do.NewRegistry()
	require.NoError(t, r.Class(declared))
	parsed, err := do.ParseSchema(r.Schema().Text())
	require.NoError(t, err)
	return ClassIn(parsed)
}

func TestRowFitsItsClass(t *testing.T) {
	class, due := classOf(t, Purse{}), time.Unix(100, 1).UTC()
	row := Row{
		ID: do.NewID(1, 2, 3), Version: 4, Target: do.NewID(1, 5, 6), TargetClass: "Purse", Kind: "Pay",
		Args: "7", SecretArgs: "8", Due: due, Next: due.Add(time.Second), State: Failed, Tries: 9, Error: "no",
		Sender: do.WellKnown(10), SenderHandler: "Hero.Give", SenderAccount: do.NewID(2, 11, 12),
	}
	require.Equal(t, row, Read(&wire.DBObject{DO: row.ID, Row: row.Version, Fields: row.Fields()}))

	row.Error = "\x00" + strings.Repeat("€", 1000)
	var names []string
	for it := row.Fields().Iter(); it.Next(); {
		f := class.Field(it.Number())
		require.NoError(t, f.Check(it.Value()), f.Name)
		require.Equal(t, it.Number() == FieldSecretArgs, f.Secret, f.Name)
		names = append(names, f.Name)
	}
	require.Equal(t, "Target TargetClass Kind Args SecretArgs Due Next State Tries Error Sender SenderHandler "+
		"SenderAccount", strings.Join(names, " "))
	require.True(t, Is(class))
}

func TestGameWithoutMessagesMayUseTheName(t *testing.T) {
	require.Nil(t, classOf(t, DurableMessage{}))
}
