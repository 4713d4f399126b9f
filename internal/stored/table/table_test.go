package table_test

import (
	"context"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/stored/table"
	"github.com/otpd/otpd/wire"
)

type Note struct {
	do.Object
	Key    string `do:"required,db,index,maxlen=4"`
	Author do.ID  `do:"required,db,index"`
	Stars  int8   `do:"required,db"`
}

func schemaOf(t *testing.T, class any) *do.Schema {
	registry := do.NewRegistry()
	require.NoError(t, registry.Class(class))
	return registry.Schema()
}

func answering(answer wire.Body, err error) table.Bus {
	return func(context.Context, do.Channel, func(uint32) wire.Body) (wire.Body, error) { return answer, err }
}

func TestARowIsReadAsItWasWritten(t *testing.T) {
	class, id := table.ClassIn[Note](schemaOf(t, Note{})), do.NewID(1, 2, 3)
	note := Note{Key: "a", Author: do.NewID(4, 5, 6), Stars: -7}
	write := table.Of[Note](class, nil).Put(id, 0, &note)

	bus := answering(&wire.DBObject{DO: id, Row: 9, Fields: write.Fields}, nil)
	row, err := table.Of[Note](class, bus).Get(t.Context(), id)
	require.NoError(t, err)
	require.Equal(t, &table.Row[Note]{ID: id, Version: 9, Value: note}, row)
}

func TestRowsOfOtherReleasesAreRead(t *testing.T) {
	long := strings.Repeat("a", 100)
	values := fields.MapOf(
		fields.Pair{Number: 0, Value: fields.AppendString(nil, long)},
		fields.Pair{Number: 2, Value: fields.AppendInt(nil, 5)},
		fields.Pair{Number: 3, Value: fields.AppendString(nil, "a newer field")},
	)
	require.Equal(t, Note{Key: long, Stars: 5}, table.Decode[Note](values))
}

func TestAGameMayUseTheNameOfAClass(t *testing.T) {
	classIn := table.ClassIn[Note]
	require.Nil(t, classIn(nil))
	require.Nil(t, classIn(do.NewRegistry().Schema()))

	t.Run("fewer fields", func(t *testing.T) {
		type Note struct {
			do.Object
			Key string `do:"required,db"`
		}
		require.Nil(t, classIn(schemaOf(t, Note{})))
	})
	t.Run("other fields", func(t *testing.T) {
		type Note struct {
			do.Object
			Key, Text, Stars string `do:"required,db"`
		}
		require.Nil(t, classIn(schemaOf(t, Note{})))
	})
}

func TestOnlyAMissingRowIsNoError(t *testing.T) {
	ctx, class := t.Context(), table.ClassIn[Note](schemaOf(t, Note{}))
	row, err := table.Of[Note](class, answering(nil, wire.CodeNoObject)).Get(ctx, do.ID{})
	require.NoError(t, err)
	require.Nil(t, row)

	for text, bus := range map[string]table.Bus{
		"database is away":     answering(nil, wire.CodeAway),
		"answered with Bundle": answering(&wire.Bundle{}, nil),
	} {
		notes := table.Of[Note](class, bus)
		_, get := notes.Get(ctx, do.ID{})
		_, find := notes.Find(ctx, "a")
		_, first := notes.Range("a", "b").First(ctx, 1)
		_, count := notes.Range("a", "b").Count(ctx)
		_, exists := bus.Exists(ctx, do.ID{})
		scan := notes.Scan(ctx, "Author", []do.ID{{}}, nil)

		for _, err := range []error{get, find, first, count, exists, scan} {
			require.ErrorContains(t, err, text)
		}
	}
}

func TestStructsThatAreNoPlainRowsAreRefused(t *testing.T) {
	type Subclass struct{ Note }
	type InMemory struct {
		do.Object
		Key string `do:"required"`
	}
	type Optional struct {
		do.Object
		Key string `do:"db"`
	}

	require.Panics(t, func() { table.Decode[Subclass](nil) })
	require.Panics(t, func() { table.Decode[InMemory](nil) })
	require.Panics(t, func() { table.Decode[Optional](nil) })
}

func TestExistsFindsARowOfAnyClass(t *testing.T) {
	exists, err := answering(&wire.DBObject{Class: 7}, nil).Exists(t.Context(), do.ID{})
	require.NoError(t, err)
	require.True(t, exists)

	exists, err = answering(nil, wire.CodeNoObject).Exists(t.Context(), do.ID{})
	require.NoError(t, err)
	require.False(t, exists)
}
