package admin

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/admin/api"
	"github.com/otpd/otpd/internal/admin/watch"
	"github.com/otpd/otpd/wire"
)

// traceQuery is a poll. Every daemon runs the trace under the same name, so the cursor needs no position for each.
type traceQuery struct {
	Name   string       `json:"name"`
	Poll   uint64       `json:"poll"`
	Filter watch.Filter `json:"filter"`
}

type traced struct {
	Messages []api.TraceMessage `json:"messages"`
	Dropped  uint64             `json:"dropped"`
	Started  bool               `json:"started"`
	Full     bool               `json:"full"` // it has too many traces
}

var traceQuestion = Question[traceQuery, traced]{"trace", (*Server).answerTrace}

func (s *Server) answerTrace(ctx context.Context, role api.Role, q traceQuery) (traced, error) {
	batch, started, err := s.watching.Trace(ctx, q.Name, q.Filter, q.Poll)
	t, l := traced{Dropped: batch.Dropped, Started: started, Full: errors.Is(err, watch.ErrTraces)}, s.lens(ctx, role)
	for _, m := range batch.Messages {
		t.Messages = append(t.Messages, l.message(m, s.Name))
	}
	return t, nil
}

func (l *lens) message(m *watch.Message, daemon string) api.TraceMessage {
	shown := api.TraceMessage{
		Time: time.Unix(0, m.Unix), Daemon: daemon, Cause: m.Cause.String(), Sent: m.Sent, Type: m.Type.String(), From: m.From.String(),
		To: make([]string, len(m.To)), Parts: make([]api.TracePart, len(m.Parts)), Omitted: m.Omitted,
	}
	if m.Code != wire.CodeOK {
		shown.Error = m.Code.Error()
	}
	for i, to := range m.To {
		shown.To[i] = to.String()
	}
	for i := range m.Parts {
		shown.Parts[i] = l.part(&m.Parts[i])
	}
	return shown
}

func (l *lens) part(p *watch.Part) api.TracePart {
	shown := api.TracePart{Object: p.ID.String(), Name: l.name(&p.Dot), Location: unlessZero(p.To), Values: make([]api.TraceValue, len(p.Values))}
	if p.Step != 0 {
		shown.Step = p.Step.String()
	}
	if p.Class != nil {
		shown.Class = p.Class.Name()
	}
	for i, v := range p.Values {
		show := Show
		if v.Result {
			show = ShowResult
		}
		value := v.Value
		if v.Field.Type.IsPatch(value) { // it means nothing without its base; the update has the whole value
			value = nil
		}
		seen := show(l.role, l.current(p.Class, v.Field), value)
		if shown.Values[i] = (api.TraceValue{Field: v.Field.Name, Value: seen.Value, Hidden: seen.Hidden}); seen.Hidden == "" {
			shown.Values[i].Bytes = v.Size // the length of a password is secret, too
		}
	}
	return shown
}

func (s *Server) trace(r *Request) (any, error) {
	filter, err := r.filter("session")
	if err != nil {
		return nil, err
	}
	if !filter.Party.IsZero() { // messages name the session, not its account
		list := s.listSessions(r, sessionQuery{Of: filter.Party, Most: 1})
		if len(list.Sessions) > 0 {
			filter.Party, _ = do.ParseID(list.Sessions[0].ID) // a daemon has written it
		} else if _, err := ParseID(r.Param("session")); err != nil { // an id may be that of an AI
			return nil, errOffline(player{name: r.Param("session")}, list.Silent)
		}
	}
	name, poll := rand.Text(), uint64(0)
	if cursor := r.Param("cursor"); cursor != "" {
		given, number, _ := strings.Cut(cursor, "-")
		if poll, err = strconv.ParseUint(number, 10, 63); err != nil || len(given) != len(name) {
			return nil, Errorf(http.StatusBadRequest, "cursor: %.60q is not from an answer of this route", cursor)
		}
		name = given
	}
	text, _ := json.Marshal(filter) // cannot fail. A cursor with other parameters is another trace
	answers, silent := traceQuestion.AskAll(r, traceQuery{name + string(text), poll, filter})
	t := api.Trace{Cursor: name + "-" + strconv.FormatUint(poll+1, 10), Messages: []api.TraceMessage{}, Silent: silent}
	for _, a := range answers {
		if a.Value.Full {
			return nil, Errorf(http.StatusTooManyRequests, "%v", watch.ErrTraces)
		}
		t.Messages, t.Dropped, t.Gap = append(t.Messages, a.Value.Messages...), t.Dropped+a.Value.Dropped, t.Gap || poll > 0 && a.Value.Started
	}
	slices.SortStableFunc(t.Messages, func(a, b api.TraceMessage) int { return a.Time.Compare(b.Time) })
	return t, nil
}
