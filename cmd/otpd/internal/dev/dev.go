package dev

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/otpd/otpd/cmd/otpd/internal/scaffold"
	"github.com/otpd/otpd/internal/daemon"
	"github.com/otpd/otpd/internal/daemon/logging"
	"github.com/otpd/otpd/internal/rig/relay"
	"github.com/otpd/otpd/internal/web/devlink"
)

// Names in the game's folder.
const (
	dataDir    = "otpd-data"
	buildDir   = "otpd-data/dev"
	addrFile   = "otpd-data/dev.addr" // for engines. Unlike client.addr, it leads through --latency and --loss
	pageDir    = "page"
	typesDir   = "gen"
	configFile = "otpd.yaml"
	botsFile   = "bots.otpd"
)

// Config has the options of otpd dev.
type Config struct {
	Package string   // the game's main package, as go build takes it
	Args    []string // for the game
	Port    uint16   // on loopback, for players and the page; 0: a free one
	LAN     LAN      // the same port, for other devices
	Latency time.Duration
	Loss    float64 // 0 to 1, in each direction
	Bots    int
	Debug   bool      // build the game for a debugger
	Now     time.Time // unless zero, a copy of the world runs from this time on

	Generators
	Out io.Writer // must be safe for concurrent use
}

// Run runs the game of the current folder until ctx ends. When it returns, all processes that it has started have ended.
func Run(ctx context.Context, cfg Config) (err error) {
	if err := checkFolder(cfg); err != nil {
		return err
	}
	settings, err := readSettings(cfg.Out, !cfg.Now.IsZero())
	if err != nil {
		return err
	}
	unlock, err := claimFolder()
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, unlock()) }()

	front, err := takePort(cfg.Port)
	if err != nil {
		return fmt.Errorf("port %d is not available: stop the program that uses it, or choose another one with --port: %w", cfg.Port, err)
	}
	defer front.Close()
	if err := writeIfChanged(addrFile, []byte(front.Addr()+"\n")); err != nil {
		return err
	}

	s := &session{Config: cfg, url: "http://" + front.Addr(), page: newPage(), gameLogLevel: "info", shown: pageSource{folder: pageDir}}
	s.data, s.page.out = dataDir, cfg.Out
	s.page.game, err = devlink.Listen(buildDir, http.HandlerFunc(s.page.serveFiles))
	if err != nil {
		return err
	}
	defer s.page.game.Close()

	site := entrance{page: s.page, origins: settings.Origins, lan: cfg.LAN.On}
	fronts, hosted := []relay.Port{front}, daemon.Hosted{Tunnels: true, Page: site}
	if cfg.LAN.On {
		lan, notice, err := openLAN(cfg.LAN, netip.MustParseAddrPort(front.Addr()).Port())
		if err != nil {
			return err
		}
		defer lan.Close()
		s.lan, fronts = netip.MustParseAddrPort(lan.Addr()), append(fronts, lan)
		admit(&settings, s.lan.Addr())
		s.say("%s", notice)
	}
	lags := cfg.Latency > 0 || cfg.Loss > 0
	if !lags { // the daemon takes the ports itself
		var addrs []string
		for _, p := range fronts {
			p.Close()
			addrs = append(addrs, p.Addr())
		}
		settings.Listen = strings.Join(addrs, ",")
	}
	level := slog.LevelWarn
	if settings.LogLevel == "debug" {
		level, s.gameLogLevel = slog.LevelDebug, "debug"
	}
	if s.watcher, err = newWatcher(".", cfg.Out); err != nil {
		return err
	}
	defer s.watcher.close()
	if !cfg.Now.IsZero() {
		hosted.TimeOffset, err = s.travel(ctx, &settings)
		if ctx.Err() != nil {
			return nil
		}
		if err != nil {
			return err
		}
	}
	if s.daemon, err = daemon.StartWith(ctx, settings, logging.New(level, "text"), hosted); err != nil {
		if ctx.Err() != nil {
			return nil
		}
		return err
	}
	if lags {
		path := relay.Lossy(s.daemon.Addrs()[0].String(), cfg.Latency, cfg.Loss)
		for _, p := range fronts {
			defer relay.New(p, path).Close()
		}
		s.say("Players have a round trip of %v, and lose %.3g%% of their packets.", cfg.Latency, 100*cfg.Loss)
	}
	return s.run(ctx)
}

func checkFolder(cfg Config) error {
	if _, err := exec.LookPath("go"); err != nil {
		return scaffold.ErrNoGo
	}
	if !exists("go.mod") {
		return errors.New("this folder has no go.mod: change to your game's folder, or create a game with otpd new")
	}
	if cfg.Bots > 0 && !exists(botsFile) {
		return fmt.Errorf("--bots needs a script for them in the file %s", botsFile)
	}
	return nil
}

// claimFolder keeps a second otpd dev out, and provides an empty folder for builds and copies until unlock is called.
func claimFolder() (unlock func() error, err error) {
	if err := os.MkdirAll(buildDir, 0o700); err != nil {
		return nil, err
	}
	release, err := daemon.Lock(buildDir)
	if errors.Is(err, daemon.ErrLocked) {
		return nil, errors.New("another otpd dev is running in this folder: use that one, or stop it first")
	}
	if err != nil {
		return nil, err
	}

	empty := func() error {
		removeBuilds()
		return os.RemoveAll(copyDir)
	}
	if err := empty(); err != nil {
		return nil, errors.Join(err, release())
	}
	return func() error {
		err := empty()
		return errors.Join(err, release())
	}, nil
}

// readSettings returns the game's otpd.yaml without the settings of its deployment. Above all, otpd dev must never open the production
// database: it would change the tables.
func readSettings(out io.Writer, travels bool) (daemon.Config, error) {
	type unvalidated daemon.Config
	var options struct {
		Config   string
		Settings unvalidated `embed:""`
	}
	var args []string
	if exists(configFile) {
		args = []string{"--config", configFile}
	}
	parsed, err := daemon.Parse(&options, args, args != nil)
	if err != nil {
		return daemon.Config{}, err
	}
	for _, warning := range parsed.Warnings {
		fmt.Fprintln(out, "Warning:", warning)
	}
	c := daemon.Config(options.Settings)
	if travels && c.DB != "" {
		return daemon.Config{}, errTravelsWithPostgres
	}
	c.Dev, c.Data, c.DB, c.Migrate, c.Schema, c.World = true, dataDir, "", "", "", "never"
	free := netip.AddrPortFrom(localhost, 0).String()
	c.Listen, c.Bus, c.Admin, c.Agents = free, free, free, 1
	c.Cert, c.Key, c.Domain, c.Public, c.Proxies, c.DrainTo, c.PerAddress = "", "", "", "", "", "", 0
	c.Cluster, c.Roles, c.BusToken, c.User = false, "", "", ""
	return c, parsed.Sources.Locate(c.Validate())
}

var localhost = netip.MustParseAddr("127.0.0.1")

func exists(path string) bool {
	_, err := os.Stat(filepath.FromSlash(path))
	return err == nil
}

// LAN says whether other devices may play, and at which address of this machine.
type LAN struct {
	On   bool
	Addr netip.Addr // IPv4; zero: that of the local network
}

// adapter is an IPv4 address of this machine, with its interface.
type adapter struct {
	name  string
	flags net.Flags
	addr  netip.Addr
}

// adapters returns the addresses of the interfaces that are up, in the system's order.
func adapters() (all []adapter, err error) {
	interfaces, err := net.Interfaces()
	for _, in := range interfaces {
		addrs, _ := in.Addrs() // it may have gone meanwhile
		for _, a := range addrs {
			if p, err := netip.ParsePrefix(a.String()); err == nil && p.Addr().Is4() && in.Flags&net.FlagUp != 0 {
				all = append(all, adapter{in.Name, in.Flags, p.Addr()})
			}
		}
	}
	return all, err
}

// virtualNames begin the names of interfaces that lead to containers and virtual machines, where no phone is.
var virtualNames = []string{"docker", "br-", "veth", "virbr", "lxc", "lxd", "cni", "podman", "vbox", "virtualbox", "vmnet", "vmware", "bridge"}

// local reports whether the adapter may be in the network of a home or an office. The internet and VPNs are never opened unasked.
func (a adapter) local() bool {
	virtual := slices.ContainsFunc(virtualNames, func(name string) bool { return strings.HasPrefix(strings.ToLower(a.name), name) })
	return a.addr.IsPrivate() && a.flags&net.FlagRunning != 0 && a.flags&net.FlagBroadcast != 0 && !virtual
}

// choose returns the address to open, and what the developer should know about that choice.
func (l LAN) choose(all []adapter) (addr netip.Addr, note string, err error) {
	var others []string
	for _, a := range all {
		switch {
		case !addr.IsValid() && (a.addr == l.Addr || !l.Addr.IsValid() && a.local()):
			addr = a.addr
		case !a.addr.IsLoopback():
			others = append(others, fmt.Sprintf("--lan=%s (%s)", a.addr, a.name))
		}
	}
	choices := "connect it to the network of the phone"
	if others != nil {
		choices = "choose " + strings.Join(others, " or ")
	}
	switch {
	case !addr.IsValid() && l.Addr.IsValid():
		return addr, "", fmt.Errorf("--lan: this machine does not have the address %s: %s", l.Addr, choices)
	case !addr.IsValid():
		return addr, "", fmt.Errorf("--lan: this machine is in no local network: %s", choices)
	case addr.IsLoopback():
		return addr, "", fmt.Errorf("--lan: no other device can reach %s: %s", addr, choices)
	case !addr.IsPrivate():
		note = fmt.Sprintf("Warning: %s is not a private address, so it may be open to the internet.\n", addr)
	case others != nil && !l.Addr.IsValid():
		note = "If the phone is in another network of this machine, " + choices + ".\n"
	}
	return addr, note, nil
}

// openLAN takes a port at the address for other devices, and returns it with the text that says what that exposes.
func openLAN(l LAN, number uint16) (p relay.Port, notice string, err error) {
	all, err := adapters()
	if err != nil {
		return p, "", fmt.Errorf("--lan: list this machine's addresses: %w", err)
	}
	addr, note, err := l.choose(all)
	if err != nil {
		return p, "", err
	}
	if p, err = relay.Listen(addr, number); err != nil {
		return p, "", fmt.Errorf("--lan: port %d of %s is not available: choose another one with --port: %w", number, addr, err)
	}
	return p, fmt.Sprintf("%s is open to your network, in TCP and UDP. Anybody there can play, and read the page and the errors that it shows.\n"+
		"WebSockets are not encrypted, so use no real password. The console, the admin API and the bus stay on this machine.\n%s", p.Addr(), note), nil
}

// admit lets other devices in without TLS, because none of them would trust a self-signed certificate.
func admit(c *daemon.Config, lan netip.Addr) {
	c.PlainFrom = "0.0.0.0/0"              // the address that is bound decides who can come
	c.Origins += "," + lan.String() + ":*" // any port, as on loopback: an engine's web export has a server of its own
}

// byAddress refuses requests for a DNS name. Any site can point its own name at this machine, and would then read the answers.
func byAddress(page http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if isPublicName(hostname(r.Host)) {
			const text = "otpd dev --lan serves no DNS names but those in origins: open the address it has printed"
			http.Error(w, text, http.StatusForbidden)
			return
		}
		page.ServeHTTP(w, r)
	})
}
