package player

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"slices"

	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/do/dc"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/wire"
)

// message is a JSON object for the game.
type message = map[string]any

func (p *player) put(m message) {
	text, err := json.Marshal(m)
	if err != nil { // our mistake, but a panic would take the game's process along
		text, _ = json.Marshal(message{"saw": "error", "error": describe(err)})
	}
	p.box.Put(text)
}

// say sends a message after all changes of objects so far.
func (p *player) say(m message) {
	p.sendSchema()
	p.sendUpdates()
	p.put(m)
}

// sendSchema describes the classes before the first message that is about them.
func (p *player) sendSchema() {
	schema := p.gameSchema()
	if schema == p.described {
		return
	}
	p.described = schema

	text, err := dc.BrowserSchema(schema)
	if err != nil {
		p.report(err)
		return
	}
	p.put(message{"saw": "schema", "value": json.RawMessage(text)})
}

// afterFrame runs fn when the core has applied all of the present frame or command.
func (p *player) afterFrame(fn func()) {
	p.core.Scheduler.Enqueue(repository.Runnable{Step: fn})
}

// report tells the game of an error that no command waits for.
func (p *player) report(err error) {
	p.afterFrame(func() { p.say(message{"saw": "error", "error": describe(err)}) })
}

// failure is an error as the game gets it, and gives it.
type failure struct {
	Text    string `json:"text"`
	Code    int    `json:"code,omitempty"`
	Unknown bool   `json:"unknown,omitempty"` // the request may have had its effect
	Reason  int    `json:"reason,omitempty"`
	Until   int64  `json:"until,omitempty"` // the end of a maintenance, in Unix seconds
}

// localCodes gives the library's own refusals the codes that the server would have answered with.
var localCodes = []struct {
	err  error
	code wire.Code
}{
	{client.ErrNoObject, wire.CodeNoObject},
	{client.ErrDenied, wire.CodeDenied},
	{client.ErrTooLarge, wire.CodeValue},
	{client.ErrAhead, wire.CodeRate},
	{client.ErrClosed, wire.CodeClosed},
	{do.ErrNoField, wire.CodeNoField},
}

func describe(err error) failure {
	f := failure{Text: err.Error(), Unknown: errors.Is(err, wire.CodeUnknown)}
	for _, local := range localCodes {
		if errors.Is(err, local.err) {
			f.Code = int(local.code)
		}
	}
	if refusal, ok := errors.AsType[*wire.Error](err); ok {
		f.Code = int(refusal.Code)
		if refusal.Code == wire.CodeHandler && refusal.Text != "" {
			f.Text = refusal.Text // the game's own words, for its player
		}
		if refusal.Text == "" && slices.Contains(wire.Codes(), refusal.Code) {
			f.Text += " (" + refusal.Code.Name() + ")"
		}
	}

	if eject, ok := errors.AsType[*client.EjectError](err); ok {
		f.Reason = int(eject.Reason)
		if until := eject.Until(); !until.IsZero() {
			f.Until = until.Unix()
		}
	}
	return f
}

// refuse returns an error with a code.
func refuse(code wire.Code, format string, args ...any) error {
	return &wire.Error{Code: code, Text: fmt.Sprintf(format, args...)}
}

// warnings is the client's log. The host's output is not ours to write to, so the game gets each warning that has an
// error, such as a changed certificate. The others are about slow Go handlers, of which there are none.
type warnings struct {
	slog.Handler
	p *player
}

func (warnings) Enabled(_ context.Context, level slog.Level) bool { return level >= slog.LevelWarn }

func (w warnings) Handle(_ context.Context, record slog.Record) error {
	for attr := range record.Attrs {
		if err, ok := attr.Value.Any().(error); ok {
			w.p.loop.Post(func() { w.p.report(fmt.Errorf("%s: %w", record.Message, err)) })
		}
	}
	return nil
}
