package main

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/rig/tier"
)

// jarAI pays for a jar's lid when the jar leaves memory. That takes two writes: a set and an unset.
type jarAI struct{ Jar }

func (j *jarAI) OnDisable() error {
	if j.Lid == "" {
		return nil
	}
	j.Gold += 100
	return j.Unset(&j.Lid)
}

// unloadJar takes the jar out of memory, and returns when the daemon has had the writes of its OnDisable.
func (p *pantry) unloadJar() {
	require.NoError(p.t, p.repo.Do(func(ctx context.Context) error { return p.repo.Unload(ctx, p.id) }))
	p.until(func() (gone bool) {
		p.handle(func(context.Context) error {
			gone = ai.Find[Jar](p.repo, p.id) == nil
			return nil
		})
		return gone
	}, "the jar has left")

	p.handle(func(ctx context.Context) error {
		_, err := p.repo.IsActive(ctx, do.WellKnown(77)) // any question follows those writes
		return err
	})
}

func (p *pantry) putLidOn() {
	p.handle(func(context.Context) error {
		ai.Find[Jar](p.repo, p.id).Lid = "cork"
		return nil
	})
}

func TestTheChangesOfOnDisableOutliveAnOutage(t *testing.T) {
	for _, end := range []syscall.Signal{syscall.SIGKILL, syscall.SIGTERM} {
		t.Run(end.String(), func(t *testing.T) {
			t.Parallel()
			pg := newDatabase(t)
			p := newPantry(t, t.TempDir(), "--db="+pg.URL())
			p.putLidOn()

			require.NoError(t, pg.Kill())
			p.change(earn)
			p.says("database: away")
			p.unloadJar()

			p.signal(end)
			p.wait()
			p.stop()
			require.NoError(t, pg.Restart(t.Context()))
			p.open(p.data)
			require.Equal(t, Jar{Gold: 101}, p.jar())
		})
	}
}

func TestTheChangesOfOnDisableOutliveAFullDisk(t *testing.T) {
	tier.Integration(t)
	t.Parallel()
	disk := smallDisk(t)
	p := newPantry(t, filepath.Join(disk, "data"))
	p.putLidOn()
	p.until(func() bool { return hasSchema(p.data) }, "the journal and its spare are in place")

	filler := filepath.Join(disk, "filler")
	require.ErrorIs(t, os.WriteFile(filler, make([]byte, 16<<20), 0o600), syscall.ENOSPC)
	p.change(func(jar *Jar) { jar.Note = strings.Repeat("x", 60_000) })
	p.says("disk is full")
	p.unloadJar()

	p.stop()
	p.signal(syscall.SIGTERM)
	p.wait()
	require.NoError(t, os.Remove(filler))
	p.open(p.data)
	require.Equal(t, Jar{Gold: 100}, p.jar())
}
