package sqldb

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/class/evolve"
	"github.com/otpd/otpd/wire"
)

// The format of a database is the level of its world: see wire.Level. A new database begins at the newest level. Open
// converts one that is below the oldest, and leaves any other as it is.

// levels says what a release knows about levels. Tests give a Backend those of another release.
type levels struct {
	wire.Levels
	tables map[wire.Level][]string // for define: the statements that lead to each level above 6
}

func ownLevels() levels {
	return levels{Levels: wire.Spoken(), tables: map[wire.Level][]string{}}
}

// ErrLowerLevel, for otpd's own packages, says that the level was not raised, because a daemon does not speak the next.
var ErrLowerLevel = errors.New("a daemon may still be running the last release of otpd")

// ErrLevelLost, for otpd's own packages, says that the database has gone back to a lower level, and is still there.
var ErrLevelLost = errors.New("cannot restore level")

// Level, for otpd's own packages, reads the level. The error wraps database.ErrNewer if this release does not speak it.
func (b *Backend) Level(ctx context.Context) (wire.Level, error) {
	got, err := read(ctx, b, "read the level", func(tx transaction) (int, error) { return b.readFormat(ctx, tx) })
	return wire.Level(got), err
}

// FollowLevel, for otpd's own packages, is Level for a daemon, which calls it regularly. The result never falls, since
// processes may have used the higher level already. If a failover of the database has lost that, it is restored.
func (b *Backend) FollowLevel(ctx context.Context) (wire.Level, error) {
	known := wire.Level(b.level.Load())
	got, err := b.Level(ctx)
	if err != nil {
		return known, err
	}

	switch {
	case got >= known:
		b.level.Store(uint64(got))
		return got, nil
	case !b.levels.Has(got): // its tables are gone, which the database role reports
		return known, nil
	}

	if err := b.raiseAlone(ctx, known, nil); err != nil {
		return known, fmt.Errorf("%w %d: %w", ErrLevelLost, known, err)
	}
	return known, nil
}

// RaiseLevel, for otpd's own packages, gives the database the newest level, unless a daemon may be running that does
// not speak it (ErrLowerLevel). dead are daemons of which the caller knows that they have ended.
func (b *Backend) RaiseLevel(ctx context.Context, dead []do.ID) error {
	newest := b.levels.Newest
	check := func(tx transaction) error { return b.checkDaemonsSpeak(ctx, tx, newest, dead) }
	return during(fmt.Sprint("raise the level to ", newest), b.raiseAlone(ctx, newest, check))
}

// raiseAlone is raise in a transaction of its own.
func (b *Backend) raiseAlone(ctx context.Context, to wire.Level, check func(transaction) error) error {
	return b.change(ctx, func(tx transaction) error {
		if err := b.lockSchema(ctx, tx); err != nil {
			return err
		}
		if err := b.upgrade(ctx, tx); err != nil {
			return err
		}
		return b.raise(ctx, tx, to, check)
	})
}

// raise gives the database a level, unless it has that or a higher one. check may refuse, or be nil. The caller has
// called lockSchema. A daemon that enters meanwhile waits, and then finds the new level.
func (b *Backend) raise(ctx context.Context, tx transaction, to wire.Level, check func(transaction) error) error {
	from, err := b.readFormat(ctx, tx)
	if err != nil || wire.Level(from) >= to {
		return err
	}

	if b.isPostgres() {
		if err := execute(ctx, tx, lockDaemons); err != nil {
			return err
		}
	}
	if check != nil {
		if err := check(tx); err != nil {
			return err
		}
	}
	return b.addTables(ctx, tx, from, to)
}

// checkDaemonsSpeak returns ErrLowerLevel if a daemon may be running that does not speak a level. While a cluster runs,
// that includes its silent daemons: one that does not reach the database plays on.
func (b *Backend) checkDaemonsSpeak(ctx context.Context, tx transaction, level wire.Level, dead []do.ID) error {
	if !b.isPostgres() {
		return nil
	}

	rows, err := tx.query(ctx, statement{sql: fmt.Sprintf(runningText, alive.Milliseconds())})
	if err != nil || len(rows) == 0 {
		return err
	}
	silent, err := tx.query(ctx, statement{sql: fmt.Sprintf(seenText, alive.Milliseconds())})
	if err != nil {
		return err
	}

	if names := namesWithout(level, rows, dead); names != "" {
		return fmt.Errorf("%w: upgrade %s first", ErrLowerLevel, names)
	}
	if names := namesWithout(level, silent, dead); names != "" {
		return fmt.Errorf("%w: nothing is heard of %s. Start that with the new release, or run otpd upgrade finish "+
			"on the machine of a running daemon, which knows whether it is dead", ErrLowerLevel, names)
	}
	return nil
}

// namesWithout names the daemons in some rows that do not speak a level, other than the dead.
func namesWithout(level wire.Level, rows []sqlRow, dead []do.ID) string {
	var names []string
	for _, row := range rows {
		d := daemonOf(row)
		words, _ := row[3].(string)
		if !slices.Contains(strings.Fields(words), level.Word()) && !slices.Contains(dead, d.ID) {
			names = append(names, cmp.Or(d.Name, "the single daemon"))
		}
	}

	slices.Sort(names)
	return strings.Join(names, ", ")
}

// LetSchemasRaiseLevel, for otpd's own packages, is called by a migration before it changes the schema. Without it, a
// schema that needs a higher level is refused, so that no start of a daemon or a game closes the way back.
func (b *Backend) LetSchemasRaiseLevel() { b.schemasRaise = true }

// CheckLevelFor, for otpd's own packages, returns an error if a schema needs a higher level than the database has.
func (b *Backend) CheckLevelFor(ctx context.Context, s *do.Schema) error {
	level, err := b.Level(ctx)
	if err != nil {
		return err
	}
	return checkKeywords(level, s)
}

func checkKeywords(level wire.Level, s *do.Schema) error {
	newer := level.Lacks(evolve.Guarded(s))
	if newer == 0 {
		return nil
	}
	return fmt.Errorf("%w: the keywords %s need level %d, and the world is at level %d: "+
		"upgrade all daemons, and run otpd upgrade finish", database.ErrSchema, newer, wire.NewestLevel, level)
}

// admit makes sure that the database has the level which a schema needs. The caller has called lockSchema.
func (b *Backend) admit(ctx context.Context, tx transaction, s *do.Schema) error {
	got, err := b.readFormat(ctx, tx)
	if err != nil {
		return err
	}
	if err := checkKeywords(wire.Level(got), s); err == nil || !b.schemasRaise {
		return err
	}

	newest := b.levels.Newest
	return b.raise(ctx, tx, newest, func(tx transaction) error { return b.checkDaemonsSpeak(ctx, tx, newest, nil) })
}

// SavedHeads, for otpd's own packages, returns the first bytes of each snapshot that a ClaimShard would get.
// It needs PostgreSQL.
func (b *Backend) SavedHeads(ctx context.Context) ([][]byte, error) {
	return read(ctx, b, "saved shards", func(tx transaction) (heads [][]byte, err error) {
		rows, err := tx.query(ctx, statement{sql: tableExists("otpd_saved")})
		if err != nil || len(rows) == 0 { // an older database that is only examined
			return nil, err
		}

		rows, err = tx.query(ctx, statement{sql: savedHeadsText})
		for _, row := range rows {
			head, _ := row[0].([]byte)
			heads = append(heads, head)
		}
		return heads, err
	})
}

const savedHeadsText = `SELECT substring(data FOR 4096) FROM otpd_saved
	WHERE part = 1 AND epoch IN (SELECT epoch FROM otpd_partition)`
