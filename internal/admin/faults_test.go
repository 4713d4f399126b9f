package admin

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/test/scenario"
	"github.com/otpd/otpd/messagedirector"
	"github.com/otpd/otpd/wire"
)

// fault says what happens to the next messages of a type, or to the next questions of a name.
type fault struct {
	scenario.Command
	left int
}

func (w *world) intercept(c *scenario.Command) error {
	times, err := strconv.Atoi(arg(c, "times", "1"))
	w.mu.Lock()
	defer w.mu.Unlock()
	w.faults = append(w.faults, &fault{*c, times})
	return err
}

// faultOf uses up the first fault for a message or question. It returns an empty command if there is none.
func (w *world) faultOf(name string) *scenario.Command {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, f := range w.faults {
		if unquote(f.Word(0)) == name && f.left > 0 {
			f.left--
			return &f.Command
		}
	}
	return &scenario.Command{}
}

// endFaults removes all faults. One that has not struck at all shows that a scenario does not test what it says.
func (w *world) endFaults() {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, f := range w.faults {
		if strconv.Itoa(f.left) == arg(&f.Command, "times", "1") {
			w.lines = append(w.lines, "no "+f.Word(0)+" was intercepted")
		}
	}
	w.faults = nil
}

func (d *daemon) Ask(ctx context.Context, id do.ID, request []byte) ([]byte, error) {
	var q inquiry
	if err := json.Unmarshal(request, &q); err != nil {
		return nil, err
	}
	switch f := d.w.faultOf(q.Question); {
	case f.Has("drop"):
		<-ctx.Done()
		return nil, ctx.Err()
	case f.Has("fail"):
		return nil, errors.New("no route")
	case f.Has("answer"):
		return json.Marshal(reply{Part: []byte(arg(f, "answer", ""))})
	}
	for _, other := range d.w.daemons {
		if other.info.ID == id {
			// As on a network, the asker gives up before the other daemon does.
			answer := make(chan []byte, 1)
			other.Go(func(context.Context) { answer <- other.Answer(request) })
			select {
			case text := <-answer:
				if end, _ := ctx.Deadline(); time.Now().Before(end) {
					return text, nil
				}
				<-ctx.Done()
			case <-ctx.Done():
			}
			return nil, ctx.Err()
		}
	}
	return nil, fmt.Errorf("there is no daemon %s", id)
}

// relay carries messages between the admin API, which has a director of its own, and the world. So a scenario can lose, refuse or delay them.
type relay struct {
	w         *world
	director  *messagedirector.Director
	near, far *messagedirector.Participant
	senders   []do.Channel // of the admin API, to which far has subscribed
}

func newRelay(w *world) *relay {
	r := &relay{w: w, director: w.newDirector(), far: w.director.Join("relay")}
	r.near = r.director.Join("relay")
	var last do.ID
	for i := range last {
		last[i] = math.MaxUint8
	}
	all := &wire.AddRanges{}
	for _, kind := range []do.Kind{do.KindControl, do.KindObject, do.KindUberDOG, do.KindSession, do.KindAccount} {
		all.Ranges = append(all.Ranges, do.Range{Lo: do.Channel{Kind: kind}, Hi: do.Channel{Kind: kind, ID: last, Zone: math.MaxUint32}})
	}
	r.near.Route([]wire.Message{toDirector(all), toDirector(&wire.AddChannels{Channels: []do.Channel{do.AllClients(), wire.HealthChannel()}})})
	return r
}

func toDirector(body wire.Body) wire.Message {
	return wire.Message{To: []do.Channel{do.Control(do.RoleDirector)}, Body: body}
}

// during runs a request, and carries its messages meanwhile.
func (r *relay) during(request func()) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		request()
	}()
	for running := true; running; {
		select {
		case <-done:
			running = false
		case <-r.near.Inbox().Wake():
		case <-r.far.Inbox().Wake():
		}
		r.near.Route(take(r.w.t, r.far))
		for _, m := range take(r.w.t, r.near) {
			r.pass(m)
		}
	}
}

// strangeAnswers are what a role of another release might send.
var strangeAnswers = map[string]func(context uint32) wire.Body{
	"Done":         func(c uint32) wire.Body { return &wire.Done{Context: c} },
	"UnknownClass": func(c uint32) wire.Body { return &wire.GetAllResp{Context: c, Entry: wire.Entry{Class: 999}} },
	"Numbers": func(c uint32) wire.Body {
		return &wire.CallReply{Context: c, Result: fields.AppendInt(fields.AppendArrayHeader(nil, 1), 7)}
	},
}

func (r *relay) pass(m wire.Message) {
	w, f, asked := r.w, r.w.faultOf(m.Body.Type().String()), m.Body.Facts().Context
	for _, sub := range f.Sub {
		require.NoError(w.t, w.change(sub))
	}
	if call, ok := m.Body.(*wire.Call); ok && f.Has("show") {
		w.say("the call may take %v", time.Until(time.Unix(0, call.Deadline)))
	}
	answer := func(body wire.Body) {
		r.near.Route([]wire.Message{{To: []do.Channel{m.From}, From: m.To[0], Body: body}})
	}
	switch {
	case f.Has("drop"):
	case f.Has("fail"):
		codes := wire.Codes()
		i := slices.IndexFunc(codes, func(c wire.Code) bool { return c.Name() == arg(f, "fail", "") })
		answer(&wire.Failed{Context: asked, Code: codes[i], Text: arg(f, "text", "")})
	case f.Has("answer"):
		answer(strangeAnswers[arg(f, "answer", "")](asked))
	default:
		if !slices.Contains(r.senders, m.From) {
			r.senders = append(r.senders, m.From)
			r.far.Route([]wire.Message{toDirector(&wire.AddChannels{Channels: []do.Channel{m.From}})})
		}
		r.far.Route([]wire.Message{m})
	}
}
