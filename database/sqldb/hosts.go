package sqldb

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/otpd/otpd/database"
)

// A machine that is lost neither refuses nor closes a connection. It only costs time.

// The time for a connection to one host, unless the address has connect_timeout.
const (
	onlyHostTimeout = 5 * time.Second
	hostTimeout     = 3 * time.Second // of several
)

// ConnectTime returns how long [Open] may need to connect if it has to wait for each host of an address in turn. It is 0 for SQLite and for a
// malformed address.
func ConnectTime(address string) time.Duration {
	if !strings.HasPrefix(address, "postgres") {
		return 0
	}
	config, err := parseAddress(address)
	if err != nil {
		return 0
	}
	c := &config.ConnConfig.Config
	return time.Duration(len(hostsOf(c))) * connectTimeout(c)
}

func connectTimeout(c *pgconn.Config) time.Duration {
	if len(hostsOf(c)) > 1 {
		return cmp.Or(c.ConnectTimeout, hostTimeout)
	}
	return cmp.Or(c.ConnectTimeout, onlyHostTimeout)
}

// targetsOf returns what the driver tries, in order. A host may be there twice: with TLS and without.
func targetsOf(c *pgconn.Config) []*pgconn.FallbackConfig {
	return append([]*pgconn.FallbackConfig{{Host: c.Host, Port: c.Port, TLSConfig: c.TLSConfig}}, c.Fallbacks...)
}

// hostPort returns host:port, or the path of a socket.
func hostPort(host string, port uint16) string {
	_, address := pgconn.NetworkAddress(host, port)
	return address
}

// hostsOf returns the hosts of an address, with their ports.
func hostsOf(c *pgconn.Config) (hosts []string) {
	for _, t := range targetsOf(c) {
		hosts = append(hosts, hostPort(t.Host, t.Port))
	}
	return slices.Compact(hosts)
}

// seekPrimary makes an address with several hosts lead to the primary, unless it sets target_session_attrs, and reports whether it did.
// The driver's default is the first host that answers, and after a failover that is a standby.
func seekPrimary(c *pgconn.Config, address string) bool {
	seeks := len(hostsOf(c)) > 1 && c.ValidateConnect == nil && !strings.Contains(address, "target_session_attrs")
	if seeks {
		c.ValidateConnect = pgconn.ValidateConnectTargetSessionAttrsPrimary
	}
	return seeks
}

// preferWritable returns the validation for one connection that takes the first host that accepts writes, or else the first primary.
func preferWritable() pgconn.ValidateConnectFunc {
	var readOnly string // the address of that primary
	return func(ctx context.Context, conn *pgconn.PgConn) error {
		err := pgconn.ValidateConnectTargetSessionAttrsReadWrite(ctx, conn)
		address := conn.Conn().RemoteAddr().String()
		if !errors.Is(err, pgconn.ErrReadOnlyConnection) || readOnly != "" && readOnly != address {
			return err
		}
		// Only this function can make the error by which the driver comes back to a host. It returns one for a primary.
		if err = pgconn.ValidateConnectTargetSessionAttrsPreferStandby(ctx, conn); err == nil {
			return pgconn.ErrStandbyConnection
		}
		readOnly = address
		return err
	}
}

// seekWritable looks for a host that accepts writes, after the last one has refused one, and moves the pool there. It does so in the
// background: if each new connection did, a silent host would hold up the reads that the last one still serves.
func (p *postgres) seekWritable() {
	if p.seekUntil == nil || !p.seeking.CompareAndSwap(false, true) {
		return
	}
	go func() {
		defer p.seeking.Store(false)
		c := &p.pool.Config().ConnConfig.Config
		c.ValidateConnect = pgconn.ValidateConnectTargetSessionAttrsReadWrite
		p.last.first(c)
		if conn, err := pgconn.ConnectConfig(p.seekUntil, c); err == nil {
			_ = conn.Close(p.seekUntil)
			p.pool.Reset()
		}
	}()
}

// lastHost is the host to which the last connection was made, as hostsOf has it.
type lastHost struct{ atomic.Value }

// first changes the configuration of one connection, so that it tries that host first, and notes the one that it gets. An address
// that accepts any server keeps its order, which is its only way back from a standby.
func (l *lastHost) first(c *pgconn.Config) {
	if c.ValidateConnect == nil {
		return
	}
	var targets, others []*pgconn.FallbackConfig
	last := l.Load()
	for _, t := range targetsOf(c) {
		if hostPort(t.Host, t.Port) == last {
			targets = append(targets, t)
		} else {
			others = append(others, t)
		}
	}
	targets = append(targets, others...)
	c.Host, c.Port, c.TLSConfig, c.Fallbacks = targets[0].Host, targets[0].Port, targets[0].TLSConfig, targets[1:]

	// The driver does not say which host it has chosen. It is the one whose address was dialed last.
	var dialed atomic.Value // requests to cancel a statement dial, too
	lookup, dial, ips := c.LookupFunc, c.DialFunc, map[string][]string{}
	c.LookupFunc = func(ctx context.Context, host string) (_ []string, err error) {
		ips[host], err = lookup(ctx, host)
		return ips[host], err
	}
	c.DialFunc = func(ctx context.Context, network, address string) (net.Conn, error) {
		dialed.Store(address)
		return dial(ctx, network, address)
	}
	c.AfterConnect = func(context.Context, *pgconn.PgConn) error {
		for _, t := range targets {
			isDialed := func(host string) bool { return hostPort(host, t.Port) == dialed.Load() }
			if isDialed(t.Host) || slices.ContainsFunc(ips[t.Host], isDialed) {
				l.CompareAndSwap(last, hostPort(t.Host, t.Port)) // unless a better one was found meanwhile
				break
			}
		}
		return nil
	}
}

// keepAlive takes libpq's parameters for TCP keepalives out of those for the server, which would refuse them, and returns a dialer
// that heeds them. It returns nil if there are none.
func keepAlive(params map[string]string) (*net.Dialer, error) {
	given := map[string]int{}
	for _, name := range []string{"keepalives", "keepalives_idle", "keepalives_interval", "keepalives_count"} {
		text, ok := params[name]
		if !ok {
			continue
		}
		n, err := strconv.ParseUint(text, 10, 31)
		if err != nil {
			return nil, fmt.Errorf("%s: want a whole number, 0 or more", name)
		}
		given[name] = int(n)
		delete(params, name)
	}
	if len(given) == 0 {
		return nil, nil
	}
	if on, ok := given["keepalives"]; ok && on == 0 {
		return &net.Dialer{KeepAlive: -1}, nil
	}
	return &net.Dialer{KeepAliveConfig: net.KeepAliveConfig{
		Enable: true, Count: given["keepalives_count"],
		Idle: time.Duration(given["keepalives_idle"]) * time.Second, Interval: time.Duration(given["keepalives_interval"]) * time.Second,
	}}, nil
}

const percentEncode = "percent-encode special characters in the password and other parts: @ as %40, / as %2F, ? as %3F, & as %26, = as %3D, % as %25, space as %20"

var (
	errAmbiguous = errors.New("it is unclear where the password in the URL ends: " + percentEncode)
	errNoURL     = errors.New("the URL cannot be parsed: " + percentEncode)
)

// parseAddress parses the URL of a PostgreSQL database. Its errors do not quote the URL: in a malformed one, any part may belong
// to the password.
func parseAddress(address string) (*pgxpool.Config, error) {
	if ambiguous(address) {
		return nil, errAmbiguous
	}
	if err := checkCertificates(address); err != nil {
		return nil, err
	}

	config, err := pgxpool.ParseConfig(address)
	if err == nil {
		dialer, err := keepAlive(config.ConnConfig.RuntimeParams)
		if dialer != nil {
			config.ConnConfig.DialFunc = dialer.DialContext
		}
		return config, err
	}
	parse, ok := errors.AsType[*pgconn.ParseConfigError](err)
	if !ok {
		return nil, err
	}
	bare := *parse
	bare.ConnString = ""
	why := strings.TrimPrefix(bare.Error(), "cannot parse ``: ")
	if strings.HasPrefix(why, "failed to parse as") { // the rest quotes the part at fault
		return nil, errNoURL
	}
	return nil, errors.New(why)
}

// freeText lists the parameters whose values may contain an unescaped @.
var freeText = []string{
	"user", "password", "dbname", "database", "host", "role", "options", "application_name", "search_path", "krbspn",
	"passfile", "service", "servicefile", "sslcert", "sslkey", "sslpassword", "sslrootcert",
}

// ambiguous reports whether the driver might take a piece of the password for a host or a database, and so send it to a name
// server and print it in errors. The driver ends the password at the first @, and sees no password if a / comes before that.
func ambiguous(address string) bool {
	_, rest, ok := strings.Cut(address, "://")
	if !ok {
		return false
	}
	mayHavePassword := strings.Contains(rest[:strings.LastIndex(rest, "@")+1], ":")
	if i := strings.IndexAny(rest, "@/"); i >= 0 && rest[i] == '@' {
		_, query, _ := strings.Cut(rest[:i], "?")
		if slices.ContainsFunc(strings.Split(query, "&"), isFreeText) {
			return true // host?password=a@b
		}
		rest = rest[i+1:]
	}
	if !mayHavePassword {
		return false
	}
	place, query, _ := strings.Cut(rest, "?")
	return strings.Contains(place, "@") || slices.ContainsFunc(strings.Split(query, "&"), func(pair string) bool {
		return strings.Contains(pair, "@") && !isFreeText(pair)
	})
}

// isFreeText reports whether key=value sets one of freeText.
func isFreeText(pair string) bool {
	key, _, ok := strings.Cut(pair, "=")
	key, err := url.PathUnescape(key)
	return ok && err == nil && slices.Contains(freeText, key)
}

// A pooler like PgBouncer in transaction mode gives each transaction another connection to the server. Named prepared statements,
// the default of the driver, are then missing or already exist. So behind a pooler only the descriptions of statements are
// cached, which costs the server a parse for each statement.

// execMode is the parameter of an address that selects how the driver runs statements.
// It is respected unless it cannot work.
const execMode = "default_query_exec_mode"

// errPooled ends the first connection that turns out to use a pooler.
var errPooled = errors.New("the connection goes through a pooler")

// replaceUnusableMode turns the settings that hosts of poolers advise into the mode that otpd uses behind one. In the
// modes exec and simple_protocol, the driver does not learn the types of parameters, and so cannot encode them.
func replaceUnusableMode(c *pgx.ConnConfig) {
	mode := c.DefaultQueryExecMode
	untyped := mode == pgx.QueryExecModeExec || mode == pgx.QueryExecModeSimpleProtocol
	if untyped || (mode == pgx.QueryExecModeCacheStatement && c.StatementCacheCapacity <= 0) {
		c.DefaultQueryExecMode = pgx.QueryExecModeCacheDescribe
	}
	if c.DescriptionCacheCapacity <= 0 {
		c.DescriptionCacheCapacity = 512 // the driver's default; this cache leaves nothing on the server
	}
}

// heedPooler lets the connections of a pool find out whether they use a pooler. config has a BeforeConnect.
func heedPooler(config *pgxpool.Config, address string) {
	replaceUnusableMode(config.ConnConfig)
	modeIsChosen := strings.Contains(address, execMode)

	var pooled atomic.Bool
	before := config.BeforeConnect
	config.BeforeConnect = func(ctx context.Context, c *pgx.ConnConfig) error {
		if pooled.Load() {
			c.DefaultQueryExecMode = pgx.QueryExecModeCacheDescribe
		}
		return before(ctx, c)
	}
	config.AfterConnect = func(ctx context.Context, conn *pgx.Conn) error {
		// The connection's mode counts, and not the flag, which may be newer than the connection.
		keepsMode := modeIsChosen || conn.Config().DefaultQueryExecMode == pgx.QueryExecModeCacheDescribe
		if encoding := conn.PgConn().ParameterStatus("client_encoding"); encoding != "UTF8" && !keepsMode {
			return fmt.Errorf("%w: the database must be UTF-8, and its connection has the encoding %s: "+
				"use CREATE DATABASE name ENCODING 'UTF8' TEMPLATE template0", database.ErrAddress, encoding)
		}

		proxied, err := IsProxied(ctx, conn)
		if err != nil || !proxied {
			return err
		}
		if keepsMode {
			conn.PgConn().CustomData()[pooledKey] = true
			return nil
		}
		pooled.Store(true)
		return errPooled
	}
}
