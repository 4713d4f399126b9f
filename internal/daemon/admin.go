package daemon

import (
	"bytes"
	"context"
	"crypto/subtle"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/pprof"
	"net/netip"
	"net/url"
	"regexp"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/otpd/otpd/do"
	adminapi "github.com/otpd/otpd/internal/admin"
	"github.com/otpd/otpd/internal/admin/subjects"
	"github.com/otpd/otpd/internal/sys/filelimit"
)

// admin is the HTTP port for operators: /healthz (the process answers), /readyz (it can serve clients; else 503 and the reason),
// /metrics (Prometheus), /drain (see serveDrain), /status (see Status), /stats (see Stats), /partitions (see serveMove). Two routes
// are private: /truth (every object in memory, see Truth) and /debug/pprof. Package admin serves /api and /console.
type admin struct {
	listener net.Listener
	server   *http.Server
	done     chan struct{}
}

func startAdmin(d *Daemon, addr string) (*admin, error) {
	l, err := net.Listen("tcp", addr)
	if err != nil {
		return nil, fmt.Errorf("admin: %w", err)
	}
	l = filelimit.Watch(l, "admin", d.log)
	registry := prometheus.NewRegistry()
	registry.MustRegister(metrics{d}, health{d}, collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	mux := http.NewServeMux()
	mux.HandleFunc("GET /healthz", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprintln(w, "ok") })
	mux.HandleFunc("GET /readyz", serveReady(d.Ready))
	for _, method := range []string{http.MethodGet, http.MethodPut, http.MethodDelete} {
		mux.HandleFunc(method+" /drain", d.serveDrain)
	}
	mux.HandleFunc("GET /status", d.serveStatus)
	mux.HandleFunc("PUT /partitions", d.serveMove)
	mux.Handle("GET /metrics", promhttp.HandlerFor(registry, promhttp.HandlerOpts{}))
	mux.HandleFunc("GET /truth", d.serveTruth)
	mux.HandleFunc("GET /stats", func(w http.ResponseWriter, _ *http.Request) { WriteJSON(w, d.Stats()) })
	mux.HandleFunc("GET /debug/pprof/", d.private(pprof.Index))
	mux.HandleFunc("GET /debug/pprof/profile", d.private(pprof.Profile))
	mux.HandleFunc("GET /debug/pprof/symbol", d.private(pprof.Symbol))
	mux.HandleFunc("GET /debug/pprof/trace", d.private(pprof.Trace))
	if server := d.api.Load(); server != nil {
		for _, pattern := range []string{"/api/", "/console/", "GET /console", "GET /{$}"} {
			mux.Handle(pattern, withTLS(server))
		}
	}
	a := &admin{listener: l, server: &http.Server{Handler: mux, ReadHeaderTimeout: 5 * time.Second, ConnContext: withConn}, done: make(chan struct{})}
	go func() {
		defer close(a.done)
		if err := a.server.Serve(eitherListener{l, d.serving()}); !errors.Is(err, http.ErrServerClosed) {
			d.failed <- fmt.Errorf("admin: %w", err)
		}
	}()
	return a, nil
}

// serveReady is /readyz. With ?exclude=overloaded an overloaded daemon counts as ready. That is for load balancers which cut the
// UDP flows of a daemon that is not ready, so that all its players would reconnect at the worst moment.
func serveReady(ready func() error) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if err := ready(); !countsAsReady(err, r) {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
			return
		}
		fmt.Fprintln(w, "ready")
	}
}

// WriteJSON answers a request. Whoever asked may be gone.
func WriteJSON(w http.ResponseWriter, v any) {
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(v)
}

// Fetch reads a page of a server of this program. key is the content of AdminKeyFile, or empty.
func Fetch(ctx context.Context, url, key string) ([]byte, error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return nil, err
	}
	if key != "" {
		r.Header.Set("Authorization", "Bearer "+key)
	}

	answer, err := http.DefaultClient.Do(r)
	if err != nil {
		return nil, err
	}
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	if err == nil && answer.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: %s: %s", url, answer.Status, bytes.TrimSpace(text))
	}
	return text, err
}

func (a *admin) addr() string { return a.listener.Addr().String() }

func (a *admin) stop() error {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	err := a.server.Shutdown(ctx)
	if err != nil {
		err = a.server.Close()
	}
	<-a.done
	return err
}

// mayCommand reports whether a request has the key in the data directory, and refuses it otherwise.
func (d *Daemon) mayCommand(w http.ResponseWriter, r *http.Request) bool {
	if d.hasKey(r) {
		return true
	}
	w.Header().Set("WWW-Authenticate", "Bearer")
	http.Error(w, "this needs the key in "+AdminKeyFile+": send it as Authorization: Bearer KEY", http.StatusUnauthorized)
	return false
}

func (d *Daemon) hasKey(r *http.Request) bool {
	return subtle.ConstantTimeCompare([]byte(r.Header.Get("Authorization")), []byte("Bearer "+d.adminKey)) == 1
}

// serveStatus is /status. Anybody who reaches the port may ask, but the game's errors are private.
func (d *Daemon) serveStatus(w http.ResponseWriter, r *http.Request) {
	if isLocal(r) || d.hasKey(r) {
		WriteJSON(w, d.privateStatus(r.Context()))
		return
	}
	WriteJSON(w, d.Status(r.Context()))
}

// serveTruth is /truth. It has the private fields, so other users of this machine need the key, too.
func (d *Daemon) serveTruth(w http.ResponseWriter, r *http.Request) {
	if !d.mayCommand(w, r) {
		return
	}

	truth, err := d.Truth(r.Context())
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	WriteJSON(w, truth)
}

// private guards a route that shows profiles: it needs the key, unless the request is local.
func (d *Daemon) private(serve http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if isLocal(r) || d.mayCommand(w, r) {
			serve(w, r)
		}
	}
}

// isLocal reports whether a request both comes from loopback and is addressed to it. The peer alone is not enough: a web page can
// point its own name at 127.0.0.1, and a reverse proxy on this machine forwards the requests of others.
func isLocal(r *http.Request) bool {
	return !adminapi.Forwarded(r) && isLoopback(r.RemoteAddr) && isLoopback(r.Host)
}

// isLoopback reports whether host[:port] is localhost or a loopback address.
func isLoopback(address string) bool {
	host := (&url.URL{Host: address}).Hostname()
	ip, err := netip.ParseAddr(host)
	return strings.EqualFold(host, "localhost") || err == nil && ip.Unmap().IsLoopback()
}

// Ready returns why clients cannot be served, nil if they can.
func (d *Daemon) Ready() error {
	if s := d.draining.Load(); s != nil {
		return fmt.Errorf("%w; players left: %d", errDraining, d.left(s))
	}
	if d.cluster != nil && d.node.Cut() {
		return errors.New("cut off from the other daemons")
	}
	if d.fileGone.Load() {
		return errFileGone
	}
	// If the database is in trouble, another daemon of the cluster would serve players no better.
	if db := d.hosting.databaseServer(); db != nil && d.cluster == nil {
		if err := db.Ready(); err != nil {
			return err
		}
	}
	if err := d.cert.Load().expired(d.realNow()); err != nil {
		return err
	}
	for _, a := range d.agents {
		if !a.Ready() {
			return errNoSchema
		}
	}
	if d.loading.Load() > 0 {
		return errLoading
	}
	if err := d.gameBlocked(); err != nil {
		return err
	}
	if d.director.Overloaded() {
		return errOverloaded
	}
	return nil
}

var errDraining = errors.New("draining: not accepting new players")

// errOverloaded is the last reason that Ready checks, so that it hides no other.
var errOverloaded = errors.New("overloaded: an inbox is above its high-water mark")

// errNoSchema says that a new cluster has no schema yet.
var errNoSchema = errors.New("no schema yet: the first AI process brings it, or a file (schema in the configuration)")

var hostName = regexp.MustCompile(`^[a-z0-9_]([a-z0-9_.-]*[a-z0-9])?$`)

// checkAdmin checks who may reach the admin API. It returns the key of a wrong setting.
func (c *Config) checkAdmin() (key string, err error) {
	for _, host := range words(c.AdminHosts) {
		if !hostName.MatchString(strings.ToLower(host)) {
			return "admin_hosts", fmt.Errorf("%q is not a name such as admin.example.com: write it without scheme, port or wildcard", host)
		}
	}
	_, err = networks(c.AdminProxies)
	return "admin_proxies", err
}

func (d *Daemon) access() adminapi.Access {
	proxies, _ := networks(d.cfg.AdminProxies) // Validate has seen them
	return adminapi.Access{Proxies: proxies, Hosts: words(strings.ToLower(d.cfg.AdminHosts)), Certified: func(host string) bool {
		leaf, err := x509.ParseCertificate(d.cert.Load().Certificate.Certificate[0])
		return err == nil && leaf.VerifyHostname(host) == nil
	}}
}

// ConsoleLink returns the link that opens the console on this machine, empty without an admin port. It has a token, so keep it out of logs.
func (d *Daemon) ConsoleLink() string {
	if d.admin == nil {
		return ""
	}
	return ConsoleLink(d.AdminAddr(), d.adminKey)
}

// ConsoleLink is Daemon.ConsoleLink for the contents of AdminFile and AdminKeyFile.
func ConsoleLink(address, key string) string {
	if at, err := netip.ParseAddrPort(address); err == nil && at.Addr().IsUnspecified() {
		address = fmt.Sprint("127.0.0.1:", at.Port())
	}
	return adminapi.Link(address, key)
}

// eitherListener accepts plain connections and TLS on one port, so that probes and scrapers keep working beside operators who need TLS.
type eitherListener struct {
	net.Listener
	config *tls.Config
}

func (l eitherListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return &eitherConn{Conn: c, config: l.config, out: c}, nil
}

// eitherConn learns from its first byte whether it is TLS. An HTTP server reads that before it does anything else.
type eitherConn struct {
	net.Conn
	config *tls.Config
	in     io.Reader // nil before the first byte
	out    io.Writer
}

// tlsHandshake is the first byte of TLS.
const tlsHandshake = 22

func (c *eitherConn) Read(p []byte) (int, error) {
	if c.in == nil {
		first := make([]byte, 1)
		if _, err := io.ReadFull(c.Conn, first); err != nil {
			return 0, err
		}
		if c.in = io.MultiReader(bytes.NewReader(first), c.Conn); first[0] == tlsHandshake {
			secure := tls.Server(&eitherConn{Conn: c.Conn, in: c.in, out: c.Conn}, c.config)
			c.in, c.out = secure, secure
		}
	}
	return c.in.Read(p)
}

func (c *eitherConn) Write(p []byte) (int, error) { return c.out.Write(p) }

type connKey struct{}

func withConn(ctx context.Context, c net.Conn) context.Context {
	return context.WithValue(ctx, connKey{}, c)
}

// withTLS sets Request.TLS, which the HTTP server only does for connections that are TLS from the start.
func withTLS(next http.Handler) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if c, ok := r.Context().Value(connKey{}).(*eitherConn); ok {
			if secure, ok := c.out.(*tls.Conn); ok {
				r = r.WithContext(r.Context())
				r.TLS = new(secure.ConnectionState())
			}
		}
		next.ServeHTTP(w, r)
	}
}

// startAPI starts the admin API. A daemon without an admin port has it, too, and answers the others of its cluster.
func (d *Daemon) startAPI() {
	cfg := adminapi.Config{
		Log: d.log, Name: d.cfg.name(), Key: d.adminKey, Shards: d.cfg.Shards, Partitions: d.cfg.Partitions,
		Director: d.director, Database: d.backend, Agents: d.workers(), Restrictions: d.restrictions,
		Status:   func(ctx context.Context) any { return d.Status(ctx) },
		Watching: d.watching(),
		Access:   d.access(),
		Drainer:  drainer{d},
		States: func() (all []adminapi.State) {
			for _, s := range d.hosting.stateServers() {
				all = append(all, adminapi.State{Server: s.Server, Partitions: s.partitions})
			}
			return all
		},
	}
	if d.cluster != nil {
		cfg.Cluster = others{d}
	}
	server := subjects.New(cfg)
	d.api.Store(server)
	server.Go(server.Moderation.FollowRestrictions)
	server.Go(server.KeepLastLogins)
	server.Go(server.SweepRecords)
	s, ctx := d.begin()
	d.serve(s, ctx, "admin", func(ctx context.Context) error {
		<-ctx.Done()
		server.Close()
		return nil
	})
}

// others carries the questions of the admin API between daemons.
type others struct{ d *Daemon }

func (o others) Daemons() []adminapi.Daemon {
	all, _ := o.d.node.Daemons()
	return all
}

func (o others) Ask(ctx context.Context, daemon do.ID, request []byte) ([]byte, error) {
	var r result
	if err := o.d.node.Ask(ctx, daemon, order{Admin: request}, &r); err != nil {
		return nil, err
	}
	if r.Admin == nil {
		return nil, errors.New("it is starting")
	}
	return r.Admin, nil
}

// answerAPI answers a question of another daemon's admin API, with nil while this one starts.
func (d *Daemon) answerAPI(request []byte) []byte {
	if server := d.api.Load(); server != nil {
		return server.Answer(request)
	}
	return nil
}
