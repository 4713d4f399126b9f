package sqldb

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
)

func TestDaemonsMeetInTheDatabase(t *testing.T) {
	b := opened(t, newPostgres(t))
	found, err := b.Daemons(t.Context())
	require.NoError(t, err)
	require.Empty(t, found)

	one := Daemon{ID: do.NewID(0, 1, 1), Name: "one", Route: "10.0.0.1:7200", Clients: "10.0.0.1:7198"}
	two := Daemon{ID: do.NewID(0, 1, 2), Name: "two", Route: "10.0.0.2:7200", Clients: "10.0.0.2:7198"}
	first, others, err := b.Enter(t.Context(), one)
	require.NoError(t, err)
	require.Empty(t, others)
	second, others, err := b.Enter(t.Context(), two)
	require.NoError(t, err)
	require.Equal(t, []Daemon{one}, others)
	others, err = first.Beat(t.Context())
	require.NoError(t, err)
	require.Equal(t, []Daemon{two}, others)
	found, err = b.Daemons(t.Context())
	require.NoError(t, err)
	require.Equal(t, []Daemon{one, two}, found)

	require.NoError(t, first.Leave(t.Context()))
	others, err = second.Beat(t.Context())
	require.NoError(t, err)
	require.Empty(t, others)
}

func TestDaemonsThatAreGoneAreStillSeen(t *testing.T) {
	b := opened(t, newPostgres(t))
	var all []*Daemons
	for i, at := range []Daemon{
		{Name: "left", Route: "10.0.0.1:7200"},
		{Name: "died", Route: "10.0.0.2:7200"},
		{Name: "moved", Route: "10.0.0.3:7200"},
		{Name: "renamed", Route: "10.0.0.4:7200"},
		{Name: "moved", Route: "10.0.0.4:7200"},
		{Name: "starts", Route: "10.0.0.5:7200"},
	} {
		at.ID = do.NewID(0, 1, uint64(i))
		ds, _, err := b.Enter(t.Context(), at)
		require.NoError(t, err)
		all = append(all, ds)
	}
	for _, ds := range all[:5] {
		_, err := ds.Beat(t.Context())
		require.NoError(t, err)
	}
	require.NoError(t, all[0].Leave(t.Context()))
	seen, err := all[1].Seen(t.Context())
	require.NoError(t, err)
	require.Len(t, seen, 3)
	for i, want := range []Seen{{Daemon: all[1].me, Joined: true}, {Daemon: all[4].me, Joined: true}, {Daemon: all[5].me}} {
		require.Less(t, seen[i].Silent, time.Minute)
		seen[i].Silent = 0
		require.Equal(t, want, seen[i])
	}
}

func TestOneDaemonKeepsTheRegistry(t *testing.T) {
	b := opened(t, newPostgres(t))
	var all []*Daemons
	for i := range uint64(2) {
		ds, _, err := b.Enter(t.Context(), Daemon{ID: do.NewID(0, 1, i)})
		require.NoError(t, err)
		all = append(all, ds)
	}
	claim := func(ds *Daemons, patience time.Duration) uint64 {
		term, err := ds.Claim(t.Context(), patience, false)
		require.NoError(t, err)
		return term
	}
	holds := func(ds *Daemons, term uint64) bool {
		held, err := ds.Hold(t.Context(), term)
		require.NoError(t, err)
		return held
	}
	first, err := all[0].Claim(t.Context(), time.Hour, true)
	require.NoError(t, err)
	require.Equal(t, uint64(1), first)
	require.True(t, holds(all[0], 1))
	require.Zero(t, claim(all[1], time.Hour))
	require.False(t, holds(all[1], 1))

	require.Equal(t, uint64(2), claim(all[1], 0), "the first one was silent for too long")
	require.False(t, holds(all[0], 1))
	require.True(t, holds(all[1], 2))
	require.ErrorContains(t, all[1].Leads(t.Context(), 1), "the order of term 1 comes too late")
	require.NoError(t, all[0].Leads(t.Context(), 2))
	require.NoError(t, all[1].Leave(t.Context()))
	_, err = all[1].Beat(t.Context())
	require.NoError(t, err)
	late, err := all[0].Claim(t.Context(), time.Hour, true)
	require.NoError(t, err)
	require.Zero(t, late, "a new daemon does not take it from those that know the nodes")
	require.Equal(t, uint64(3), claim(all[0], time.Hour), "nobody waits for one that left")
}

// A daemon that keeps the registry, and that most others do not hear of, loses it to one of them.
func TestMostDaemonsDecideWhoKeepsTheRegistry(t *testing.T) {
	b := opened(t, newPostgres(t))
	var all []*Daemons
	for i := range uint64(4) {
		ds, _, err := b.Enter(t.Context(), Daemon{ID: do.NewID(0, 1, i)})
		require.NoError(t, err)
		all = append(all, ds)
	}
	claim := func(ds *Daemons) uint64 {
		term, err := ds.Claim(t.Context(), time.Hour, false)
		require.NoError(t, err)
		return term
	}
	require.Equal(t, uint64(1), claim(all[0]))
	for _, ds := range all[:3] {
		_, err := ds.Beat(t.Context())
		require.NoError(t, err)
	}
	require.Zero(t, claim(all[1]), "it may be the one that is cut off")
	require.Zero(t, claim(all[1]))
	require.Equal(t, uint64(2), claim(all[2]))
	held, err := all[0].Hold(t.Context(), 1)
	require.NoError(t, err)
	require.False(t, held)
	require.Zero(t, claim(all[0]), "nobody else asks any more")
}

// Of a leader that declares a daemon dead and a majority with that daemon, only the first one succeeds.
func TestBarredDaemonHasNoVote(t *testing.T) {
	b := opened(t, newPostgres(t))
	var all []*Daemons
	for i := range uint64(3) {
		ds, _, err := b.Enter(t.Context(), Daemon{ID: do.NewID(0, 1, i)})
		require.NoError(t, err)
		_, err = ds.Beat(t.Context())
		require.NoError(t, err)
		all = append(all, ds)
	}
	claim := func(ds *Daemons, patience time.Duration) uint64 {
		term, err := ds.Claim(t.Context(), patience, false)
		require.NoError(t, err)
		return term
	}
	bars := func(ds *Daemons, term uint64, other *Daemons) bool {
		held, err := ds.HoldAgainst(t.Context(), term, []do.ID{other.me.ID})
		require.NoError(t, err)
		return held
	}
	require.Equal(t, uint64(1), claim(all[0], 0))
	require.Zero(t, claim(all[1], time.Hour))
	require.True(t, bars(all[0], 1, all[1]))
	require.Zero(t, claim(all[1], 0), "it does not win, even if the leader is late")
	require.Zero(t, claim(all[2], time.Hour), "it makes no majority")

	require.Equal(t, uint64(2), claim(all[2], 0))
	require.False(t, bars(all[0], 1, all[1]))
	require.Equal(t, uint64(3), claim(all[1], 0), "an election ends the bar, and a former leader sets none")

	require.True(t, bars(all[1], 3, all[0]))
	_, err := all[0].one(t.Context(), "let time pass", "UPDATE otpd_daemon SET asked = asked - interval '3 s' WHERE id = $1")
	require.NoError(t, err)
	require.Equal(t, uint64(4), claim(all[0], 0), "a bar runs out")
}

func TestOneAuthorityIsStored(t *testing.T) {
	b := opened(t, newPostgres(t))
	for _, text := range []string{"first", "second"} {
		got, err := b.Authority(t.Context(), func() (string, error) {
			_, _, err := b.Enter(t.Context(), Daemon{ID: do.NewID(0, 1, 1)}) // others need not wait meanwhile
			return text, err
		})
		require.NoError(t, err)
		require.Equal(t, "first", got)
	}
}

func TestSQLiteHasNoCluster(t *testing.T) {
	b := opened(t, newSQLite(t))
	_, _, err := b.Enter(t.Context(), Daemon{})
	require.ErrorIs(t, err, database.ErrAddress)
	require.ErrorContains(t, err, "only PostgreSQL can have several daemons")
}

// VACUUM, ANALYZE and everything CONCURRENTLY hold this lock, for as long as they wait for other queries.
func TestElectionDoesNotWaitForMaintenance(t *testing.T) {
	address := newPostgres(t)
	b := opened(t, address+"&lock_timeout=1") // any wait is an error
	holding(t, address, "LOCK TABLE otpd_daemon IN SHARE UPDATE EXCLUSIVE MODE")
	ds, _, err := b.Enter(t.Context(), Daemon{ID: do.NewID(0, 1, 1)})
	require.NoError(t, err)
	term, err := ds.Claim(t.Context(), time.Hour, false)
	require.NoError(t, err)
	held, err := ds.Hold(t.Context(), term)
	require.NoError(t, err)
	require.True(t, held)

	holding(t, address, lockDaemons.sql)
	_, err = ds.Claim(t.Context(), time.Hour, true)
	require.ErrorIs(t, err, database.ErrLocked, "it does wait for another election")
	_, err = ds.Beat(t.Context())
	require.ErrorIs(t, err, database.ErrLocked)
}
