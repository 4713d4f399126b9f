package sqldb

import (
	"context"
	"fmt"
	"time"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
)

// Daemon is a daemon of a cluster, as the others find it in the database.
type Daemon struct {
	ID      do.ID  // of this process: a restarted daemon has another one
	Name    string // for people
	Route   string // host:port for the other daemons
	Clients string // host:port for clients
}

// Daemons is the place in the database where the daemons of a cluster meet. It also decides which of them keeps the registry of the
// bus: it is a messagedirector.Arbiter. All times are those of the database server.
type Daemons struct {
	b  *Backend
	me Daemon
}

// alive is how long a daemon may be silent before the others take it for dead.
const alive = 5 * time.Second

// daemonTable has a row for each daemon of a cluster. A single daemon has no use for it. term is that of the registry, 0 for a daemon
// that never had it. joined says that it has met the others, asked when it last heard nothing of the registry.
const daemonTable = `CREATE TABLE IF NOT EXISTS otpd_daemon (id uuid PRIMARY KEY, name text NOT NULL, route text NOT NULL, clients text NOT NULL,
	term bigint NOT NULL DEFAULT 0, held timestamp with time zone, seen timestamp with time zone NOT NULL, joined boolean NOT NULL DEFAULT false,
	asked timestamp with time zone)`

// clusterTables are the tables that only a cluster uses.
var clusterTables = []struct{ name, create string }{{"otpd_daemon", daemonTable}, {"otpd_authority", authorityTable}}

// MakeClusterTables makes the tables of a cluster in a PostgreSQL database that lacks them, so that daemons can run as a role that
// may not create tables. A new database has them. Single daemons and older releases can still use the database.
func (b *Backend) MakeClusterTables(ctx context.Context) error {
	if err := b.change(ctx, func(tx transaction) error { return b.makeClusterTables(ctx, tx) }); err != nil {
		return fmt.Errorf("database: tables of the cluster: %w", err)
	}
	return nil
}

// makeClusterTables asks the catalog first: even DDL that has nothing to do needs privileges, and may take locks.
func (b *Backend) makeClusterTables(ctx context.Context, tx transaction) error {
	if _, ok := b.d.(postgresDialect); !ok {
		return nil
	}
	for _, t := range clusterTables {
		rows, err := tx.query(ctx, statement{sql: tableExists(t.name)})
		if err != nil {
			return err
		}
		if len(rows) > 0 {
			continue
		}
		if err := b.lockSchema(ctx, tx); err != nil {
			return err
		}
		if _, err := tx.query(ctx, statement{sql: t.create}); err != nil {
			return fmt.Errorf("create %s, which otpd migrate up can do as the owner of the tables: %w", t.name, err)
		}
	}
	return nil
}

// prepareCluster makes a database that of a cluster. If it is one already, this waits for nobody.
func (b *Backend) prepareCluster(ctx context.Context, tx transaction) error {
	if err := b.makeClusterTables(ctx, tx); err != nil {
		return err
	}
	_, err := tx.query(ctx, statement{sql: fmt.Sprintf("UPDATE otpd_meta SET format = %d WHERE format = %d", clusterFormat, format)})
	return err
}

// Enter adds a daemon to those of its cluster and returns the others that are alive. Of two that enter at the same time, at least one
// is told of the other. Rows of daemons that ended a day ago are removed, except that with the highest term.
func (b *Backend) Enter(ctx context.Context, me Daemon) (ds *Daemons, others []Daemon, err error) {
	if _, ok := b.d.(postgresDialect); !ok {
		return nil, nil, fmt.Errorf("database: cluster: %w: only PostgreSQL can have several daemons", database.ErrAddress)
	}
	ds = &Daemons{b: b, me: me}
	err = b.change(ctx, func(tx transaction) error {
		if err := b.prepareCluster(ctx, tx); err != nil {
			return err
		}
		_, err := exchange(ctx, tx, []statement{
			{sql: "DELETE FROM otpd_daemon WHERE seen < statement_timestamp() - interval '1 day' AND term < (SELECT max(term) FROM otpd_daemon)"},
			{
				"INSERT INTO otpd_daemon (id, name, route, clients, seen) VALUES ($1, $2, $3, $4, statement_timestamp())",
				[]any{b.d.id(me.ID), me.Name, me.Route, me.Clients},
			},
		})
		return err
	})
	if err == nil { // each daemon commits its row before it reads the others, so two cannot miss each other
		err = b.engine.transact(ctx, reading, func(tx transaction) (err error) {
			others, err = ds.living(ctx, tx)
			return err
		})
	}
	if err != nil {
		return nil, nil, fmt.Errorf("database: enter the cluster: %w", err)
	}
	return ds, others, nil
}

// Daemons returns the daemons of a cluster that are alive, none if the database has no cluster.
func (b *Backend) Daemons(ctx context.Context) (found []Daemon, err error) {
	if _, ok := b.d.(postgresDialect); !ok {
		return nil, nil
	}
	err = b.engine.transact(ctx, reading, func(tx transaction) error {
		rows, err := tx.query(ctx, statement{sql: tableExists("otpd_daemon")})
		if err != nil || len(rows) == 0 {
			return err
		}
		found, err = (&Daemons{b: b}).living(ctx, tx)
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("database: daemons of the cluster: %w", err)
	}
	return found, nil
}

// living reads all daemons but this one that are alive.
func (ds *Daemons) living(ctx context.Context, tx transaction) ([]Daemon, error) {
	rows, err := tx.query(ctx, statement{
		fmt.Sprintf("SELECT id, name, route, clients FROM otpd_daemon WHERE id <> $1 AND seen > statement_timestamp() - interval '%d ms' ORDER BY id", alive.Milliseconds()),
		[]any{ds.b.d.id(ds.me.ID)},
	})
	if err != nil {
		return nil, err
	}
	found := make([]Daemon, len(rows))
	for i, row := range rows {
		if found[i], err = daemonOf(row); err != nil {
			return nil, err
		}
	}
	return found, nil
}

// Seen is a daemon of the cluster, whether it is alive or not.
type Seen struct {
	Daemon
	Joined bool          // it has met the others
	Silent time.Duration // since it was last heard of
}

// seenText reads the daemons of the last hour that have not left in order, but for those that never met the others and those that were
// started again: at the same address, or with the same name at another one.
const seenText = `SELECT id, name, route, clients, joined, (extract(epoch FROM statement_timestamp() - seen) * 1000)::bigint FROM otpd_daemon d
	WHERE seen > statement_timestamp() - CASE WHEN joined THEN interval '1 hour' ELSE interval '%d ms' END
		AND NOT EXISTS (SELECT 1 FROM otpd_daemon WHERE id > d.id AND (route = d.route OR name = d.name AND substring(route FROM ':\d+$') = substring(d.route FROM ':\d+$')))
	ORDER BY id`

// Seen returns the daemons that are there, or were and have not left in order.
func (ds *Daemons) Seen(ctx context.Context) (all []Seen, err error) {
	err = ds.b.engine.transact(ctx, reading, func(tx transaction) error {
		rows, err := tx.query(ctx, statement{sql: fmt.Sprintf(seenText, alive.Milliseconds())})
		for _, row := range rows {
			s := Seen{}
			if s.Daemon, err = daemonOf(row); err != nil {
				return err
			}
			s.Joined, _ = row[4].(bool)
			silent, _ := asInt(row[5])
			s.Silent = time.Duration(silent) * time.Millisecond
			all = append(all, s)
		}
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("database: daemons of the cluster: %w", err)
	}
	return all, nil
}

// daemonOf reads the columns id, name, route and clients.
func daemonOf(row []any) (d Daemon, err error) {
	id, ok := asUUID(row[0])
	if !ok {
		return d, fmt.Errorf("%w: otpd_daemon has %v", database.ErrValue, row)
	}
	d.ID = do.ID(id)
	d.Name, _ = row[1].(string)
	d.Route, _ = row[2].(string)
	d.Clients, _ = row[3].(string)
	return d, nil
}

// Beat says that this daemon lives and has joined the others, which it returns.
func (ds *Daemons) Beat(ctx context.Context) (others []Daemon, err error) {
	err = ds.b.engine.transact(ctx, writing, func(tx transaction) error {
		_, err := tx.query(ctx, statement{"UPDATE otpd_daemon SET seen = statement_timestamp(), joined = true WHERE id = $1", []any{ds.b.d.id(ds.me.ID)}})
		if err != nil {
			return err
		}
		others, err = ds.living(ctx, tx)
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("database: beat: %w", err)
	}
	return others, nil
}

// Leave says that this daemon has ended, so that nobody waits for it.
func (ds *Daemons) Leave(ctx context.Context) error {
	return ds.one(ctx, "leave the cluster", "UPDATE otpd_daemon SET seen = '-infinity', held = NULL WHERE id = $1 RETURNING 1::bigint", new(int64))
}

// askText says that this daemon hears nothing of the registry.
const askText = `UPDATE otpd_daemon SET asked = statement_timestamp() WHERE id = $1`

// claimText gives this daemon the next term unless another one has held the registry lately. If most daemons hear nothing of that one, it is
// cut off from them, and does not count.
const claimText = `UPDATE otpd_daemon SET term = (SELECT max(term) + 1 FROM otpd_daemon), held = statement_timestamp(), asked = NULL
	WHERE id = $1 AND (NOT EXISTS (SELECT 1 FROM otpd_daemon
			WHERE id <> $1 AND term = (SELECT max(term) FROM otpd_daemon) AND held > statement_timestamp() - interval '%[1]d ms')
		OR (SELECT 2 * count(*) FILTER (WHERE asked > statement_timestamp() - interval '%[1]d ms') > count(*) FROM otpd_daemon
			WHERE joined AND seen > statement_timestamp() - interval '%[2]d ms'))`

// wonText begins the count of who hears nothing anew if a claim succeeds.
const wonText = `WITH won AS (%s RETURNING term), heard AS (UPDATE otpd_daemon SET asked = NULL WHERE id <> $1 AND EXISTS (SELECT 1 FROM won))
	SELECT term FROM won`

// newText is what else must be true if this daemon has not joined the others yet.
const newText = ` AND NOT EXISTS (SELECT 1 FROM otpd_daemon WHERE id <> $1 AND joined AND seen > statement_timestamp() - interval '%d ms')`

// Claim gives this daemon the registry of the cluster, unless another one has held it within patience, and most daemons hear of that. A daemon
// that is new gets it only if no other one is alive. Claim returns the new term, or 0.
func (ds *Daemons) Claim(ctx context.Context, patience time.Duration, isNew bool) (uint64, error) {
	text := fmt.Sprintf(claimText, patience.Milliseconds(), alive.Milliseconds())
	var term int64
	if isNew {
		text += fmt.Sprintf(newText, alive.Milliseconds())
	} else if err := ds.one(ctx, "ask for the registry", askText+" RETURNING 0::bigint", &term); err != nil {
		return 0, err
	}
	err := ds.one(ctx, "claim the registry", fmt.Sprintf(wonText, text), &term)
	return uint64(term), err
}

// Hold keeps the registry. It returns false if another daemon has a higher term.
func (ds *Daemons) Hold(ctx context.Context, term uint64) (bool, error) {
	var held int64
	err := ds.one(ctx, "hold the registry", `UPDATE otpd_daemon SET held = statement_timestamp(), seen = statement_timestamp()
		WHERE id = $1 AND term = (SELECT max(term) FROM otpd_daemon) RETURNING term`, &held)
	return uint64(held) == term, err
}

// Leads returns an error if another daemon has kept the registry since a term: who had it then gives no orders any more.
func (ds *Daemons) Leads(ctx context.Context, term uint64) error {
	err := ds.b.engine.transact(ctx, reading, func(tx transaction) error {
		rows, err := tx.query(ctx, statement{sql: "SELECT max(term) FROM otpd_daemon"})
		if err != nil {
			return err
		}
		if last, _ := asInt(rows[0][0]); uint64(last) != term {
			return fmt.Errorf("the order of term %d comes too late: the daemon of term %d leads", term, last)
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("database: who leads: %w", err)
	}
	return nil
}

// one runs a statement about this daemon's row, one daemon at a time, and reads the number that it returns. It stays 0 without a row.
func (ds *Daemons) one(ctx context.Context, what, text string, number *int64) error {
	err := ds.b.engine.transact(ctx, writing, func(tx transaction) error {
		if _, err := tx.query(ctx, statement{sql: "LOCK TABLE otpd_daemon IN SHARE ROW EXCLUSIVE MODE"}); err != nil {
			return err
		}
		rows, err := tx.query(ctx, statement{text, []any{ds.b.d.id(ds.me.ID)}})
		if err != nil || len(rows) == 0 {
			return err
		}
		*number, _ = asInt(rows[0][0])
		return nil
	})
	if err != nil {
		return fmt.Errorf("database: %s: %w", what, err)
	}
	return nil
}
