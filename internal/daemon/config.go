package daemon

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/otpd/otpd/internal/rules/bypass"
	"github.com/otpd/otpd/internal/transport"
	"github.com/otpd/otpd/messagedirector"
)

// Config has all settings of an operator. The same struct defines the YAML file (keys in lower case with underscores), the OTPD_*
// environment and the flags of `otpd run`. A flag overrides the environment, which overrides the file, which overrides the
// default.
//
// Settings with the tag live can change while the daemon runs: see Reload. The tag list marks values that are separated by commas,
// path marks names of files, and secret says what Show hides.
type Config struct {
	Listen       string        `yaml:"listen" default:"127.0.0.1:7198" env:"OTPD_LISTEN" list:"" help:"Address where game clients connect: QUIC and WebTransport on UDP, WebSocket on TCP. :PORT means all interfaces. Separate several addresses with commas; tcp://HOST:PORT and tls://HOST:PORT speak JSON lines."`
	User         string        `yaml:"user" env:"OTPD_USER" help:"Start as root, bind the ports of listen, then switch to this user: a name, a number or UID:GID. Empty: do not switch."`
	Public       string        `yaml:"public" env:"OTPD_PUBLIC" help:"In a cluster: the host:port where players reach this daemon, or its URL behind a reverse proxy, such as https://example.com/game/one/. Other daemons redirect players there. Empty: the host of bus with the port of listen."`
	NodeName     string        `yaml:"node_name" env:"OTPD_NODE_NAME" help:"Name of this daemon, or of a game that joins one, in otpd status, logs and metrics: up to 63 letters, digits, dots, hyphens and underscores. Empty: the host name for a daemon, and the game's name for a game."`
	Data         string        `yaml:"data" default:"otpd-data" env:"OTPD_DATA" path:"" help:"Data directory, for the SQLite database, the world file, keys and the join URL."`
	DB           string        `yaml:"db" env:"OTPD_DB" secret:"password" help:"Database: a postgres:// URL, or empty for SQLite in the data directory."`
	DBDirect     string        `name:"db-direct" yaml:"db_direct" env:"OTPD_DB_DIRECT" secret:"password" help:"If db leads to a pooler such as PgBouncer: a postgres:// URL that leads directly to the same database, for backups and restores. Empty: db."`
	DBWait       time.Duration `yaml:"db_wait" default:"30s" env:"OTPD_DB_WAIT" help:"How long to wait at startup for a database that is not up yet, or that is read-only; 0: do not wait. At shutdown, a daemon of a cluster that can neither hand over nor save its shards waits this long, and at least 5s."`
	WriteEvery   time.Duration `yaml:"write_every" default:"10ms" env:"OTPD_WRITE_EVERY" help:"How often changed rows are written to the database; at most 1s. A longer interval saves CPU, but queries see older rows, and a power cut loses more of what ticks, timers and events have changed. Calls and Commit do not wait longer for it. 0: 10ms."`
	ReportEvery  time.Duration `yaml:"report_every" default:"100ms" env:"OTPD_REPORT_EVERY" help:"How often a game tells the state server where an object is that keeps moving; from 100ms to 1s. Players still get each step. A longer interval lets a shard hold more players, but other processes see older positions, and a crash of the game takes more steps back. 0: the default."`
	Migrate      string        `yaml:"migrate" enum:"auto,manual," default:"" env:"OTPD_MIGRATE" help:"How the tables, columns and indexes for the game's schema are created: auto, by the daemon; manual, by otpd migrate up. Empty: manual, but with dev the daemon migrates and accepts any change to a class."`
	Cert         string        `yaml:"cert" env:"OTPD_CERT" path:"" live:"" help:"TLS certificate chain (PEM). Required unless domain, dev, cluster, proxies or plain_from is set."`
	Key          string        `yaml:"key" env:"OTPD_KEY" path:"" live:"" help:"TLS private key (PEM)."`
	Domain       string        `yaml:"domain" env:"OTPD_DOMAIN" help:"The server's DNS name, such as play.example.com. The daemon obtains and renews a certificate for it by ACME, and accepts the CA's terms of service. TCP port 443 of that name must reach listen."`
	ACMEURL      string        `name:"acme-url" yaml:"acme_url" default:"https://acme-v02.api.letsencrypt.org/directory" env:"OTPD_ACME_URL" help:"With domain: the directory URL of the certificate authority."`
	ACMEEmail    string        `name:"acme-email" yaml:"acme_email" env:"OTPD_ACME_EMAIL" help:"With domain: a contact address for the certificate authority; empty: none."`
	Dev          bool          `yaml:"dev" env:"OTPD_DEV" help:"Development mode: use a self-signed certificate, and migrate the database automatically."`
	RunJobs      bool          `yaml:"run_jobs" env:"OTPD_RUN_JOBS" help:"In dev mode: also run the jobs of data that has run in production."`
	Origins      string        `yaml:"origins" env:"OTPD_ORIGINS" list:"" help:"Comma-separated origins whose pages may connect, such as https://play.example.com or https://*.example.com. Pages from the daemon's own host always may; with a self-signed certificate, pages from this machine."`
	Proxies      string        `yaml:"proxies" env:"OTPD_PROXIES" list:"" help:"Comma-separated addresses or networks, such as 10.0.0.0/8, of trusted reverse proxies and load balancers in front of the TCP port of listen. They need no TLS, and must pass each client's address by X-Forwarded-For or the PROXY protocol, version 1 or 2."`
	PlainFrom    string        `yaml:"plain_from" env:"OTPD_PLAIN_FROM" list:"" help:"Comma-separated addresses or networks, such as Docker's gateway, whose clients may use the TCP port of listen without TLS."`
	Version      string        `yaml:"version" env:"OTPD_VERSION" help:"Game version that clients must have; empty: any."`
	Schema       string        `yaml:"schema" env:"OTPD_SCHEMA" path:"" list:"" live:"" help:"The game's classes: comma-separated .dc files, as written by otpd schema export. Empty: the first AI process supplies them."`
	Interests    string        `yaml:"interests" default:"permitted" enum:"permitted,any,visible,disabled" env:"OTPD_INTERESTS" help:"Which zones clients may open interests in: permitted, those that the parent declares open or an AI permits, which also limits where they may move; any; visible, zones below objects that they can see; disabled, none."`
	NoRelocate   bool          `yaml:"no_relocate" env:"OTPD_NO_RELOCATE" help:"Forbid clients to move the objects that they own."`
	Partitions   uint16        `yaml:"partitions" default:"16" env:"OTPD_PARTITIONS" help:"Number of partitions of the id space, 1 to 4096. It is fixed when the database is created, and limits the number of shards."`
	Shards       int           `yaml:"shards" default:"1" env:"OTPD_SHARDS" help:"Number of state servers that share the world; partition p is in shard p mod shards. It must be the same on all daemons of a cluster, and can change only while all are stopped."`
	States       int           `yaml:"states" default:"0" env:"OTPD_STATES" help:"Has no effect: see shards."`
	IdleUnload   time.Duration `yaml:"idle_unload" env:"OTPD_IDLE_UNLOAD" default:"0s" help:"Unload a stored object from memory if it has received no message for this long and no client owns it; 0: never."`
	Agents       int           `yaml:"agents" default:"1" env:"OTPD_AGENTS" help:"Number of client agents in this process. Each listens on the next port, or on a free one if the port is 0."`
	Workers      int           `yaml:"workers" default:"0" env:"OTPD_WORKERS" help:"Number of workers that share each agent's port and sessions, so that it can use several cores; at most 16. 0: one for every two cores, divided among the agents, and at most 4."`
	Bus          string        `yaml:"bus" default:"127.0.0.1:7199" env:"OTPD_BUS" help:"TCP address where AI processes and tools join. :PORT means loopback only, 0.0.0.0:PORT all interfaces; empty: no bus."`
	Cluster      bool          `yaml:"cluster" env:"OTPD_CLUSTER" help:"Run as one of several daemons that share a world. All need the same PostgreSQL database (db) and the same bus_token. The others connect to this one at the port of bus and at the next port."`
	Roles        string        `yaml:"roles" env:"OTPD_ROLES" list:"" help:"Comma-separated components of this daemon in a cluster: agent accepts clients, state hosts objects, database writes them. Empty: all three."`
	SpreadRoles  bool          `yaml:"spread_roles" env:"OTPD_SPREAD_ROLES" help:"In a cluster: spread the game's Restartable roles, such as its maps, evenly over the daemons that run the game. A role that moves is restarted, which ends its timers. Set the same on all daemons."`
	BusQueue     int           `yaml:"bus_queue" default:"512" env:"OTPD_BUS_QUEUE" help:"Maximum MiB queued for one AI process. Above it, the process is declared dead and has to rejoin."`
	BusQueues    int           `yaml:"bus_queues" default:"1024" env:"OTPD_BUS_QUEUES" help:"Maximum MiB queued for all AI processes together. Above it, the one that is furthest behind is declared dead."`
	BusToken     string        `yaml:"bus_token" env:"OTPD_BUS_TOKEN" secret:"all" list:"" help:"Credential in the join URL; empty: a random one at each start. To change it in a running cluster, give several with commas: the daemon uses the first, and accepts all."`
	Admin        string        `yaml:"admin" default:"127.0.0.1:7180" env:"OTPD_ADMIN" help:"Address of the admin port: the console and the admin API, which need a login and TLS from other machines; /metrics, /healthz, /readyz and /status; /truth and /debug/pprof, which need admin.key from other machines. :PORT means all interfaces; empty: no admin port."`
	AdminHosts   string        `yaml:"admin_hosts" env:"OTPD_ADMIN_HOSTS" list:"" help:"Comma-separated DNS names by which operators reach the console and the admin API. IP addresses, localhost and the names in the certificate always work."`
	AdminProxies string        `yaml:"admin_proxies" env:"OTPD_ADMIN_PROXIES" list:"" help:"Comma-separated addresses or networks of trusted reverse proxies in front of the admin port. They need no TLS to the daemon, and must send X-Forwarded-For and X-Forwarded-Proto: https."`
	Heartbeat    time.Duration `yaml:"heartbeat" default:"90s" env:"OTPD_HEARTBEAT" help:"Disconnect a client that is silent for longer than this (reason 345); 0: never."`
	Linger       time.Duration `yaml:"linger" default:"30s" env:"OTPD_LINGER" help:"How long a session waits for its client to reconnect; 0: it ends with the connection."`
	Drain        time.Duration `yaml:"drain" default:"20s" env:"OTPD_DRAIN" help:"How long otpd drain waits for all players to leave, and SIGTERM for those whose games handle draining. The supervisor must allow 10s more before it kills the daemon."`
	DrainTo      string        `yaml:"drain_to" env:"OTPD_DRAIN_TO" help:"The address that clients are told to go to when this daemon shuts down; empty: the same address, later."`
	PerAddress   int           `yaml:"per_address" default:"0" env:"OTPD_PER_ADDRESS" live:"" help:"Maximum concurrent connections to each agent from one IP address or IPv6 /64; more are refused with reason 1. 0: no limit. Players behind one router share an address."`
	FlushMost    time.Duration `yaml:"flush_most" default:"40ms" env:"OTPD_FLUSH_MOST" help:"Maximum time for which output to a client is batched under load. If there are still too many packets, output that consists only of latest values is batched up to three times as long. What a tick sets is never held back. 0: 40ms."`
	Beat         string        `yaml:"beat" default:"auto" env:"OTPD_BEAT" help:"Above 2,000 inputs a second, an agent reads all clients at once, which saves CPU time and lets calls wait for up to one beat. auto: before each tick that takes inputs, or else once in an input's period, and at least every 50ms. A time from 5ms to 100ms replaces that period and that limit. off: never."`
	Budget       string        `yaml:"budget" default:"auto" env:"OTPD_BUDGET" help:"Bytes a second for each client, such as 32kB, beyond which latest values come less often, far ones first. A client whose link is slower gets less. auto: only such clients are limited. off: only those that the game gives a budget."`
	World        string        `yaml:"world" default:"always" enum:"end,always,never" env:"OTPD_WORLD" help:"When objects in memory are saved to the data directory (in a cluster: to the database) for the next start: always, before anybody hears of a change, so that they survive a kill; end, at a clean shutdown; never. In a cluster, and on systems other than Linux, always means end."`
	Record       string        `yaml:"record" env:"OTPD_RECORD" path:"" help:"Directory in which every component records its inputs, for otpd replay; empty: no recording."`
	History      string        `yaml:"history" env:"OTPD_HISTORY" help:"How long changes of objects are kept in memory, for otpd history and the console, such as 10m; 0: not at all. Empty: 10m with dev, otherwise 0."`
	HistoryMiB   int           `name:"history-mib" yaml:"history_mib" default:"64" env:"OTPD_HISTORY_MIB" help:"Maximum MiB of the history. Above it, the oldest changes are dropped early."`
	BackupEvery  time.Duration `yaml:"backup_every" default:"1d" env:"OTPD_BACKUP_EVERY" help:"How often the daemon makes a backup, such as 1d for each midnight in UTC; 0: never. Dev mode makes none, and in a cluster only the leader does."`
	BackupKeep   int           `yaml:"backup_keep" default:"7" env:"OTPD_BACKUP_KEEP" help:"The most regular backups that are kept, in the folder and in the bucket: the latest, and some of earlier days and weeks. The folder has fewer if its disk is short of room. Those of otpd backup are never removed. 0: 7."`
	BackupDir    string        `yaml:"backup_dir" env:"OTPD_BACKUP_DIR" path:"" help:"Folder for backups. Empty: backups in the data directory."`
	BackupTo     string        `yaml:"backup_to" env:"OTPD_BACKUP_TO" secret:"login" help:"A bucket that gets an encrypted copy of each backup, as s3://BUCKET/PREFIX. Its credentials, endpoint and region come from the usual AWS variables. Empty: backups stay on this machine."`
	BackupKey    string        `name:"backup-public-key" yaml:"backup_public_key" env:"OTPD_BACKUP_PUBLIC_KEY" secret:"all" help:"With backup_to: the public key for which backups are encrypted. otpd backup --new-key prints one, and the secret key that a restore asks for."`
	LedgerKeep   time.Duration `yaml:"ledger_keep" default:"30d" env:"OTPD_LEDGER_KEEP" help:"How long the database keeps the entries of the ledger, and the jumps of sums, such as 180d; at least 1d without dev. The database remembers it, and a daemon that is not given it uses that."`
	Sums         string        `yaml:"sums" env:"OTPD_SUMS" list:"" help:"Comma-separated totals over all rows of the database, with the change between two counts that raises an alarm, such as gold=Avatar.Gold+Chest.Gold alarm 5%. Set the same on all daemons."`
	SumsEvery    time.Duration `yaml:"sums_every" default:"10s" env:"OTPD_SUMS_EVERY" help:"How often sums are counted. A count of large tables is followed by a pause of 50 times its length."`
	LogLevel     string        `yaml:"log_level" default:"info" enum:"debug,info,warn,error" env:"OTPD_LOG_LEVEL" live:"" help:"Minimum log level: debug, info, warn or error."`
	LogFormat    string        `yaml:"log_format" default:"auto" enum:"auto,text,json" env:"OTPD_LOG_FORMAT" help:"auto (coloured text on a terminal, else JSON), text or json."`
}

// ErrConfig is wrapped by every error about a setting.
var ErrConfig = errors.New("bad configuration")

// settingError is an error about the value of one key.
type settingError struct {
	key string
	err error
}

func (e *settingError) Error() string   { return fmt.Sprintf("%s: %v: %v", e.key, e.err, ErrConfig) }
func (e *settingError) Unwrap() []error { return []error{e.err, ErrConfig} }

// nodeName matches what can be typed as an argument, and printed in a table.
var nodeName = regexp.MustCompile(`^[\w.-]{0,63}$`)

// name names this daemon for people.
func (c *Config) name() string { return cmp.Or(c.NodeName, hostname()) }

// minHeartbeat is the shortest heartbeat. Below it, ordinary delays in the network eject healthy clients.
const minHeartbeat = 100 * time.Millisecond

// Validate checks settings that depend on each other. Errors wrap ErrConfig and name the key.
func (c *Config) Validate() error {
	bad := func(key, format string, args ...any) error {
		return &settingError{key, fmt.Errorf(format, args...)}
	}
	if err := c.checkListen(); err != nil {
		return bad("listen", "%w", err)
	}
	for _, a := range []struct{ key, addr string }{{"bus", c.Bus}, {"admin", c.Admin}, {"public", c.Public}} {
		if a.addr == "" || a.key == "public" && transport.IsURL(a.addr) {
			continue
		}
		_, port, err := net.SplitHostPort(a.addr)
		if err != nil {
			return bad(a.key, "%q is not a host:port", a.addr)
		}
		if _, err := strconv.ParseUint(port, 10, 16); err != nil {
			return bad(a.key, "%q: the port is not a number up to 65535", a.addr)
		}
	}
	for _, o := range c.origins() {
		if err := transport.CheckOrigin(o); err != nil {
			return bad("origins", "%w", err)
		}
	}
	if key, err := c.checkEdge(); err != nil {
		return bad(key, "%w", err)
	}
	if key, err := c.checkAdmin(); err != nil {
		return bad(key, "%w", err)
	}
	if key, err := c.checkACME(); err != nil {
		return bad(key, "%w", err)
	}
	if key, err := c.checkWatching(); err != nil {
		return bad(key, "%w", err)
	}
	if key, err := c.checkBackups(); err != nil {
		return bad(key, "%w", err)
	}
	if err := c.checkRoles(); err != nil {
		return bad("roles", "%w", err)
	}
	for _, d := range []struct {
		key string
		is  time.Duration
	}{{"db_wait", c.DBWait}, {"idle_unload", c.IdleUnload}, {"heartbeat", c.Heartbeat}, {"linger", c.Linger}, {"drain", c.Drain}} {
		if d.is < 0 {
			return bad(d.key, "%v is negative", d.is)
		}
	}
	switch {
	case c.Data == "":
		return bad("data", "it is empty")
	case !nodeName.MatchString(c.NodeName):
		return bad("node_name", "%q is not a name of up to 63 letters, digits, dots, hyphens and underscores", c.NodeName)
	case c.Partitions < 1 || c.Partitions > 4096:
		return bad("partitions", "%d is not between 1 and 4096", c.Partitions)
	case c.Shards < 1 || c.Shards > int(c.Partitions)+1:
		return bad("shards", "%d is not between 1 and %d: a shard needs one of the partitions 0 to %d", c.Shards, c.Partitions+1, c.Partitions)
	case c.Agents < 1 || c.Agents > 64:
		return bad("agents", "%d is not between 1 and 64", c.Agents)
	case c.Workers < 0 || c.Workers > maxWorkers:
		return bad("workers", "%d is not between 1 and %d, or 0 to go by the number of cores", c.Workers, maxWorkers)
	case c.WriteEvery < 0 || c.WriteEvery > time.Second:
		return bad("write_every", "%v is not between 0 and 1s", c.WriteEvery)
	case c.ReportEvery != 0 && (c.ReportEvery < bypass.MinReportInterval || c.ReportEvery > bypass.MaxReportInterval):
		return bad("report_every", "%v is not between 100ms and 1s", c.ReportEvery)
	case c.lastPort() > 65535:
		return bad("agents", "each listens on the next port, up to %d", c.lastPort())
	case (c.Cert == "") != (c.Key == ""):
		return bad("cert", "set both cert and key, or neither")
	case c.lacksCertificate() && len(words(c.PlainFrom)) == 0:
		return bad("cert", "no certificate: set cert and key, or dev for a self-signed one, "+
			"or domain for one from Let's Encrypt, or proxies behind a reverse proxy, "+
			"or plain_from to serve players without encryption")
	case c.Cluster && c.DB == "":
		return bad("cluster", "a cluster needs PostgreSQL: set db to its postgres:// URL")
	case c.Cluster && len(c.tokens()) == 0:
		return bad("cluster", "a cluster needs bus_token: set the same one on all daemons")
	case c.Cluster && unnamed(c.busAddress()):
		return bad("cluster", "bus is %q: set it to the address at which the other daemons reach this one", c.Bus)
	case c.BusQueue < 0 || c.BusQueue > maxMiB:
		return bad("bus_queue", "%d is not between 1 and %d", c.BusQueue, maxMiB)
	case c.BusQueues < c.BusQueue || c.BusQueues > maxMiB:
		return bad("bus_queues", "%d is not between bus_queue (%d) and %d", c.BusQueues, c.BusQueue, maxMiB)
	case c.checkTokens() != nil:
		return bad("bus_token", "%w", c.checkTokens())
	case c.Heartbeat > 0 && c.Heartbeat < minHeartbeat:
		return bad("heartbeat", "%v would eject healthy clients: use at least %v, or 0 for no limit", c.Heartbeat, minHeartbeat)
	case c.PerAddress < 0:
		return bad("per_address", "%d is negative", c.PerAddress)
	case c.FlushMost < 0 || c.FlushMost > time.Second:
		return bad("flush_most", "%v is not between 0 and 1s", c.FlushMost)
	case c.DB != "" && !IsPostgresURL(c.DB):
		return bad("db", "want a postgres:// URL, or nothing for SQLite")
	case c.DBDirect != "" && (c.DB == "" || !IsPostgresURL(c.DBDirect)):
		return bad("db_direct", "want a postgres:// URL of the same database as db")
	}
	if _, _, err := parseBudget(c.Budget); err != nil {
		return bad("budget", "%w", err)
	}
	if _, _, err := parseBeat(c.Beat); err != nil {
		return bad("beat", "%w", err)
	}
	return c.checkPorts()
}

// IsPostgresURL reports whether an address has the form that the setting db takes.
func IsPostgresURL(address string) bool {
	return strings.HasPrefix(address, "postgres://") || strings.HasPrefix(address, "postgresql://")
}

// DirectDatabase returns the address of the database for backups and restores, which must not go through a pooler.
func (c *Config) DirectDatabase() string { return cmp.Or(c.DBDirect, c.Database()) }

// OnlyLocal reports whether the settings can only be meant for development: nothing says how another machine could use this daemon.
func (c *Config) OnlyLocal() bool {
	return !c.trusted() && !c.Cluster && c.DB == "" && c.Proxies == "" &&
		!slices.ContainsFunc(c.endpoints(0), func(e transport.Endpoint) bool {
			return e.Host != "localhost" && !net.ParseIP(e.Host).IsLoopback()
		})
}

// lacksCertificate reports whether neither the daemon nor a proxy has a certificate that is meant for players.
// Only plain_from makes such settings valid.
func (c *Config) lacksCertificate() bool {
	return !c.trusted() && !c.Dev && !c.Cluster && len(words(c.Proxies)) == 0
}

// manual reports whether only otpd migrate may change tables.
func (c *Config) manual() bool { return c.Migrate == "manual" || c.Migrate == "" && !c.Dev }

// unnamed reports whether an address does not say how others reach it.
func unnamed(addr string) bool {
	host, _, err := net.SplitHostPort(addr)
	ip := net.ParseIP(host)
	return err != nil || host == "" || ip != nil && ip.IsUnspecified()
}

// maxMiB is the limit of settings in MiB.
const maxMiB = 1 << 20

// busAddress returns where the bus listens, empty if there is none.
func (c *Config) busAddress() string {
	if port, ok := strings.CutPrefix(c.Bus, ":"); ok {
		return net.JoinHostPort("127.0.0.1", port) // see messagedirector.BusConfig
	}
	return c.Bus
}

// Default returns the configuration file with every key at its default and its documentation, as `otpd config default` prints it.
func Default() string {
	var b strings.Builder
	b.WriteString("# otpd configuration. Every key can also be set by its environment variable or flag, which override this file.\n")
	t := reflect.TypeFor[Config]()
	for i := range t.NumField() {
		tag := t.Field(i).Tag
		help := tag.Get("help")
		if _, live := tag.Lookup("live"); live {
			help += liveNote
		}
		fmt.Fprintf(&b, "\n# %s (%s)\n", help, tag.Get("env"))
		value := tag.Get("default")
		switch t.Field(i).Type.Kind() {
		case reflect.String:
			value = fmt.Sprintf("%q", value)
		case reflect.Bool:
			value = "false"
		}
		fmt.Fprintf(&b, "%s: %s\n", tag.Get("yaml"), value)
	}
	return b.String()
}

// Values of Config.Roles, besides RoleDatabase.
const (
	roleAgent = "agent" // clients connect here
	roleState = "state" // it hosts partitions
)

var allRoles = []string{roleAgent, roleState, RoleDatabase}

// has reports whether this process can have a role.
func (c *Config) has(role string) bool {
	roles := words(c.Roles)
	return len(roles) == 0 || slices.Contains(roles, role)
}

// agents is how many there are in this process.
func (c *Config) agents() int {
	if !c.has(roleAgent) {
		return 0
	}
	return c.Agents
}

// checkRoles returns what is wrong with Roles.
func (c *Config) checkRoles() error {
	roles := words(c.Roles)
	for i, r := range roles {
		switch {
		case !slices.Contains(allRoles, r):
			return fmt.Errorf("%q is not a role: the roles are %s", r, strings.Join(allRoles, ", "))
		case slices.Contains(roles[:i], r):
			return fmt.Errorf("%s is there twice", r)
		}
	}
	if !c.Cluster && len(roles) > 0 && len(roles) < len(allRoles) {
		return fmt.Errorf("a single daemon needs every role: it would lack %s", missing(c.has))
	}
	return nil
}

// missing returns the first role that there is not.
func missing(has func(role string) bool) string {
	for _, r := range allRoles {
		if !has(r) {
			return r
		}
	}
	return ""
}

// lacks returns the role that the cluster cannot do without and no daemon has, or nothing.
func (c *cluster) lacks(daemons []messagedirector.DaemonInfo) string {
	return missing(func(role string) bool {
		return role == roleAgent || c.d.cfg.has(role) || slices.ContainsFunc(daemons, func(d messagedirector.DaemonInfo) bool {
			return role == roleState && d.Takes || role == RoleDatabase && (d.TakesDatabase || d.Database)
		})
	})
}

const partitionsIgnored = "ignoring the setting partitions: the database was created with a different number"

// storedPartitions returns the number of partitions that counts: the database's, unless that is new. It fails if they are too few for
// the setting shards.
func (d *Daemon) storedPartitions(ctx context.Context) (int, error) {
	stored, made, err := d.backend.ReadCluster(ctx)
	if err != nil {
		return 0, fmt.Errorf("db: %w", err)
	}
	if !made {
		return int(d.cfg.Partitions), nil
	}
	n := int(stored.Partitions)
	if d.cfg.Shards > n+1 {
		return 0, fmt.Errorf("shards: %d is not between 1 and %d: the database was created with %d partitions, and the setting partitions cannot change that: %w",
			d.cfg.Shards, n+1, n, ErrConfig)
	}
	return n, nil
}

// sameShards returns an error if the running daemons of the cluster would refuse this one's number of shards.
func (d *Daemon) sameShards(ctx context.Context) error {
	if err := d.backend.CheckShards(ctx, d.cfg.Shards); err != nil {
		return fmt.Errorf("shards: %w", err)
	}
	return nil
}
