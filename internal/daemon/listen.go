package daemon

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
	"unicode"

	"github.com/otpd/otpd/clientagent"
	"github.com/otpd/otpd/clients/typescript"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/do/dc"
	"github.com/otpd/otpd/internal/transport"
	"github.com/otpd/otpd/internal/transport/proxyheader"
	"github.com/otpd/otpd/internal/web/static"
)

// endpoints returns the addresses of an agent, counted from 0: those of listen, each that many ports further. Validate has checked them.
func (c *Config) endpoints(agent int) []transport.Endpoint {
	all, _ := transport.ParseEndpoints(c.Listen)
	for i := range all {
		if all[i].Port != 0 {
			all[i].Port += agent
		}
	}
	return all
}

// lastPort returns the highest port of the last agent.
func (c *Config) lastPort() (last int) {
	for _, e := range c.endpoints(c.Agents - 1) {
		last = max(last, e.Port)
	}
	return last
}

// checkListen checks the setting listen.
func (c *Config) checkListen() error {
	all, err := transport.ParseEndpoints(c.Listen)
	if err != nil {
		return err
	}
	if all[0].Scheme != "" {
		return fmt.Errorf("%q: the first address is the one that clients and tools are told: put a host:port before it", all[0])
	}
	for _, e := range all {
		if e.Scheme != "" && c.Version != "" && !e.Resumes() {
			return fmt.Errorf("%q: its clients could not name their version: add ?resume, and have them send Hello", e)
		}
	}
	return nil
}

// listenPorts returns the TCP ports of all agents, if listen is a list. With one address an agent may go without: see Warnings.
func (c *Config) listenPorts() (ports []tcpPort) {
	for i := range c.agents() {
		if all := c.endpoints(i); len(all) > 1 {
			for _, e := range all {
				ports = append(ports, portOf("listen", fmt.Sprintf("agent %d at %s", i+1, e), e.HostPort(), 0))
			}
		}
	}
	return ports
}

// bind opens the sockets of all agents.
func (d *Daemon) bind() error {
	for i := range d.cfg.agents() {
		all := d.cfg.endpoints(i)
		cfg := transport.ListenConfig{Addr: transport.JoinEndpoints(all), Web: &transport.WebConfig{
			// The admin port, which has its own, starts later.
			NoWebSocket: len(all) == 1 && all[0].Port != 0 && all[0].Port == portOf("admin", "admin", d.cfg.Admin, 0).port,
			Taken: func(err error) {
				d.log.Warn("this agent has no WebSocket listener: clients can reach it only over UDP", "err", err)
			},
		}}
		sockets, err := cfg.Bind()
		if err != nil {
			return fmt.Errorf("listen: %w", err)
		}
		d.sockets = append(d.sockets, sockets)
	}
	return nil
}

// unbind closes the sockets that no agent has closed.
func (d *Daemon) unbind() error { return slices.Concat(d.sockets...).Close() }

// becomeUser binds the ports of listen and drops the privileges, if the setting user asks for that. It comes before everything else, so that
// root neither creates a file nor reads one that the daemon could not read again.
func (d *Daemon) becomeUser() error {
	if d.cfg.User == "" {
		return nil
	}
	if err := d.bind(); err != nil {
		return err
	}
	if err := transport.DropPrivileges(d.cfg.User); err != nil {
		return &settingError{"user", err}
	}
	return nil
}

// Endpoints returns all addresses of all agents, in the form of the setting listen.
func (d *Daemon) Endpoints() []transport.Endpoint { return slices.Concat(d.sockets...).Endpoints() }

// ClientInfo is /client.json: what a page has to know before it connects.
type ClientInfo struct {
	Addr string `json:"addr"`          // host:port of an agent, in UDP and TCP
	Pin  string `json:"pin,omitempty"` // SHA-256 of a self-signed certificate, in hex
	URL  string `json:"url,omitempty"` // of the proxy in front of the agent, if the setting public has one

	NoRelocate bool `json:"no_relocate,omitempty"` // the setting: a client that moves an object is ejected
}

// Pages serves browsers what they need to connect: /client.json, /schema.json, which has the game's classes, and /otpd.js, the
// client, with /otpd-predict.js, /otpd-tiles.js and /otpd-tiled.js. Pages of any site may read them.
func Pages(info func(*http.Request) ClientInfo, schema func() *do.Schema) *http.ServeMux {
	mux := http.NewServeMux()
	serve := func(path string, page http.HandlerFunc) {
		mux.HandleFunc("GET "+path, func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Access-Control-Allow-Origin", "*")
			page(w, r)
		})
	}
	serve("/client.json", func(w http.ResponseWriter, r *http.Request) {
		text, _ := json.Marshal(info(r)) // it cannot fail
		w.Header().Set("Content-Type", "application/json")
		w.Header().Set("Cache-Control", "no-store")
		_, _ = w.Write(text) // the client may be gone
	})
	var schemas schemaFile
	serve("/schema.json", func(w http.ResponseWriter, r *http.Request) {
		file, err := schemas.of(schema())
		if err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
			return
		}
		file.ServeHTTP(w, r)
	})
	for path, text := range map[string][]byte{
		"/otpd.js":         typescript.Client,
		"/otpd-predict.js": typescript.Predict,
		"/otpd-tiles.js":   typescript.Tiles,
		"/otpd-tiled.js":   typescript.Tiled,
	} {
		module := sync.OnceValue(func() *pageFile { return newPageFile("text/javascript", text) })
		serve(path, func(w http.ResponseWriter, r *http.Request) { module().ServeHTTP(w, r) })
	}
	return mux
}

// maxPendingTCP is how many TCP connections of an agent may wait for their handshake or first request.
const maxPendingTCP = 4096

// web is how browsers are let in at an agent.
func (d *Daemon) web(agent *atomic.Pointer[clientagent.Pool]) *transport.WebConfig {
	plain := !d.cfg.trusted()
	info := func(r *http.Request) ClientInfo {
		info := ClientInfo{Addr: r.Host, URL: d.cfg.publicURL(), NoRelocate: d.cfg.NoRelocate}
		if plain {
			leaf := transport.Pin(d.cert.Load().Certificate) // browsers know no authority by its pin
			info.Pin = hex.EncodeToString(leaf[:])
		}
		return info
	}
	schema := func() *do.Schema {
		if a := agent.Load(); a != nil {
			return a.Schema()
		}
		return nil
	}
	pages := Pages(info, schema)
	pages.HandleFunc("GET /agent", d.serveAgent)
	pages.HandleFunc("GET /agents", d.serveAgents)
	site := &site{own: pages, gateway: d.gateway, page: d.game.Page}
	proxies, _ := d.cfg.proxies() // Validate has seen them
	plainFrom, _ := networks(d.cfg.PlainFrom)
	return &transport.WebConfig{
		Origins:         d.cfg.origins(),
		Plain:           plain && !d.cfg.lacksCertificate(), // a public server admits the pages of its own host
		Proxies:         proxies,
		ReadProxyHeader: proxyheader.Read,
		PlainFrom:       plainFrom,
		Log:             d.log,
		NoRelocate:      d.cfg.NoRelocate,
		Schema:          schema,
		Heartbeat:       d.cfg.Heartbeat,

		BesideProxy:  d.LacksSettings(),
		Tunnels:      d.game.Tunnels,
		Health:       d.answerHealthCheck,
		Pages:        http.HandlerFunc(site.serveDirect),
		ProxiedPages: http.HandlerFunc(site.serveProxied),
	}
}

// origins are the sites whose pages may connect.
func (c *Config) origins() []string { return words(c.Origins) }

// publicURL returns the setting public with a slash at its end if it is a URL, and else nothing.
func (c *Config) publicURL() string {
	if u, err := transport.ParseURL(c.Public); err == nil {
		return u.String()
	}
	return ""
}

// checkEdge checks the settings about what is in front of the agents. It returns the key of the wrong one.
func (c *Config) checkEdge() (key string, err error) {
	if _, err := c.proxies(); err != nil {
		return "proxies", err
	}
	if _, err := networks(c.PlainFrom); err != nil {
		return "plain_from", err
	}
	if !transport.IsURL(c.Public) {
		return "", nil
	}
	u, err := transport.ParseURL(c.Public)
	switch {
	case err != nil:
	case u.User != nil || u.RawQuery != "" || u.Fragment != "":
		err = errors.New("the URL may have only a scheme, a host and a path")
	case c.Agents > 1:
		err = fmt.Errorf("a URL leads to one agent, but agents is %d: run several daemons instead", c.Agents)
	}
	return "public", err
}

// proxies are the networks of the trusted proxies.
func (c *Config) proxies() ([]netip.Prefix, error) { return networks(c.Proxies) }

// networks parses a setting with addresses and networks.
func networks(setting string) (all []netip.Prefix, err error) {
	for _, s := range words(setting) {
		if !strings.Contains(s, "/") {
			ip, err := netip.ParseAddr(s)
			if err != nil {
				return nil, fmt.Errorf("%q is neither an address nor a network", s)
			}
			all = append(all, netip.PrefixFrom(ip, ip.BitLen()))
			continue
		}
		p, err := netip.ParsePrefix(s)
		if err != nil {
			return nil, fmt.Errorf("%q is neither an address nor a network", s)
		}
		all = append(all, p.Masked())
	}
	return all, nil
}

// words are the parts of a setting with several values.
func words(s string) []string {
	return strings.FieldsFunc(s, func(r rune) bool { return r == ',' || unicode.IsSpace(r) })
}

// pageFile is a file that pages load at each start. It is compressed once, and a browser that has it only asks whether it has changed.
type pageFile struct {
	kind          string
	plain, zipped []byte
	tag           string
}

func newPageFile(kind string, content []byte) *pageFile {
	var zipped bytes.Buffer
	w := gzip.NewWriter(&zipped)
	_, _ = w.Write(content) // a buffer never fails
	_ = w.Close()
	sum := sha256.Sum256(content)
	return &pageFile{kind: kind, plain: content, zipped: zipped.Bytes(), tag: hex.EncodeToString(sum[:16])}
}

// ServeHTTP implements http.Handler.
func (f *pageFile) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	content, tag := f.plain, f.tag
	if static.Accepts(r, "gzip") {
		content, tag = f.zipped, tag+"-gzip"
		w.Header().Set("Content-Encoding", "gzip")
	}
	w.Header().Set("Content-Type", f.kind)
	w.Header().Set("Cache-Control", "no-cache") // a stale schema or library must never be used
	w.Header().Set("Vary", "Accept-Encoding")
	w.Header().Set("ETag", `"`+tag+`"`)
	http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(content))
}

// schemaFile makes /schema.json once for each schema. It is safe for concurrent use.
type schemaFile struct {
	mu sync.Mutex
	// Guarded by mu.
	schema *do.Schema
	file   *pageFile
}

// of returns the file of a schema, which is nil until the agent has one.
func (f *schemaFile) of(s *do.Schema) (*pageFile, error) {
	if s == nil {
		return nil, errNoSchema
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if s != f.schema {
		content, err := dc.BrowserSchema(s)
		if err != nil {
			return nil, err
		}
		f.schema, f.file = s, newPageFile("application/json", content)
	}
	return f.file, nil
}
