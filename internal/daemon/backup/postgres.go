package backup

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/otpd/otpd/internal/sys/disk"
)

// Check returns why no backup of a database could be made, or nil. The address is that of Job.Database.
func Check(ctx context.Context, database string) error {
	if strings.HasPrefix(database, "sqlite:") {
		return nil
	}

	var schema bytes.Buffer
	used, err := dump(ctx, database, &schema, "--schema-only")
	if err != nil {
		return err
	}
	return used.unpack(ctx, &schema)
}

// CopyPostgres dumps a database into a new file.
func CopyPostgres(ctx context.Context, address, to string) error {
	return disk.Create(to, func(out *os.File) error {
		_, err := dump(ctx, address, out)
		return err
	})
}

func backUpPostgres(ctx context.Context, address string, out *pacedFile) error {
	used, err := dump(ctx, address, out)
	if out.err != nil { // pg_dump only knows of a broken pipe
		return out.err
	}
	if err != nil {
		return err
	}

	size, err := out.file.Seek(0, io.SeekCurrent)
	if err != nil {
		return err
	}
	return used.unpack(ctx, io.NewSectionReader(out.file, 0, size))
}

// dump runs pg_dump with further flags, and returns the programs that it has chosen.
func dump(ctx context.Context, address string, out io.Writer, flags ...string) (programs, error) {
	s, err := openSession(ctx, address, programsToDump)
	if err != nil {
		return programs{}, err
	}
	defer hangUp(s.conn)

	flags = append(flags, "--format=custom", "--lock-wait-timeout=60000")
	cmd := exec.CommandContext(ctx, s.programs.path("pg_dump"), flags...)
	cmd.Stdout = out
	return s.programs, s.run(ctx, cmd)
}

// CheckDump unpacks a whole dump with the programs that would load it into the server at an address.
func CheckDump(ctx context.Context, dump io.Reader, address string) error {
	s, err := openSession(ctx, address, programsToLoad)
	if err != nil {
		return err
	}
	hangUp(s.conn)

	return s.programs.unpack(ctx, dump)
}

// unpack reads a whole dump, without a server.
func (p programs) unpack(ctx context.Context, dump io.Reader) error {
	cmd := exec.CommandContext(ctx, p.path("pg_restore"), "--file=-")
	cmd.Stdin = dump

	err := run(cmd)
	if err != nil && strings.Contains(err.Error(), "unsupported version") {
		return fmt.Errorf("%w; a pg_dump newer than %d has made the backup: "+
			"load it into a new database with that version's pg_restore, and restore from that database's URL",
			err, p.major)
	}
	return err
}

// LoadDump loads a dump into an empty database, wholly or not at all. flags are those of pg_restore.
func LoadDump(ctx context.Context, dump io.Reader, address string, flags ...string) error {
	s, err := openSession(ctx, address, programsToLoad)
	if err != nil {
		return err
	}
	defer hangUp(s.conn)

	cmd := exec.CommandContext(ctx, s.programs.path("pg_restore"), append(flags, "--single-transaction")...)
	cmd.Stdin = dump
	return s.run(ctx, cmd)
}

// session is a connection that no pooler shares, and the programs that fit its server.
type session struct {
	conn     *pgx.Conn
	programs programs
}

// openSession connects to a server. choose is programsToDump or programsToLoad. The caller hangs up.
func openSession(
	ctx context.Context, address string, choose func(map[int]programs, int) (programs, error),
) (_ session, err error) {
	installed := installedPrograms(ctx)

	conn, err := connect(ctx, address)
	if err != nil {
		return session{}, err
	}
	defer func() {
		if err != nil {
			hangUp(conn)
		}
	}()

	if err := refusePooler(ctx, conn, address); err != nil {
		return session{}, err
	}

	var server int
	const major = "SELECT current_setting('server_version_num')::integer / 10000"
	if err := conn.QueryRow(ctx, major).Scan(&server); err != nil {
		return session{}, err
	}

	chosen, err := choose(installed, server)
	return session{conn, chosen}, err
}

// run gives the session's connection to a program, and waits for the end of that program.
func (s session) run(ctx context.Context, cmd *exec.Cmd) error {
	relay, err := startRelay(ctx, s.conn.PgConn())
	if err != nil {
		return err
	}
	defer relay.stop()

	cmd.Args = append(cmd.Args, "--no-password", "--dbname="+relay.address())
	cmd.Env = relay.environ()
	return run(cmd)
}

func run(cmd *exec.Cmd) error {
	var said bytes.Buffer
	cmd.Stderr = &said

	switch err := cmd.Run(); {
	case err == nil:
		return nil
	case said.Len() > 0:
		first, _, _ := strings.Cut(said.String(), "\n") // the details may quote a row
		return errors.New(first)
	default:
		return fmt.Errorf("%s: %w", cmd.Args[0], err)
	}
}
