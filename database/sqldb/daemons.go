package sqldb

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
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
	Shards  int    // for Enter only: how many the world has; 0 means 1
}

func (d Daemon) String() string { return d.Name + " at " + d.Route }

// Daemons is the place in the database where the daemons of a cluster meet. It also decides which of them keeps the registry of the
// bus: it is a messagedirector.Arbiter. All times are those of the database server.
type Daemons struct {
	b  *Backend
	me Daemon

	inDoubt *sync.Map     // the []Saved that a claim has read, by the ShardRow that it writes, until its commit is acknowledged
	parts   atomic.Uint64 // see Progress
}

// alive is how long a daemon may be silent before the others take it for dead.
const alive = 5 * time.Second

// daemonTable has a row for each daemon of a cluster. A single daemon has no use for it. term is that of the registry, 0 for a daemon
// that never had it. joined says that it has met the others, asked when it last heard nothing of the registry. If asked is in the future,
// the daemon is barred from elections until then.
const daemonTable = `CREATE TABLE IF NOT EXISTS otpd_daemon (id uuid PRIMARY KEY, name text NOT NULL, route text NOT NULL, clients text NOT NULL,
	term bigint NOT NULL DEFAULT 0, held timestamp with time zone, seen timestamp with time zone NOT NULL, joined boolean NOT NULL DEFAULT false,
	asked timestamp with time zone)`

// insertMe adds this daemon's row unless it is there. A database that has gone back may lack it.
func (ds *Daemons) insertMe() statement {
	return statement{
		"INSERT INTO otpd_daemon (id, name, route, clients, seen) VALUES ($1, $2, $3, $4, statement_timestamp()) ON CONFLICT DO NOTHING",
		[]any{ds.b.d.id(ds.me.ID), ds.me.Name, ds.me.Route, ds.b.withKeywords(ds.me.Clients)},
	}
}

// lockDaemons admits one transaction at a time, and no beat beside it. It is not a lock on the table, which would wait for VACUUM and
// REINDEX CONCURRENTLY, and so for any long query that these wait for.
var (
	lockDaemons  = statement{sql: fmt.Sprintf("SELECT pg_advisory_xact_lock(%d, %d)::text", fenceLock, fences+1)}
	shareDaemons = statement{sql: fmt.Sprintf("SELECT pg_advisory_xact_lock_shared(%d, %d)::text", fenceLock, fences+1)}
)

// ErrShards says that a daemon has another number of shards than the running ones.
var ErrShards = errors.New("all daemons of a cluster need the same number of shards")

func shardsDiffer(shards int, others []Daemon, stored int64) error {
	return fmt.Errorf("%w: this one has %d, and %v have %d: to change it, stop all of them first", ErrShards, shards, others, stored)
}

// CheckShards returns ErrShards if Enter would, for a daemon with that number of shards. It changes nothing.
func (b *Backend) CheckShards(ctx context.Context, shards int) error {
	others, err := b.Daemons(ctx)
	if err != nil || len(others) == 0 {
		return err
	}
	rows, err := b.readRows(ctx, "number of shards", "SELECT shards FROM otpd_cluster")
	if err != nil {
		return err
	}
	if stored, _ := asInt(rows[0][0]); int(stored) != shards {
		return shardsDiffer(shards, others, stored)
	}
	return nil
}

// Enter adds a daemon to those of its cluster and returns the others that are alive. The first daemon sets the number of shards;
// the others get ErrShards if they differ. For 5 s after a failover it returns ErrFailover: until then the rows do not tell who is
// alive, and in a copy of the database they name the daemons of the original.
//
// Rows of daemons that ended a day ago are removed, except that with the highest term.
func (b *Backend) Enter(ctx context.Context, me Daemon) (ds *Daemons, others []Daemon, err error) {
	if !b.isPostgres() {
		return nil, nil, fmt.Errorf("database: cluster: %w: only PostgreSQL can have several daemons", database.ErrAddress)
	}
	ds, shards := &Daemons{b: b, me: me, inDoubt: new(sync.Map)}, max(me.Shards, 1)
	err = b.decide(ctx, alive, func(tx transaction, _ uint32) error {
		answers, err := exchange(ctx, tx, []statement{
			lockDaemons,
			{sql: "SELECT shards FROM otpd_cluster"},
			{sql: "DELETE FROM otpd_daemon WHERE seen < statement_timestamp() - interval '1 day' AND term < (SELECT max(term) FROM otpd_daemon)"},
			ds.insertMe(),
			{sql: "SELECT format FROM otpd_meta"},
		})
		if err == nil {
			err = b.checkNotUndone(answers[len(answers)-1])
		}
		if err == nil {
			others, err = ds.others(ctx, tx)
		}
		if err != nil {
			return err
		}
		switch stored, _ := asInt(answers[1][0][0]); {
		case int(stored) == shards:
		case len(others) > 0:
			err = shardsDiffer(shards, others, stored)
		default:
			_, err = exchange(ctx, tx, []statement{{"UPDATE otpd_cluster SET shards = $1", []any{int64(shards)}}, {sql: "DELETE FROM otpd_shard"}})
		}
		return err
	})
	if err != nil {
		return nil, nil, fmt.Errorf("database: enter the cluster: %w", err)
	}
	return ds, others, nil
}

// Daemons returns the daemons of a cluster that are alive, none if the database has no cluster.
func (b *Backend) Daemons(ctx context.Context) (found []Daemon, err error) {
	return read(ctx, b, "daemons of the cluster", func(tx transaction) ([]Daemon, error) { return b.living(ctx, tx) })
}

// living reads all daemons that are alive, in a database of any format.
func (b *Backend) living(ctx context.Context, tx transaction) ([]Daemon, error) {
	if !b.isPostgres() {
		return nil, nil
	}
	if rows, err := tx.query(ctx, statement{sql: tableExists("otpd_daemon")}); err != nil || len(rows) == 0 {
		return nil, err
	}
	return (&Daemons{b: b}).others(ctx, tx)
}

func (ds *Daemons) server() *postgres { return ds.b.engine.(*postgres) }

// others reads all daemons but this one that are alive.
func (ds *Daemons) others(ctx context.Context, tx transaction) ([]Daemon, error) {
	rows, err := tx.query(ctx, ds.selectOthers())
	return daemonsOf(rows), err
}

func (ds *Daemons) selectOthers() statement {
	return statement{
		fmt.Sprintf("SELECT id, name, route, clients FROM otpd_daemon WHERE id <> $1 AND seen > statement_timestamp() - interval '%d ms' ORDER BY id", alive.Milliseconds()),
		[]any{ds.b.d.id(ds.me.ID)},
	}
}

func daemonsOf(rows []sqlRow) (found []Daemon) {
	for _, row := range rows {
		found = append(found, daemonOf(row))
	}
	return found
}

// Entered reports whether a daemon has entered in this database, and not in a copy.
func (ds *Daemons) Entered(ctx context.Context, id do.ID) (bool, error) {
	rows, err := ds.b.readRows(ctx, "daemons of the cluster", "SELECT 1 FROM otpd_daemon WHERE id = $1", ds.b.d.id(id))
	return len(rows) > 0, err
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
	rows, err := ds.b.readRows(ctx, "daemons of the cluster", fmt.Sprintf(seenText, alive.Milliseconds()))
	for _, row := range rows {
		joined, _ := row[4].(bool)
		silent, _ := asInt(row[5])
		all = append(all, Seen{daemonOf(row), joined, time.Duration(silent) * time.Millisecond})
	}
	return all, err
}

// daemonOf reads the columns id, name, route and clients.
func daemonOf(row sqlRow) (d Daemon) {
	id, _ := asUUID(row[0])
	d.ID = do.ID(id)
	d.Name, _ = row[1].(string)
	d.Route, _ = row[2].(string)
	clients, _ := row[3].(string)
	d.Clients, _, _ = strings.Cut(clients, " ") // see withKeywords
	return d
}

// Beat says that this daemon lives and has joined the others, which it returns. It restores its row and the number of shards, if the
// database has lost them.
func (ds *Daemons) Beat(ctx context.Context) (others []Daemon, err error) {
	answers, err := ds.server().atOnce(ctx,
		statement{sql: noticeFailover},
		shareDaemons,
		ds.insertMe(),
		statement{"UPDATE otpd_cluster SET shards = $1 WHERE shards <> $1", []any{int64(max(ds.me.Shards, 1))}},
		ds.about("UPDATE otpd_daemon SET seen = statement_timestamp(), joined = true WHERE id = $1"),
		ds.selectOthers(),
	)
	if err != nil {
		return nil, fmt.Errorf("database: beat: %w", err)
	}
	return daemonsOf(answers[len(answers)-1]), nil
}

// Leave says that this daemon has ended, so that nobody waits for it.
func (ds *Daemons) Leave(ctx context.Context) error {
	_, err := ds.one(ctx, "leave the cluster", "UPDATE otpd_daemon SET seen = '-infinity', held = NULL WHERE id = $1")
	return err
}

// askText says that this daemon hears nothing of the registry.
const askText = `UPDATE otpd_daemon SET asked = greatest(asked, statement_timestamp()) WHERE id = $1`

// claimText gives this daemon the next term unless another one has held the registry lately. If most daemons hear nothing of that one, it is
// cut off from them, and does not count. Daemons ask four times a second. An older question must not help a leader that has just lost.
const claimText = `UPDATE otpd_daemon SET term = (SELECT greatest(max(term), (%[3]s)) + 1 FROM otpd_daemon), held = statement_timestamp(), asked = NULL
	WHERE id = $1 AND EXISTS (%[3]s) AND (asked > statement_timestamp()) IS NOT TRUE AND (NOT EXISTS (SELECT 1 FROM otpd_daemon
			WHERE id <> $1 AND term = (SELECT max(term) FROM otpd_daemon) AND held > statement_timestamp() - interval '%[1]d ms')
		OR (SELECT 2 * count(*) FILTER (WHERE asked BETWEEN statement_timestamp() - interval '750 ms' AND statement_timestamp()) > count(*)
			FROM otpd_daemon WHERE joined AND seen > statement_timestamp() - interval '%[2]d ms'))`

// wonText begins the count of who hears nothing anew if a claim succeeds.
const wonText = `WITH won AS (%s RETURNING term), heard AS (UPDATE otpd_daemon SET asked = NULL WHERE id <> $1 AND EXISTS (SELECT 1 FROM won))
	SELECT term FROM won`

// newText is what else must be true if this daemon has not joined the others yet.
const newText = ` AND NOT EXISTS (SELECT 1 FROM otpd_daemon WHERE id <> $1 AND joined AND seen > statement_timestamp() - interval '%d ms')`

// Claim gives this daemon the registry of the cluster, unless another one has held it within patience, and most daemons hear of that. A daemon
// that is new gets it only if no other one is alive. Claim returns the new term, or 0; for 3 s after a failover, ErrFailover.
func (ds *Daemons) Claim(ctx context.Context, patience time.Duration, isNew bool) (term uint64, err error) {
	floor := settledFloor(lease)
	text := fmt.Sprintf(claimText, patience.Milliseconds(), alive.Milliseconds(), floor.sql)
	statements := []statement{{sql: noticeFailover}, floor, lockDaemons, ds.insertMe()}
	if isNew {
		text += fmt.Sprintf(newText, alive.Milliseconds())
	} else {
		statements = append(statements, ds.about(askText))
	}
	answers, err := ds.server().atOnce(ctx, append(statements, ds.about(fmt.Sprintf(wonText, text)))...)
	if term = lastNumber(answers); err == nil && term == 0 && len(answers[1]) == 0 {
		err = ErrFailover
	}
	if err != nil {
		return 0, fmt.Errorf("database: claim the registry: %w", ds.b.standby(ctx, err))
	}
	return term, nil
}

// Hold keeps the registry, and restores a term that the database has lost. It returns false if another daemon has a higher term.
func (ds *Daemons) Hold(ctx context.Context, term uint64) (bool, error) {
	return ds.HoldAgainst(ctx, term, nil)
}

// holdText leaves the rows of daemons alone that have not been heard of for long: they are named for an hour, four times a second.
const holdText = `WITH kept AS (UPDATE otpd_daemon SET term = $2, held = statement_timestamp(), seen = statement_timestamp()
		WHERE id = $1 AND term <= $2 AND NOT EXISTS (SELECT 1 FROM otpd_daemon WHERE id <> $1 AND term >= $2) RETURNING term),
	barred AS (UPDATE otpd_daemon SET asked = statement_timestamp() + interval '%d ms'
		WHERE id <> $1 AND id = ANY($3::uuid[]) AND seen > statement_timestamp() - interval '1 minute' AND EXISTS (SELECT 1 FROM kept))
	SELECT term FROM kept`

// HoldAgainst is Hold for a leader that takes some daemons for dead. If it succeeds they are barred for 3 s, or until the next election: a Claim
// of theirs fails, and helps no other daemon to a majority.
func (ds *Daemons) HoldAgainst(ctx context.Context, term uint64, daemons []do.ID) (bool, error) {
	ids := make([][16]byte, len(daemons))
	for i, id := range daemons {
		ids[i] = id
	}
	held, err := ds.one(ctx, "hold the registry", fmt.Sprintf(holdText, lease.Milliseconds()), int64(term), ids)
	return held == term, err
}

// Leads returns an error if another daemon has kept the registry since a term: who had it then gives no orders any more.
func (ds *Daemons) Leads(ctx context.Context, term uint64) error {
	return during("who leads", ds.b.engine.transact(ctx, reading, func(tx transaction) error { return leads(ctx, tx, term) }))
}

func leads(ctx context.Context, tx transaction, term uint64) error {
	rows, err := tx.query(ctx, statement{sql: "SELECT max(term) FROM otpd_daemon"})
	if err != nil {
		return err
	}
	if last, _ := asInt(rows[0][0]); uint64(last) > term {
		return fmt.Errorf("the order of term %d comes too late: the daemon of term %d leads", term, last)
	}
	return nil
}

// one runs a statement about this daemon's row, one daemon at a time. It returns the number that the statement returns, or 0.
func (ds *Daemons) one(ctx context.Context, what, text string, args ...any) (uint64, error) {
	answers, err := ds.server().atOnce(ctx, lockDaemons, ds.insertMe(), ds.about(text, args...))
	if err != nil {
		return 0, fmt.Errorf("database: %s: %w", what, err)
	}
	return lastNumber(answers), nil
}

// about returns a statement in which $1 is this daemon's id.
func (ds *Daemons) about(text string, args ...any) statement {
	return statement{text, append([]any{ds.b.d.id(ds.me.ID)}, args...)}
}

// lastNumber returns the number that the last statement has returned, or 0.
func lastNumber(answers [][]sqlRow) uint64 {
	if len(answers) == 0 || len(answers[len(answers)-1]) == 0 {
		return 0
	}
	number, _ := asInt(answers[len(answers)-1][0][0])
	return uint64(number)
}

// authorityTable has the authority that issues the daemons' certificates, sealed: see internal/sys/authority.
const authorityTable = `CREATE TABLE IF NOT EXISTS otpd_authority (one integer PRIMARY KEY CHECK (one = 1), sealed text NOT NULL)`

// Authority returns the cluster's authority as it was stored. If there is none yet, made makes one. That takes long on a busy machine, and
// no transaction may wait for it.
func (b *Backend) Authority(ctx context.Context, made func() (sealed string, err error)) (sealed string, err error) {
	sealed, err = b.authority(ctx, "")
	if err == nil && sealed == "" {
		if sealed, err = made(); err == nil {
			sealed, err = b.authority(ctx, sealed)
		}
	}
	if err != nil {
		return "", fmt.Errorf("database: the cluster's authority: %w", err)
	}
	return sealed, nil
}

// ReplaceAuthority stores the cluster's authority anew, after it was sealed with another secret.
func (b *Backend) ReplaceAuthority(ctx context.Context, sealed string) error {
	return during("store the cluster's authority", b.change(ctx, running(ctx, statement{"UPDATE otpd_authority SET sealed = $1", []any{sealed}})))
}

// authority returns what is stored, which is fresh if there was nothing.
func (b *Backend) authority(ctx context.Context, fresh string) (sealed string, err error) {
	err = b.change(ctx, func(tx transaction) error {
		rows, err := tx.query(ctx, statement{sql: tableExists("otpd_authority")})
		if sealed = fresh; err != nil || len(rows) == 0 { // an older database that is only examined
			return err
		}
		if fresh != "" { // of two daemons that get here together, the first wins
			insert := statement{"INSERT INTO otpd_authority (one, sealed) VALUES (1, $1) ON CONFLICT DO NOTHING", []any{fresh}}
			if _, err := tx.query(ctx, insert); err != nil {
				return err
			}
		}
		rows, err = tx.query(ctx, statement{sql: "SELECT sealed FROM otpd_authority"})
		if err != nil || len(rows) == 0 {
			return err
		}
		var ok bool
		if sealed, ok = rows[0][0].(string); !ok {
			return fmt.Errorf("%w: otpd_authority has %v", database.ErrValue, rows[0])
		}
		return nil
	})
	return sealed, err
}

// A single daemon on PostgreSQL shows that it runs by the column asked of a row in otpd_daemon. The row has no route and has never been
// seen, so clusters overlook it. Neither a lock nor a connection would do: a pooler shares them, and a lost machine keeps them for hours.
const (
	attendText = `INSERT INTO otpd_daemon (id, name, route, clients, seen, asked)
		VALUES ($1, '', '', $2, '-infinity', statement_timestamp())
		ON CONFLICT (id) DO UPDATE SET asked = excluded.asked`
	departText = `DELETE FROM otpd_daemon WHERE route = '' AND (id = $1 OR asked < statement_timestamp() - interval '1 hour')`
	signText   = `SELECT max(sign)::text FROM (SELECT CASE route WHEN '' THEN asked ELSE seen END AS sign FROM otpd_daemon) d
		WHERE sign > statement_timestamp() - interval '%d ms'`

	attendEvery = time.Second
)

// Attend keeps conversions away from the database, until Close.
func (b *Backend) Attend(ctx context.Context, daemon do.ID) {
	if !b.isPostgres() {
		return
	}
	attend := statement{attendText, []any{b.d.id(daemon), b.withKeywords("")}}
	write := func(ctx context.Context, limit time.Duration, s statement) {
		ctx, cancel := context.WithTimeout(ctx, limit)
		defer cancel()
		// The database role reports a database that does not write.
		_ = b.engine.transact(ctx, writing, running(ctx, s))
	}
	write(ctx, alive, attend)
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		for tick := time.Tick(attendEvery); ; {
			select {
			case <-tick:
				write(ctx, alive, attend)
			case <-ctx.Done():
				return
			}
		}
	}()
	b.depart = func() {
		cancel()
		<-ended
		write(context.Background(), closeTimeout, statement{departText, []any{b.d.id(daemon)}})
	}
}

// lastSign returns when a daemon has last shown that it runs, "" if none has lately.
func (b *Backend) lastSign(ctx context.Context, tx transaction) (string, error) {
	if !b.isPostgres() {
		return "", nil
	}
	if rows, err := tx.query(ctx, statement{sql: tableExists("otpd_daemon")}); err != nil || len(rows) == 0 {
		return "", err
	}
	rows, err := tx.query(ctx, statement{sql: fmt.Sprintf(signText, alive.Milliseconds())})
	if err != nil {
		return "", err
	}
	sign, _ := rows[0][0].(string)
	return sign, nil
}

// CheckStopped returns ErrInUse if a daemon runs on a PostgreSQL database. After a daemon was killed, it takes up to 5 s to tell.
func CheckStopped(ctx context.Context, address string) (err error) {
	b, err := openFor(ctx, address, bare)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, b.Close()) }()
	for before := ""; ; time.Sleep(attendEvery / 10) { // the next transaction notices the end of ctx
		sign, err := read(ctx, b, "running daemons", func(tx transaction) (string, error) { return b.lastSign(ctx, tx) })
		if err != nil || sign == "" {
			return err
		}
		if before != "" && sign != before {
			return ErrInUse
		}
		before = sign
	}
}

// excludeDaemons makes daemons that start wait until the transaction ends. It returns ErrInUse if one has started already.
func (b *Backend) excludeDaemons(ctx context.Context, tx transaction) error {
	if err := b.awaitConversion(ctx, tx); err != nil {
		return err
	}
	sign, err := b.lastSign(ctx, tx)
	if sign != "" {
		return ErrInUse
	}
	return err
}

// awaitConversion takes a lock that a conversion has from its beginning to its end.
func (b *Backend) awaitConversion(ctx context.Context, tx transaction) error {
	return execute(ctx, tx, b.d.lockEpochs()...)
}
