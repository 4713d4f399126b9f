package restore

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/otpd/otpd/database/sqldb"
	"github.com/otpd/otpd/internal/daemon/backup"
)

// postgres is the engine that loads the backup into a second database on the same server, and then swaps the names of
// the two in one transaction. It fills an empty database directly, which takes no privilege to create another.
type postgres struct {
	*restorer

	name     string // of the present database
	oid      uint32
	empty    bool
	server   *pgx.Conn // to a third database, since one that is in use cannot be renamed; nil until it is needed
	unpacked string    // the name of the second database, while it exists

	closeDump func() // of a source that is a database; nil until that is dumped
}

func (p *postgres) examine(ctx context.Context) (sqldb.World, error) {
	conn, err := p.connect(ctx, "")
	if err != nil {
		return sqldb.World{}, fmt.Errorf("%w; if it is gone, create an empty one", err)
	}
	defer hangUp(conn)

	direct := p.Config.DirectDatabase()
	if err := backup.CheckDirect(ctx, direct); err != nil {
		return sqldb.World{}, err
	}
	if err := backup.CheckSame(ctx, p.Config.DB, p.Config.DBDirect); err != nil {
		return sqldb.World{}, err
	}

	const describe = `SELECT datname, oid, NOT EXISTS (SELECT FROM pg_stat_user_tables)
		FROM pg_database WHERE datname = current_database()`
	if err := conn.QueryRow(ctx, describe).Scan(&p.name, &p.oid, &p.empty); err != nil {
		return sqldb.World{}, err
	}
	if err := sqldb.CheckStopped(ctx, direct); err != nil {
		return sqldb.World{}, err
	}

	world, err := sqldb.Identify(ctx, direct)
	return world, p.explainUnreadable(err)
}

// connect connects to a database of the server, or for "" to the present one.
func (r *restorer) connect(ctx context.Context, name string) (*pgx.Conn, error) {
	config, err := sqldb.ConnConfig(r.Config.DirectDatabase())
	if err != nil {
		return nil, err
	}
	if name != "" {
		config.Database = name
	}
	return pgx.ConnectConfig(ctx, config)
}

// cleanUpTime limits what is still done after an interruption.
const cleanUpTime = 30 * time.Second

func hangUp(conn *pgx.Conn) {
	ctx, cancel := context.WithTimeout(context.Background(), cleanUpTime)
	defer cancel()
	_ = conn.Close(ctx) // no transaction is open
}

func (p *postgres) unpack(ctx context.Context) (address string, err error) {
	source, err := p.openDump(ctx)
	if err != nil {
		return "", err
	}
	if err := source.CopyDatabase(ctx, io.Discard); err != nil {
		return "", err
	}
	if err := backup.CheckDump(ctx, source.Database(), p.Config.DirectDatabase()); err != nil {
		return "", err
	}

	switch {
	case p.empty && p.Preview:
		return "", nil
	case p.empty:
		if err := p.disconnectPooler(ctx); err != nil {
			return "", err
		}

		// The objects of a later time must be gone before a daemon can find the world again.
		if err := p.exchangeFiles(); err != nil {
			return "", err
		}
		address, err = p.Config.DirectDatabase(), p.dir.beginStaging()
	default:
		address, err = p.createSecond(ctx)
	}
	if err != nil {
		return "", err
	}

	if first := backup.LoadDump(ctx, source.Database(), address); first != nil {
		err := backup.LoadDump(ctx, source.Database(), address, "--no-owner", "--no-privileges", "--no-comments")
		if err != nil {
			return "", fmt.Errorf("%w; if the role in db lacks a privilege, make it a superuser for the restore", err)
		}
		p.result.warn("all tables belong to the role in db, and grants to others are gone, because of this: %v", first)
	}

	// A backup of a moment ago still has the daemons' signs of life.
	return address, sqldb.CheckStopped(ctx, address)
}

// createSecond creates the second database, in the place of one that an interrupted restore has left.
func (p *postgres) createSecond(ctx context.Context) (address string, err error) {
	name := fmt.Sprint("otpd_restoring_", p.oid)
	address, err = withDatabase(p.Config.DirectDatabase(), name)
	if err != nil {
		return "", err
	}

	for _, third := range []string{"postgres", "template1"} {
		if p.server == nil && third != p.name {
			p.server, err = p.connect(ctx, third)
		}
	}
	if err != nil {
		return "", err
	}

	var alone bool
	if err := p.server.QueryRow(ctx, "SELECT pg_try_advisory_lock(hashtext($1))", name).Scan(&alone); err != nil {
		return "", err
	}
	if !alone {
		return "", errors.New("another restore of this database is under way")
	}

	p.unpacked = name
	if err := p.dropSecond(ctx); err != nil {
		return "", err
	}
	if err := createLike(ctx, p.server, name, p.oid); err != nil {
		return "", fmt.Errorf("create a second database: %w; use a role that owns the present one and has CREATEDB, "+
			"or use pg_restore and otpd db reconcile", err)
	}
	return address, nil
}

// withDatabase returns the address of another database on the same server. Its name needs no escapes.
func withDatabase(address, name string) (string, error) {
	present, err := sqldb.ConnConfig(address)
	if err != nil {
		return "", err
	}

	separator := "?"
	if strings.Contains(address, "?") {
		separator = "&"
	}
	address += separator + "dbname=" + name
	if present.Password != "" { // a password file may have it only for the present database
		address += "&password=" + strings.ReplaceAll(url.QueryEscape(present.Password), "+", "%20")
	}

	if config, err := sqldb.ConnConfig(address); err != nil || config.Database != name {
		return "", errors.New("db must name its database in the path of the URL")
	}
	return address, nil
}

func (p *postgres) dropSecond(ctx context.Context) error {
	_, err := p.server.Exec(ctx, "DROP DATABASE IF EXISTS "+quote(p.unpacked)+" WITH (FORCE)")
	return err
}

func (p *postgres) exchange(ctx context.Context) error {
	if p.empty {
		return p.exchangeFiles()
	}

	if err := p.disconnectPooler(ctx); err != nil {
		return err
	}

	kept := backup.ReplacedDatabase(p.name, time.Now())
	err := pgx.BeginFunc(ctx, p.server, func(tx pgx.Tx) error {
		for _, names := range [][2]string{{p.name, kept}, {p.unpacked, p.name}} {
			if _, err := tx.Exec(ctx, "ALTER DATABASE "+quote(names[0])+" RENAME TO "+quote(names[1])); err != nil {
				return fmt.Errorf("%w; disconnect other programs, and behind a pooler, set db_direct", err)
			}
		}
		return p.exchangeFiles()
	})
	if err != nil {
		return err
	}

	p.unpacked = ""
	p.keep("the database " + kept)
	return nil
}

func (p *postgres) close() {
	if p.closeDump != nil {
		p.closeDump()
	}
	if p.server == nil {
		return
	}
	defer hangUp(p.server)

	if p.unpacked != "" {
		ctx, cancel := context.WithTimeout(context.Background(), cleanUpTime)
		defer cancel()
		_ = p.dropSecond(ctx) // the next restore tries again
	}
}

func quote(name string) string { return pgx.Identifier{name}.Sanitize() }
