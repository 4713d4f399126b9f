package daemon

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/database/sqldb"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/daemon/backup"
	"github.com/otpd/otpd/internal/transport"
)

// Check finds what Start would refuse, except for what only the running daemons can tell, and changes nothing. What may be intended,
// or may have changed when the daemon starts, is returned as notices. Errors wrap ErrConfig.
// With the setting user, the process becomes that user, to see what the daemon would.
func Check(ctx context.Context, cfg Config) (notices []string, err error) {
	return CheckWith(ctx, cfg, Hosted{})
}

// CheckWith is Check for StartWith.
func CheckWith(ctx context.Context, cfg Config, game Hosted) (notices []string, err error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	if err := cfg.checkLedgerKeep(); err != nil && !cfg.Dev {
		return nil, &settingError{"ledger_keep", err}
	}
	notices = cfg.Warnings()
	if cfg.User != "" {
		if err := checkUser(cfg); err != nil {
			return notices, err
		}
	}
	var schema *do.Schema
	if cfg.Schema != "" {
		read, _, said, err := ReadSchema(cfg.Schema)
		if err != nil {
			return nil, fmt.Errorf("schema: %w: %w", err, ErrConfig)
		}
		schema = read
		for _, n := range said {
			notices = append(notices, n.String())
		}
	}
	if !cfg.issues() {
		var cert *certified
		if cert, err = certificate(cfg, time.Now()); err == nil {
			err = cert.expired(time.Now())
		}
	}
	if err == nil {
		err = checkFiles(cfg)
	}
	if err == nil {
		err = checkAddresses(cfg)
	}
	if err == nil {
		_, err = examineStart(ctx, cfg, game.ImpliedDev, time.Now())
	}
	if err == nil {
		err = checkDatabase(ctx, cfg, game, schema, func(notice string) { notices = append(notices, notice) })
	}
	if err == nil && !cfg.Dev {
		err = checkBackupCanBeMade(ctx, cfg)
	}
	if errors.Is(err, database.ErrUnavailable) || errors.Is(err, sqldb.ErrOlderDaemons) {
		notices, err = append(notices, fmt.Sprintf("otpd run would wait, see db_wait: %v", err)), nil
	}
	switch {
	case err == nil || errors.Is(err, ErrConfig):
	case strings.Contains(err.Error(), "\n"): // its last line is a command to copy
		err = namedError{errors.Join(err, ErrConfig), err.Error()}
	default:
		err = fmt.Errorf("%w: %w", err, ErrConfig)
	}
	return notices, err
}

// checkUser checks the ports of listen with the privileges that the process has, and then drops these.
func checkUser(cfg Config) error {
	user := cfg.User
	cfg.User, cfg.Bus, cfg.Admin = "", "", ""
	if err := checkAddresses(cfg); err != nil {
		return fmt.Errorf("%w: %w", err, ErrConfig)
	}
	if err := transport.DropPrivileges(user); err != nil {
		return &settingError{"user", err}
	}
	return nil
}

// checkFiles checks the directories, and the files that must be in the data directory if it exists.
func checkFiles(cfg Config) error {
	if err := canWrite(cfg.Data); err != nil {
		return fmt.Errorf("data directory: %w", err)
	}
	if cfg.BackupEvery > 0 && !cfg.Dev {
		if err := canWrite(cfg.BackupFolder()); err != nil {
			return fmt.Errorf("backup_dir: %w", err)
		}
	}
	if cfg.Record != "" {
		if err := canWrite(cfg.Record); err != nil {
			return fmt.Errorf("record: %w", err)
		}
	}
	return nil
}

// checkBackupCanBeMade returns why the regular backups or their uploads would fail. Neither would stop a start.
func checkBackupCanBeMade(ctx context.Context, cfg Config) error {
	if cfg.BackupEvery > 0 && cfg.DB != "" {
		err := backup.CheckSame(ctx, cfg.DB, cfg.DirectDatabase())
		if err == nil {
			err = backup.Check(ctx, cfg.DirectDatabase())
		}
		if err != nil { // not wrapped, since no start waits for db_direct
			return fmt.Errorf("no backup could be made: %s; to run without backups, set backup_every to 0", err.Error())
		}
	}

	if err := CheckBucket(ctx, cfg); err != nil {
		return fmt.Errorf("backup_to: %w", err)
	}
	return nil
}

// canWrite returns why a directory cannot be written to or created.
func canWrite(dir string) error {
	info, err := os.Stat(dir)
	if errors.Is(err, os.ErrNotExist) && filepath.Dir(dir) != dir {
		return canWrite(filepath.Dir(dir))
	}
	if err != nil {
		return err
	}
	if !info.IsDir() {
		return fmt.Errorf("%s is not a directory", dir)
	}
	f, err := os.CreateTemp(dir, ".otpd-check-")
	if err != nil {
		return err
	}
	return errors.Join(f.Close(), os.Remove(f.Name()))
}

// checkAddresses binds all addresses. If a daemon is using the data directory, it may already have them, so only the hosts are
// checked.
func checkAddresses(cfg Config) error {
	unlock, err := Lock(cfg.Data)
	switch {
	case errors.Is(err, ErrLocked):
		all := cfg.endpoints(0)
		for i := range all {
			all[i].Port = 0
		}
		cfg.Listen = transport.JoinEndpoints(all)
		for _, a := range []*string{&cfg.Bus, &cfg.Admin} {
			if host, _, err := net.SplitHostPort(*a); err == nil {
				*a = net.JoinHostPort(host, "0")
			}
		}
	case errors.Is(err, os.ErrNotExist): // it will be created
	case err != nil:
		return fmt.Errorf("data directory: %w", err)
	default:
		defer func() { _ = unlock() }()
	}
	return free(cfg)
}

// free returns an error if this process cannot listen on an address. With the setting user, those of listen were tried before.
func free(cfg Config) (err error) {
	var taken []io.Closer
	defer func() {
		for _, c := range taken {
			err = errors.Join(err, c.Close())
		}
	}()
	for i := 0; i < cfg.agents() && cfg.User == ""; i++ {
		sockets, err := (&transport.ListenConfig{Addr: transport.JoinEndpoints(cfg.endpoints(i))}).Bind()
		if err != nil {
			return fmt.Errorf("listen: %w", err)
		}
		taken = append(taken, sockets)
	}
	for _, a := range []struct{ key, addr string }{{"bus", cfg.busAddress()}, {"admin", cfg.Admin}} {
		if a.addr == "" {
			continue
		}
		l, err := net.Listen("tcp", a.addr)
		if err != nil {
			return fmt.Errorf("%s: %w", a.key, err)
		}
		taken = append(taken, l)
	}
	return nil
}

// examineTime is how long a check waits for a database.
const examineTime = 5 * time.Second

// checkDatabase checks whether the daemon could use the database, and whether the schema and the game fit its contents.
// A missing or empty SQLite file is a new database.
func checkDatabase(ctx context.Context, cfg Config, game Hosted, schema *do.Schema, warn func(string)) (err error) {
	address := cfg.DB
	if address == "" {
		path := filepath.Join(cfg.Data, DatabaseFile)
		if info, err := os.Stat(path); errors.Is(err, os.ErrNotExist) || err == nil && info.Size() == 0 {
			return checkNewDatabase(cfg, game)
		}
		address = "sqlite:" + path
	}
	ctx, cancel := context.WithTimeout(ctx, sqldb.ConnectTime(address)+examineTime)
	defer cancel()
	b, ready, err := sqldb.Examine(ctx, address)
	if err != nil {
		return fmt.Errorf("db: %w", err)
	}
	defer func() { err = errors.Join(err, b.Close()) }()
	if !ready {
		return checkNewDatabase(cfg, game)
	}
	if err := b.Probe(ctx); err != nil {
		return fmt.Errorf("db: %w", err)
	}
	classes, own, err := b.MissingPrivileges(ctx)
	if err != nil {
		return fmt.Errorf("db: %w", err)
	}
	if len(classes) > 0 {
		return fmt.Errorf("db: %w: grant the role %s", database.ErrDenied, strings.Join(append(classes, own...), "; "))
	}
	if len(own) > 0 { // a daemon starts without them, and may never need them
		warn("db: privileges are missing: grant the role " + strings.Join(own, "; "))
	}
	d := &Daemon{given: cfg, cfg: cfg, backend: b, game: game}
	made, err := d.storedPartitions(ctx)
	if err != nil {
		return err
	}
	if made != int(cfg.Partitions) {
		warn(fmt.Sprintf("%s, %d", partitionsIgnored, made))
	}
	if !cfg.Cluster {
		err = d.alone(ctx)
	} else if err = d.openAuthority(ctx); err == nil {
		err = d.sameShards(ctx)
	}
	if err != nil {
		return err
	}
	if _, err := d.readLevel(ctx); err != nil {
		return err
	}
	return d.checkClasses(ctx, schema)
}

// checkClasses returns why the database would refuse the configured schema, which may be nil, or the game.
func (d *Daemon) checkClasses(ctx context.Context, schema *do.Schema) error {
	if d.cfg.forgives() {
		usage, err := d.backend.Usage(ctx)
		if err != nil {
			return fmt.Errorf("db: %w", err)
		}
		if !usage.Production || (!d.game.ImpliedDev && d.cfg.DB == "") { // see guardData
			return nil
		}
		d.cfg.Migrate = "manual"
	}

	if schema != nil {
		if err := d.checkSchema(ctx, schema); err != nil {
			return fmt.Errorf("schema: %w", err)
		}
	}
	for _, a := range d.game.AIs {
		d.ais = append(d.ais, &runningAI{HostedAI: a})
	}
	return d.gameFits(ctx)
}

// checkNewDatabase returns an error if a game needs tables, and the daemon may not create them.
func checkNewDatabase(cfg Config, game Hosted) error {
	if game.Schema == nil || game.Guest || !cfg.manual() {
		return nil
	}

	if slices.ContainsFunc(game.Schema.Classes(), func(c *do.Class) bool { return len(c.Stored()) > 0 }) {
		return errors.New("game: the database is new: run otpd migrate up first, or set migrate to auto")
	}
	return nil
}

// tcpPort is a TCP port that a setting claims.
type tcpPort struct {
	key  string
	what string // for messages
	host string
	port int // 0: the system chooses
}

// portOf returns the port at an offset from that of a valid address.
func portOf(key, what, address string, offset int) tcpPort {
	host, text, _ := net.SplitHostPort(address)
	port, _ := strconv.Atoi(text)
	if port != 0 {
		port += offset
	}
	if host == "localhost" {
		host = "127.0.0.1"
	}
	return tcpPort{key, what, host, port}
}

// collides reports whether only one of two ports can be bound.
func (p tcpPort) collides(q tcpPort) bool {
	everywhere := func(host string) bool { return unnamed(net.JoinHostPort(host, "0")) }
	return p.port != 0 && p.port == q.port && (p.host == q.host || everywhere(p.host) || everywhere(q.host))
}

// requiredPorts returns the TCP ports without which the daemon cannot start.
func (c *Config) requiredPorts() []tcpPort {
	ports := []tcpPort{portOf("bus", "bus", c.busAddress(), 0)}
	if c.Cluster {
		ports = append(ports, portOf("bus", "the cluster (the port after that of bus)", c.busAddress(), 1))
	}
	return append(ports, portOf("admin", "admin", c.Admin, 0))
}

// checkPorts refuses required ports that cannot all be bound.
func (c *Config) checkPorts() error {
	ports := append(c.requiredPorts(), c.listenPorts()...)
	for i, p := range ports {
		if p.port > 65535 {
			return &settingError{p.key, fmt.Errorf("%s would need port %d: choose a lower one", p.what, p.port)}
		}
		for _, q := range ports[:i] {
			if p.collides(q) {
				return &settingError{p.key, fmt.Errorf("port %d is also used by %s: choose another one", p.port, q.what)}
			}
		}
	}
	return nil
}

// Warnings describes valid settings that do not have their full effect because of others.
func (c *Config) Warnings() (warnings []string) {
	for i := range c.agents() {
		agent := portOf("listen", "", c.endpoints(i)[0].HostPort(), 0)
		for _, p := range c.requiredPorts() {
			if agent.collides(p) {
				warnings = append(warnings, fmt.Sprintf("agents: agent %d of %d has no WebSocket, because TCP port %d is used by %s: move listen or %s",
					i+1, c.Agents, p.port, p.what, p.key))
			}
		}
	}
	if c.lacksCertificate() && c.PlainFrom != "" {
		warnings = append(warnings, "plain_from: passwords and tokens are not encrypted: set domain for a certificate")
	}
	if c.States != 0 {
		warnings = append(warnings, "states: this setting has no effect: one state server has the whole world, unless shards is set")
	}
	return warnings
}
