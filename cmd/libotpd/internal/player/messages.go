package player

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"

	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/do/dc"
	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/wire"
)

// message is a JSON object for the game. Its keys are identifiers.
type message = map[string]any

func (p *player) put(m message) {
	text, err := appendJSON(p.text[:0], m)
	if err != nil { // our mistake, but a panic would take the game's process along
		text, _ = json.Marshal(message{"saw": "error", "error": describe(err)})
	}
	p.box.Put(text)

	if cap(text) <= maxKept {
		p.text = text
	}
}

// maxKept is the size in bytes up to which the buffer of a message is kept for the next one.
const maxKept = 1 << 20

// appendJSON appends what json.Marshal would return, but needs no reflection for the parts of updates and frames. It
// trusts a json.RawMessage, which json.Marshal would parse again.
func appendJSON(dst []byte, v any) ([]byte, error) {
	switch v := v.(type) {
	case message:
		return appendMessage(dst, v)
	case json.RawMessage:
		return append(dst, v...), nil
	case do.ID:
		return appendName(dst, v.String()), nil
	case []drawn:
		return appendFrame(dst, v), nil
	}

	text, err := json.Marshal(v)
	return append(dst, text...), err
}

func appendMessage(dst []byte, m message) (_ []byte, err error) {
	keys := slices.AppendSeq(make([]string, 0, 8), maps.Keys(m))
	slices.Sort(keys)

	dst = append(dst, '{')
	for _, key := range keys {
		dst, err = appendJSON(appendKey(dst, key), m[key])
		if err != nil {
			return nil, err
		}
	}
	return append(dst, '}'), nil
}

// appendKey begins the next member of the object that is open at the end of dst.
func appendKey(dst []byte, name string) []byte {
	if dst[len(dst)-1] != '{' {
		dst = append(dst, ',')
	}
	return append(appendName(dst, name), ':')
}

// appendName quotes an identifier or an id, which needs no escapes.
func appendName(dst []byte, name string) []byte {
	return append(append(append(dst, '"'), name...), '"')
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
	p.core.Scheduler.Enqueue(loop.Runnable{Step: fn})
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

	ForPlayer string `json:"for_player"`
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
	f := failure{Text: err.Error(), Unknown: errors.Is(err, wire.CodeUnknown), ForPlayer: client.ForPlayer(err)}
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
