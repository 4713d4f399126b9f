package daemon

import (
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"unicode"

	"github.com/otpd/otpd/clientagent"
	"github.com/otpd/otpd/clients/typescript"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/link"
)

// ClientInfo is /client.json: what a page has to know before it connects.
type ClientInfo struct {
	Addr string `json:"addr"`          // host:port of an agent, in UDP and TCP
	Pin  string `json:"pin,omitempty"` // SHA-256 of a self-signed certificate, in hex
	URL  string `json:"url,omitempty"` // of the proxy in front of the agent, if the setting public has one
}

// Pages serves browsers what they need to connect: /client.json, /schema.json, which has the game's classes, and /otpd.js, the
// client, with /otpd-predict.js. Pages of any site may read them.
func Pages(info func(*http.Request) ClientInfo, schema func() *do.Schema) *http.ServeMux {
	mux := http.NewServeMux()
	serve := func(path string, page http.HandlerFunc) {
		mux.HandleFunc("GET "+path, func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Access-Control-Allow-Origin", "*")
			page(w, r)
		})
	}
	serve("/client.json", func(w http.ResponseWriter, r *http.Request) {
		text, _ := json.Marshal(info(r)) // only strings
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
	for path, text := range map[string][]byte{"/otpd.js": typescript.Client, "/otpd-predict.js": typescript.Predict} {
		module := sync.OnceValue(func() *pageFile { return newPageFile("text/javascript", text) })
		serve(path, func(w http.ResponseWriter, r *http.Request) { module().ServeHTTP(w, r) })
	}
	return mux
}

// web is how browsers are let in at an agent.
func (d *Daemon) web(agent *atomic.Pointer[clientagent.Agent]) *link.WebConfig {
	plain := !d.cfg.trusted()
	info := func(r *http.Request) ClientInfo {
		info := ClientInfo{Addr: r.Host, URL: d.cfg.publicURL()}
		if plain {
			leaf := link.Pin(d.cert.Load().Certificate) // browsers know no authority by its pin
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
	if d.game.Page != nil {
		pages.Handle("/", d.game.Page)
	}
	proxies, _ := d.cfg.proxies() // Validate has seen them
	plainFrom, _ := networks(d.cfg.PlainFrom)
	return &link.WebConfig{
		Origins:    d.cfg.origins(),
		Plain:      plain,
		Proxies:    proxies,
		PlainFrom:  plainFrom,
		Log:        d.log,
		NoRelocate: d.cfg.NoRelocate,
		Pages:      pages,
		Schema:     schema,
		Heartbeat:  d.cfg.Heartbeat,
	}
}

// origins are the sites whose pages may connect.
func (c *Config) origins() []string { return words(c.Origins) }

// publicURL returns the setting public with a slash at its end if it is a URL, and else nothing.
func (c *Config) publicURL() string {
	if u, err := link.ParseURL(c.Public); err == nil {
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
	if !link.IsURL(c.Public) {
		return "", nil
	}
	u, err := link.ParseURL(c.Public)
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
