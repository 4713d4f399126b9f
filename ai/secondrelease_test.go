package ai_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/test/testcluster"
	"github.com/otpd/otpd/wire"
)

// The second release adds indexes and a field, while the first keeps running and making rows.
func TestQueriesOfASecondRelease(t *testing.T) {
	c := testcluster.New(t)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	release := func(name string, class any) *ai.Repository {
		registry := do.NewRegistry()
		require.NoError(t, registry.Class(class))
		r, err := ai.Connect(ctx, ai.Config{Director: c.Director, Registry: registry, Name: name, Log: c.Log})
		require.NoError(t, err)
		c.Run(r.Run)
		return r
	}
	var create func(name string, level int32)
	{
		type Racer struct {
			do.Object
			Name  string `do:"required,db,unique,nocase,max=16"`
			Level int32  `do:"required,db"`
		}
		first := release("first", Racer{})
		create = func(name string, level int32) {
			on(t, first, func(ctx context.Context) error {
				_, err := first.CreateStored(ctx, &Racer{Name: name, Level: level}, ai.Place{})
				return err
			})
		}
	}
	create("Anna", 2)
	create("anton", 1)
	type Racer struct {
		do.Object
		Name   string `do:"required,db,unique,nocase,max=16"`
		Level  int32  `do:"required,db,index,thenby=Rating"`
		Rating int32  `do:"required,db,index"`
	}
	r := release("second", Racer{})
	create("Bo", 3)
	names := func(rows []ai.Row[Racer], err error) (list []string) {
		require.NoError(t, err)
		for _, row := range rows {
			list = append(list, row.Object.Name)
		}
		return list
	}
	on(t, r, func(ctx context.Context) error {
		id, err := r.CreateStored(ctx, &Racer{Name: "A%", Level: 2, Rating: -5}, ai.Place{})
		require.NoError(t, err)
		order := ai.Order{By: "Level", Desc: true, Then: "Rating"}
		all, err := ai.Select[Racer](ctx, r, order, nil, 10)
		require.Equal(t, []string{"Bo", "A%", "Anna", "anton"}, names(all, err))
		require.Equal(t, []string{"Anna", "anton"}, names(ai.Select(ctx, r, order, &all[1], 10)))
		require.Equal(t, []string{"Bo", "A%"}, names(ai.SelectBefore(ctx, r, order, &all[2], 10)))
		order.ThenDesc = true
		rank, err := ai.Rank[Racer](ctx, r, order, id)
		require.NoError(t, err)
		require.Equal(t, 3, rank)

		for prefix, want := range map[string][]string{"AN": {"Anna", "anton"}, "a%": {"A%"}, "a\x00": nil, "": {"A%", "Anna", "anton", "Bo"}} {
			require.Equal(t, want, names(ai.Select[Racer](ctx, r, ai.Order{By: "Name"}, nil, 10, ai.Prefix("Name", prefix))), prefix)
		}
		_, err = ai.Count[Racer](ctx, r, ai.Prefix("Level", "1"))
		require.Error(t, err)
		_, err = ai.Select[Racer](ctx, r, ai.Order{By: "Level", Then: "Level"}, nil, 1)
		require.ErrorIs(t, err, wire.CodeMalformed)
		_, err = ai.Select[Racer](ctx, r, ai.Order{Then: "Level"}, nil, 1)
		require.ErrorIs(t, err, do.ErrNoField)
		return nil
	})
}
