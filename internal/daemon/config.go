package daemon

import (
	"errors"
	"fmt"
	"net"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/otpd/otpd/internal/link"
	"github.com/otpd/otpd/messagedirector"
)

// Config has all settings of an operator. The same struct defines the YAML file (keys in lower case with underscores), the OTPD_*
// environment and the flags of `otpd run`. A flag overrides the environment, which overrides the file, which overrides the
// default.
//
// Settings with the tag live can change while the daemon runs: see Reload. The tag list marks values that are separated by commas,
// path marks names of files, and secret says what Show hides.
type Config struct {
	Listen     string        `yaml:"listen" default:"127.0.0.1:7198" env:"OTPD_LISTEN" list:"" help:"Address where game clients connect: in UDP by QUIC and WebTransport, in TCP by WebSocket; :PORT is that port on all addresses. More can follow, with commas; tcp://HOST:PORT and tls://HOST:PORT take JSON, one message on each line."`
	User       string        `yaml:"user" env:"OTPD_USER" help:"Start as root, bind the ports of listen, and do everything else as this user: a name, a number or UID:GID. Empty: the user stays."`
	Public     string        `yaml:"public" env:"OTPD_PUBLIC" help:"In a cluster: host:port where players reach this daemon, if that is not the host of bus with the port of listen; behind a reverse proxy its URL, such as https://example.com/game/one/. Other daemons send players there."`
	Data       string        `yaml:"data" default:"otpd-data" env:"OTPD_DATA" path:"" help:"Directory for the SQLite database, the bus and the join URL."`
	DB         string        `yaml:"db" env:"OTPD_DB" secret:"password" help:"Database: a postgres:// URL, or empty for SQLite in the data directory."`
	DBWait     time.Duration `yaml:"db_wait" default:"30s" env:"OTPD_DB_WAIT" help:"For how long the start waits for a database that is not up yet, or a PostgreSQL that is read-only; 0: not at all. A daemon of a cluster that ends waits as long, and at least 5s, if it can neither hand over nor save."`
	Migrate    string        `yaml:"migrate" enum:"auto,manual," default:"" env:"OTPD_MIGRATE" help:"Who makes the tables, columns and indexes that the game's schema needs: auto, the daemon; manual, otpd migrate up; empty: manual; with dev, the daemon, which then accepts any change of a class."`
	Cert       string        `yaml:"cert" env:"OTPD_CERT" path:"" live:"" help:"TLS certificate chain (PEM). Needed unless domain, dev, cluster or proxies is set."`
	Key        string        `yaml:"key" env:"OTPD_KEY" path:"" live:"" help:"TLS private key (PEM)."`
	Domain     string        `yaml:"domain" env:"OTPD_DOMAIN" help:"The server's DNS name, such as play.example.com. The daemon gets and renews a certificate for it by ACME, which accepts the CA's terms of service. TCP port 443 of that name must lead to listen."`
	ACMEURL    string        `name:"acme-url" yaml:"acme_url" default:"https://acme-v02.api.letsencrypt.org/directory" env:"OTPD_ACME_URL" help:"With domain: the directory URL of the certificate authority."`
	ACMEEmail  string        `name:"acme-email" yaml:"acme_email" env:"OTPD_ACME_EMAIL" help:"With domain: where the certificate authority may write to you; empty: nowhere."`
	Dev        bool          `yaml:"dev" env:"OTPD_DEV" help:"Development: make a self-signed certificate at start."`
	Origins    string        `yaml:"origins" env:"OTPD_ORIGINS" list:"" help:"Sites whose pages may connect besides those of the daemon's own host, several with commas: https://play.example.com, or https://*.example.com. With a self-signed certificate those of this machine may, and no others without this."`
	Proxies    string        `yaml:"proxies" env:"OTPD_PROXIES" list:"" help:"Trusted reverse proxies and load balancers in front of the TCP port of listen: addresses or networks such as 10.0.0.0/8, several with commas. They need no TLS, and must name each client by X-Forwarded-For or the PROXY protocol, version 1 or 2."`
	PlainFrom  string        `yaml:"plain_from" env:"OTPD_PLAIN_FROM" list:"" help:"Addresses or networks whose clients may use the TCP port of listen without TLS, such as Docker's gateway, several with commas."`
	Version    string        `yaml:"version" env:"OTPD_VERSION" help:"Game version that clients must have; empty: any."`
	Schema     string        `yaml:"schema" env:"OTPD_SCHEMA" path:"" list:"" live:"" help:"The game's classes: a .dc file as otpd schema export writes it, several with commas; empty: the first AI process brings them."`
	Interests  string        `yaml:"interests" default:"any" enum:"any,visible,permitted,disabled" env:"OTPD_INTERESTS" help:"What clients may open interests in: any zone; zones below objects that they know (visible); zones that the parent has open or an AI permits (permitted, which also limits where they may move); none (disabled)."`
	NoRelocate bool          `yaml:"no_relocate" env:"OTPD_NO_RELOCATE" help:"Clients may not move the objects that they own."`
	Partitions uint16        `yaml:"partitions" default:"16" env:"OTPD_PARTITIONS" help:"Parts of the id space, fixed when the cluster record is made (1 to 4096). They limit the number of shards."`
	Shards     int           `yaml:"shards" default:"1" env:"OTPD_SHARDS" help:"State servers that share the world; partition p is in shard p mod shards. The same for all daemons of a cluster, and changed only while all are down."`
	States     int           `yaml:"states" default:"0" env:"OTPD_STATES" help:"Has no effect: see shards."`
	IdleUnload time.Duration `yaml:"idle_unload" env:"OTPD_IDLE_UNLOAD" default:"0s" help:"An object of the database that no message was sent to for as long, and that no client owns, is taken out of memory; 0: never."`
	Agents     int           `yaml:"agents" default:"1" env:"OTPD_AGENTS" help:"Client agents in this process. Each listens on the next port, or on a free one when the port is 0."`
	Bus        string        `yaml:"bus" default:"127.0.0.1:7199" env:"OTPD_BUS" help:"TCP address where AI processes and tools join; :PORT is that port on loopback only, 0.0.0.0:PORT on all addresses; empty: nobody can."`
	Cluster    bool          `yaml:"cluster" env:"OTPD_CLUSTER" help:"This daemon is one of several that share the world. All have the same db, a PostgreSQL, and the same bus_token; bus is where the others reach this one, there and at the next port."`
	Roles      string        `yaml:"roles" env:"OTPD_ROLES" list:"" help:"What this daemon of a cluster does, several with commas: agent, clients connect here; state, it hosts objects; database, it writes them. Empty: all."`
	BusQueue   int           `yaml:"bus_queue" default:"512" env:"OTPD_BUS_QUEUE" help:"MiB that may wait for one AI process that is behind; past it the process counts as dead and joins anew."`
	BusQueues  int           `yaml:"bus_queues" default:"1024" env:"OTPD_BUS_QUEUES" help:"MiB that may wait for all of them together; past it the one that is furthest behind counts as dead."`
	BusToken   string        `yaml:"bus_token" env:"OTPD_BUS_TOKEN" secret:"all" help:"Credential in the join URL; empty: a random one at each start."`
	Admin      string        `yaml:"admin" default:"127.0.0.1:7180" env:"OTPD_ADMIN" help:"HTTP address of /metrics, /healthz, /readyz and /status, and of /truth and /debug/pprof, which need admin.key from other machines; :PORT is that port on all addresses; empty: none."`
	Heartbeat  time.Duration `yaml:"heartbeat" default:"90s" env:"OTPD_HEARTBEAT" help:"A client that is silent for longer is ejected (345); 0: never."`
	Linger     time.Duration `yaml:"linger" default:"30s" env:"OTPD_LINGER" help:"How long a session goes on after its connection was lost, for its client to come back; 0: it ends with the connection."`
	Drain      time.Duration `yaml:"drain" default:"20s" env:"OTPD_DRAIN" help:"How long SIGTERM waits at most for players whose games make use of it, and otpd drain for all. Whoever runs the daemon must give it 10s more before it is killed."`
	DrainTo    string        `yaml:"drain_to" env:"OTPD_DRAIN_TO" help:"Where players can go on when this daemon ends: an address that their games are told; empty: the same one, later."`
	PerAddress int           `yaml:"per_address" default:"0" env:"OTPD_PER_ADDRESS" live:"" help:"Client connections from one IP address, or one /64 of IPv6, at once, for each agent; more are refused with reason 1. 0: any number. Players behind one router share an address."`
	FlushMost  time.Duration `yaml:"flush_most" default:"40ms" env:"OTPD_FLUSH_MOST" help:"For how long output to a client is gathered at most when there is much of it; latest values alone, for so many clients that even this makes too many packets, up to three times as long. What a tick has set is never gathered. 0: 40ms."`
	World      string        `yaml:"world" default:"end" enum:"end,always,never" env:"OTPD_WORLD" help:"When the objects in memory are written to the data directory (in a cluster: to the database), so that the next daemon goes on with them: end, when this one ends in order; always, before anybody hears of a change, so that nothing is lost when it is killed; never."`
	Record     string        `yaml:"record" env:"OTPD_RECORD" path:"" help:"Directory for recordings of every core's inputs, for otpd replay."`
	LogLevel   string        `yaml:"log_level" default:"info" enum:"debug,info,warn,error" env:"OTPD_LOG_LEVEL" live:"" help:"debug, info, warn or error."`
	LogFormat  string        `yaml:"log_format" default:"auto" enum:"auto,text,json" env:"OTPD_LOG_FORMAT" help:"auto (coloured text on a terminal, else JSON), text or json."`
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
		if a.addr == "" || a.key == "public" && link.IsURL(a.addr) {
			continue
		}
		_, port, err := net.SplitHostPort(a.addr)
		if err != nil {
			return bad(a.key, "%q is no host:port", a.addr)
		}
		if _, err := strconv.ParseUint(port, 10, 16); err != nil {
			return bad(a.key, "%q: the port is no number up to 65535", a.addr)
		}
	}
	for _, o := range c.origins() {
		if err := link.CheckOrigin(o); err != nil {
			return bad("origins", "%w", err)
		}
	}
	if key, err := c.checkEdge(); err != nil {
		return bad(key, "%w", err)
	}
	if key, err := c.checkACME(); err != nil {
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
	case c.Partitions < 1 || c.Partitions > 4096:
		return bad("partitions", "%d is not between 1 and 4096", c.Partitions)
	case c.Shards < 1 || c.Shards > int(c.Partitions)+1:
		return bad("shards", "%d is not between 1 and %d: a shard needs one of the partitions 0 to %d", c.Shards, c.Partitions+1, c.Partitions)
	case c.Agents < 1 || c.Agents > 64:
		return bad("agents", "%d is not between 1 and 64", c.Agents)
	case c.lastPort() > 65535:
		return bad("agents", "each listens on the next port, up to %d", c.lastPort())
	case (c.Cert == "") != (c.Key == ""):
		return bad("cert", "cert and key go together")
	case !c.trusted() && !c.Dev && !c.Cluster && len(words(c.Proxies)) == 0:
		return bad("cert", "no certificate: set cert and key, or dev for a self-signed one, or domain for one from Let's Encrypt")
	case c.Cluster && c.DB == "":
		return bad("cluster", "several daemons meet in a PostgreSQL: set db to its postgres:// URL")
	case c.Cluster && c.BusToken == "":
		return bad("cluster", "the daemons know each other by bus_token: set the same one for all")
	case c.Cluster && unnamed(c.busAddress()):
		return bad("cluster", "bus is %q: set it to the address at which the other daemons reach this one", c.Bus)
	case c.BusQueue < 0 || c.BusQueue > maxMiB:
		return bad("bus_queue", "%d is not between 1 and %d", c.BusQueue, maxMiB)
	case c.BusQueues < c.BusQueue || c.BusQueues > maxMiB:
		return bad("bus_queues", "%d is not between bus_queue (%d) and %d", c.BusQueues, c.BusQueue, maxMiB)
	case messagedirector.CheckToken(c.BusToken) != nil:
		return bad("bus_token", "%w", messagedirector.CheckToken(c.BusToken))
	case c.Heartbeat > 0 && c.Heartbeat < minHeartbeat:
		return bad("heartbeat", "%v would eject healthy clients: use at least %v, or 0 for no limit", c.Heartbeat, minHeartbeat)
	case c.PerAddress < 0:
		return bad("per_address", "%d is negative", c.PerAddress)
	case c.FlushMost < 0 || c.FlushMost > time.Second:
		return bad("flush_most", "%v is not between 0 and 1s", c.FlushMost)
	case c.DB != "" && !strings.HasPrefix(c.DB, "postgres://") && !strings.HasPrefix(c.DB, "postgresql://"):
		return bad("db", "want a postgres:// URL, or nothing for SQLite")
	}
	return c.checkPorts()
}

// OnlyLocal reports whether the settings can only be meant for development: nothing says how another machine could use this daemon.
func (c *Config) OnlyLocal() bool {
	return !c.trusted() && !c.Cluster && c.DB == "" && c.Proxies == "" && !slices.ContainsFunc(c.endpoints(0), func(e link.Endpoint) bool {
		return e.Host != "localhost" && !net.ParseIP(e.Host).IsLoopback()
	})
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
	b.WriteString("# otpd configuration. Every key can also be set by its environment variable or flag, which win over this file.\n")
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
