// Package player is libotpd as a whole client: the Go client, with JSON messages in the place of Go types. The game
// sends commands, and receives their answers and reports of what happens. docs/games/c.md lists them all.
//
// Everything runs on the client's loop. While the game's queue is full the loop stands still, like that of a Go game
// which does not poll.
package player

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"time"

	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/cmd/libotpd/internal/mailbox"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/do/dc"
	"github.com/otpd/otpd/internal/repository/clientcore"
	"github.com/otpd/otpd/internal/repository/clientcore/stage"
	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/wire"
)

// maxTaken is how many commands may have left the game's queue without having started.
const maxTaken = 16

// player serves one handle.
type player struct {
	// Set before the loop runs, then read-only.
	box     mailbox.Box
	options mailbox.Options
	schema  *do.Schema // the game's; nil: it goes by the server's
	repo    *client.Repository
	core    *clientcore.Client
	loop    *loop.Loop

	// Owned by the loop.
	view
	carrier   client.Carrier // as last described
	described *do.Schema     // the same
	login     login
	waiting   map[*command]context.CancelFunc // the commands that wait for something
	interests map[string]*clientcore.Handle
	incoming  map[int64]incomingCall
	lastCall  int64
	stage     *stage.Stage // nil until the game uses the timeline
	frame     []drawn      // the last result of draw, whose memory the next one reuses
	text      []byte       // the same for put
}

// Run plays until the game releases the handle, or the client ends for good.
func Run(box mailbox.Box, options mailbox.Options) mailbox.Info {
	p := &player{
		box:       box,
		options:   options,
		waiting:   map[*command]context.CancelFunc{},
		interests: map[string]*clientcore.Handle{},
		incoming:  map[int64]incomingCall{},
	}
	err := p.play()
	if errors.Is(err, wire.CodeSchema) {
		err = fmt.Errorf(`%w ("old" is the server's schema here, and "new" the game's)`, err)
	}

	info := mailbox.Info{Carrier: string(p.carrier)}
	closed := message{"saw": "closed"}
	if err != nil {
		why := describe(err)
		closed["error"] = why
		info.Reason = why.Reason
		info.Error = why.Text
	}
	p.put(closed)
	return info
}

func (p *player) play() (err error) {
	if p.options.Schema != "" {
		p.schema, err = parseSchema(p.options.Schema)
		if err != nil {
			return fmt.Errorf("options: %w", err)
		}
	}

	p.repo, err = p.dial()
	if err != nil {
		return err
	}
	p.sayConnected(true)

	go p.takeCommands()
	return p.repo.Run(context.Background())
}

func parseSchema(text string) (*do.Schema, error) {
	text = strings.TrimPrefix(text, "\ufeff")
	file, err := dc.Read(dc.Source{Name: "schema", Text: []byte(text)})
	if err != nil {
		return nil, fmt.Errorf("%w (want the text of a .dc file)", err)
	}

	schema, _, err := file.Schema()
	return schema, err
}

// dial connects, unless the game releases the handle first.
func (p *player) dial() (*client.Repository, error) {
	ctx, cancel := context.WithCancel(clientcore.WithUntyped(context.Background(), p))
	defer cancel()
	go func() {
		select {
		case <-p.box.Released():
			cancel()
		case <-ctx.Done():
		}
	}()

	config := client.Config{
		Registry: do.NewRegistry(),
		Version:  p.options.Version,
		Meta:     "libotpd",
		Carrier:  client.Carrier(p.options.Carrier),
		Log:      slog.New(warnings{Handler: slog.DiscardHandler, p: p}),

		Connected: func(_ context.Context, connected bool) error {
			p.sayConnected(connected)
			return nil
		},
		CaughtUp: func(_ context.Context, missed uint64) error {
			p.say(message{"saw": "caught-up", "missed": missed})
			return nil
		},
	}
	if p.options.Login {
		config.Login = p.awaitLogin
	}
	if p.options.Draining {
		config.Draining = p.sayDraining
	}
	return client.Dial(ctx, p.options.Address, config)
}

// Attach implements clientcore.Untyped.
func (p *player) Attach(c *clientcore.Client, l *loop.Loop) {
	p.core = c
	p.loop = l
	p.view = view{objects: map[*clientcore.Object]*object{}}

	c.GameSchema = p.schema
	c.Config.Mirror = p
	c.Config.Report = p.report
}

// Secure implements clientcore.Untyped.
func (p *player) Secure(address string) (string, *tls.Config) {
	return p.options.Secure(address), p.options.TLS(address)
}

// takeCommands passes the game's messages to the loop, and then says goodbye.
func (p *player) takeCommands() {
	taken := make(chan struct{}, maxTaken)
	for {
		text, ok := p.box.Take()
		if !ok {
			p.loop.Post(func() {
				p.core.Scheduler.Drain() // the handler of a last call has yet to send it
				p.core.Goodbye()
			})
			return
		}

		c, err := parseCommand(text)
		taken <- struct{}{}
		posted := p.loop.Post(func() {
			<-taken
			p.handle(c, err)
		})
		if !posted {
			return
		}
	}
}

func (p *player) sayConnected(connected bool) {
	p.noteCarrier()
	p.say(message{"saw": "connected", "value": connected, "carrier": p.carrier})
}

// noteCarrier keeps otpd_info current. A handover can change the carrier without any report.
func (p *player) noteCarrier() {
	if p.repo != nil && p.repo.Carrier() != p.carrier {
		p.carrier = p.repo.Carrier()
		p.box.Describe(mailbox.Info{Carrier: string(p.carrier)})
	}
}

func (p *player) sayDraining(_ context.Context, until time.Time, to string) error {
	report := message{"saw": "draining", "to": to}
	if !until.IsZero() {
		report["until"] = until.Unix()
	}
	p.say(report)
	return nil
}

// gameSchema returns the classes that the game knows.
func (p *player) gameSchema() *do.Schema {
	if p.schema != nil {
		return p.schema
	}
	return p.core.ClusterSchema
}
