package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"os"
	"os/signal"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/alecthomas/kong"

	"github.com/otpd/otpd/cmd/otpd/internal/dev"
	"github.com/otpd/otpd/cmd/otpd/internal/scaffold"
	"github.com/otpd/otpd/internal/daemon"
	"github.com/otpd/otpd/internal/operator/when"
)

// devCmd is `otpd dev`.
type devCmd struct {
	Port    uint16        `default:"7198" help:"Port on 127.0.0.1 for the page and for players; 0: a free one."`
	LAN     lanFlag       `name:"lan" help:"Let phones and other devices in your network play, without TLS. --lan=ADDRESS chooses among this machine's addresses."`
	Latency time.Duration `help:"Round-trip time to add for players, such as 100ms; at most 2s."`
	Loss    percentage    `placeholder:"N%" help:"Packets to lose in each direction, such as 2%."`
	Bots    int           `help:"Number of bots that run the script bots.otpd."`
	Debug   bool          `help:"Build the game for a debugger, and print how to attach one."`
	Now     dateFlag      `placeholder:"TIME" help:"Play on a throwaway copy of the world, at a time such as 'Sat 18:00', 2027-12-24 or 3d."`
	Package string        `default:"." help:"The game's main package, such as ./cmd/server."`
	Args    []string      `arg:"" optional:"" help:"Flags for the game, after --."`
}

// lanFlag is a switch that may have an address after an equals sign.
type lanFlag dev.LAN

// IsBool tells kong that the value is optional.
func (*lanFlag) IsBool() bool { return true }

// Decode is called by kong.
func (l *lanFlag) Decode(ctx *kong.DecodeContext) error {
	if l.On = true; ctx.Scan.Peek().Type != kong.FlagValueToken {
		return nil
	}
	text := ctx.Scan.Pop().String()
	if l.Addr, _ = netip.ParseAddr(text); !l.Addr.Is4() {
		return fmt.Errorf("%q is not an IPv4 address of this machine, such as 192.168.1.20", text)
	}
	return nil
}

// dateFlag is a time as people type it. A weekday or a time of day means the next one.
type dateFlag time.Time

var timeOfDay = regexp.MustCompile(`^\d\d?:\d\d`)

func (d *dateFlag) UnmarshalText(text []byte) error {
	t, err := when.Future(string(text), time.Now())
	if err != nil {
		return fmt.Errorf("%.60q is no time from 1970 to 2200, such as 'Sat 18:00', '2027-12-24 17:59' or 3d", text)
	}
	*d = dateFlag(t)
	return nil
}

// percentage is a fraction from 0 to 1 that is written with a percent sign. Without the sign, 0.5 could mean two things.
type percentage float64

func (p *percentage) UnmarshalText(text []byte) error {
	number, signed := strings.CutSuffix(string(text), "%")
	value, err := strconv.ParseFloat(number, 64)
	if err != nil || !signed && value != 0 || !(value >= 0 && value <= 100) {
		return fmt.Errorf("%q is not a percentage from 0%% to 100%%, such as 2%%", text)
	}
	*p = percentage(value / 100)
	return nil
}

// Validate is called by kong.
func (c devCmd) Validate() error {
	switch {
	case c.Latency < 0 || c.Latency > 2*time.Second:
		return fmt.Errorf("--latency: %v is not between 0 and 2s", c.Latency)
	case c.Bots < 0:
		return errors.New("--bots must not be negative")
	case !time.Time(c.Now).IsZero() && len(c.Args) > 0 && timeOfDay.MatchString(c.Args[0]):
		return fmt.Errorf("--now: put the day and the time %s into one pair of quotes, as in 'Sat 18:00'", c.Args[0])
	}
	return nil
}

// Run runs the game until a signal comes. Further signals are ignored, so that no child process is left behind.
func (c devCmd) Run() error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()
	err := dev.Run(ctx, dev.Config{
		Package: c.Package, Args: c.Args, Port: c.Port, LAN: dev.LAN(c.LAN), Latency: c.Latency, Loss: float64(c.Loss), Bots: c.Bots, Out: os.Stdout,
		Generators: clientGenerators(), Debug: c.Debug, Now: time.Time(c.Now),
	})
	if err != nil {
		return fmt.Errorf("dev: %w", err)
	}
	return nil
}

// newCmd is `otpd new`.
type newCmd struct {
	Name     string `arg:"" help:"The game's folder, such as mygame, or a module path, such as github.com/ann/mygame."`
	Template string `short:"t" default:"world" help:"The game to start from."`
	Otpd     string `placeholder:"DIR" help:"Build the game with the checkout of otpd in this folder. Default: the source of this program."`
}

// Help lists the templates.
func (newCmd) Help() string { return "Templates:\n\n" + scaffold.List() }

// Run writes the game.
func (c newCmd) Run(out io.Writer, notices noticeWriter) error {
	ctx := daemon.UntilSignal()
	dir, err := scaffold.New(ctx, scaffold.Config{Name: c.Name, Template: c.Template, Checkout: c.Otpd, Progress: notices})
	if err != nil {
		return fmt.Errorf("new: %w", err)
	}
	if err := generateForNewGame(dir); err != nil {
		return fmt.Errorf("new: %s was created without the types for its client, which otpd gen writes: %w", dir, err)
	}
	var use string
	if work := scaffold.ForeignWorkspace(ctx, dir); work != "" {
		use = "    go work use .\n"
		fmt.Fprintf(notices, "The game is below %s, and Go builds it only if that file lists it, or with GOWORK=off.\n", work)
	}
	if strings.ContainsAny(dir, " &()';") {
		dir = `"` + dir + `"`
	}
	cd := "    cd " + dir + "\n"
	if dir == "." {
		dir, cd = "a game in this folder", ""
	}
	_, err = fmt.Fprintf(out, "Created %s from the template %s. To play it:\n\n%s%s    otpd dev\n", dir, c.Template, cd, use)
	return err
}
