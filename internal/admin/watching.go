package admin

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/otpd/otpd/clientagent"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/admin/watch"
	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/internal/operator/when"
	"github.com/otpd/otpd/stateserver"
	"github.com/otpd/otpd/wire"
)

// Watching has the settings of history and sums. The zero value has neither.
type Watching struct {
	History      time.Duration // how long changes are kept
	HistoryBytes int
	Ledger       time.Duration // how long its entries and the jumps of sums are kept; 0: for ever
	Sums         []watch.Sum
	SumsEvery    time.Duration
	// CountsSums reports whether this daemon is the one that counts them.
	CountsSums func() bool
}

// watching is what a Server has for watching the world.
type watching struct {
	*watch.Watch
	sums   *watch.Sums
	census lastCensus
	health healthAsker
}

func watchSubject() Subject {
	return Subject{Title: "Watching the world", Routes: []Route{
		{"GET", "/map", api.RoleViewer, "The tree of parents, with their grids, doors and zones, and the traffic in these.", (*Server).worldMap},
		{"GET", "/map/{parent}", api.RoleViewer, "The children of a parent with their positions, now or at a time in the history.", (*Server).mapObjects},
		{"GET", "/trace", api.RoleViewer, "The messages of an object, class, field, zone or session since the last poll.", (*Server).trace},
		{"GET", "/costs", api.RoleViewer, "The fields and zones that send most.", (*Server).costs},
		{"GET", "/ais", api.RoleViewer, "The AI processes: their objects, slow handlers, late ticks and panics.", (*Server).ais},
		{"GET", "/sums", api.RoleViewer, "The totals in the setting `sums` over time, and whether they have jumped.", (*Server).sums},
		{
			"GET", "/sums/{name}/gains", api.RoleDeveloper,
			"The objects that have added most to a sum, by default at its last jump.", (*Server).gains,
		},
	}, Questions: []question{censusQuestion, dotsQuestion, trafficQuestion, traceQuestion, sumsQuestion, gainsQuestion}}
}

func (s *Server) startWatching() {
	w := &s.watching
	w.Watch = watch.New(watch.Config{
		Now: s.Director.Now, History: s.Watching.History, HistoryBytes: s.Watching.HistoryBytes,
		States: func() (all []*stateserver.Server) {
			for _, state := range s.States() {
				all = append(all, state.Server)
			}
			return all
		},
	})
	w.sums = watch.NewSums(watch.SumsConfig{
		Sums: s.Watching.Sums, Every: s.Watching.SumsEvery, Log: s.Log, Database: s.Database, Schema: s.Schema,
		Counts: s.Watching.CountsSums, Last: s.lastSums, Jumped: s.recordJump,
	})
	w.Attach(s.ctx) // so that the history has all that follows the start
	s.Go(w.Run)
	s.Go(w.sums.Run)
	s.Go(s.expireLedger)
}

// Adopt is called before a new state server runs, so that the history has no gap when a shard moves.
func (s *Server) Adopt(server *stateserver.Server) { s.watching.Adopt(server) }

// moment returns a Param that is a time, or a duration before now. It is zero if the Param is missing.
func (r *Request) moment(name string) (time.Time, error) {
	text := r.Param(name)
	if text == "" {
		return time.Time{}, nil
	}
	t, err := when.Past(text, r.server.Director.Now().UTC())
	if err != nil {
		return t, Errorf(http.StatusBadRequest, "%s: %v", name, err)
	}
	return t, nil
}

// playerParam returns the name of the parameter that has a player: player, unless the request uses the older name.
func (r *Request) playerParam(older string) string {
	if r.Param(older) != "" {
		return older
	}
	return "player"
}

// filter reads the parameters object, class, field and zone, and the one that names a session, account or AI.
func (r *Request) filter(party string) (watch.Filter, error) {
	return r.filterWithField(party, r.Param("field"))
}

func (r *Request) filterWithField(party, field string) (f watch.Filter, err error) {
	if r.Param("object") != "" {
		if f.Object, err = r.ID("object"); err != nil {
			return f, err
		}
	}
	if f.Party, err = r.party(party); err != nil {
		return f, err
	}
	if text := r.Param("zone"); text != "" {
		if f.Parent, f.Zone, err = parseZone(text); err != nil {
			return f, err
		}
	}
	if f.Class, f.Field = r.Param("class"), field; f.Class+f.Field == "" {
		return f, nil
	}
	schema, err := r.server.Schema(r.Context())
	if err != nil {
		return f, err
	}
	base := schema.Class(f.Class)
	if f.Class != "" && base == nil {
		return f, Errorf(http.StatusNotFound, "there is no class %.60q%s", f.Class, similarClass(schema, f.Class))
	}
	classes := slices.DeleteFunc(slices.Clone(schema.Classes()), func(c *do.Class) bool { return base != nil && !c.IsA(base) })
	if f.Field != "" && !slices.ContainsFunc(classes, func(c *do.Class) bool { return c.FieldByName(f.Field) != nil }) {
		return f, Errorf(http.StatusNotFound, "there is no field %.60q%s", strings.TrimPrefix(f.Class+"."+f.Field, "."), similarField(f.Field, classes...))
	}
	return f, nil
}

// parseZone parses PARENT/ZONE, or PARENT, for which the zone is nil.
func parseZone(text string) (parent do.ID, zone *do.Zone, err error) {
	id, number, one := strings.Cut(text, "/")
	n, bad := strconv.ParseUint(number, 10, 32)
	if parent, err = ParseID(id); err != nil || one && bad != nil {
		return parent, nil, Errorf(http.StatusBadRequest, "zone: %.60q is neither PARENT/ZONE nor PARENT, where PARENT is the id of an object", text)
	}
	if one {
		zone = new(do.Zone(n))
	}
	return parent, zone, nil
}

// lens shows what was copied from States to one role.
type lens struct {
	role   api.Role
	schema *do.Schema // may be nil
	labels map[*do.Class]label
}

// label says what the role may see of the dots of a class.
type label struct{ name, position bool }

func (s *Server) lens(ctx context.Context, role api.Role) *lens {
	schema, _ := s.Schema(ctx) // without it, the copies' own classes decide
	return &lens{role, schema, map[*do.Class]label{}}
}

// current returns a field as the schema has it now: it may have become secret since its value was copied.
func (l *lens) current(c *do.Class, f *do.Field) *do.Field {
	if l.schema != nil {
		if now := l.schema.Class(c.Name()); now != nil && now.Field(f.Number) != nil {
			return now.Field(f.Number)
		}
	}
	return f
}

func (l *lens) hides(c *do.Class, f *do.Field) api.Hidden { return Hides(l.role, l.current(c, f)) }

func (l *lens) show(c *do.Class, f *do.Field, value []byte) api.Value {
	return Show(l.role, l.current(c, f), value)
}

func (l *lens) label(c *do.Class) label {
	may, ok := l.labels[c]
	if !ok {
		name, position := c.FieldByName("Name"), watch.PositionField(c)
		may = label{name != nil && l.hides(c, name) == "", position != nil && l.hides(c, position) == ""}
		l.labels[c] = may
	}
	return may
}

func (l *lens) name(d *watch.Dot) string {
	if d.Name == "" || !l.label(d.Class).name {
		return ""
	}
	return strings.ToValidUTF8(d.Name, "") // it may have been cut in a character
}

// unlessZero returns the text of an id, location or channel, or nothing.
func unlessZero[T interface {
	IsZero() bool
	String() string
}](v T) string {
	if v.IsZero() {
		return ""
	}
	return v.String()
}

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
	who := r.playerParam("session")
	filter, err := r.filter(who)
	if err != nil {
		return nil, err
	}
	if !filter.Party.IsZero() { // messages name the session, not its account
		list := s.listSessions(r, sessionQuery{Of: filter.Party, Most: 1})
		if len(list.Sessions) > 0 {
			filter.Party, _ = do.ParseID(list.Sessions[0].ID) // a daemon has written it
		} else if _, err := ParseID(r.Param(who)); err != nil { // an id may be that of an AI
			return nil, errOffline(player{name: r.Param(who)}, list.Silent)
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

// A state server knows the account behind a call, but not behind a set. Agents know it for their sessions, and for the last that have ended.

// loginsQuestion asks for the accounts of sessions, given the ids of either.
var loginsQuestion = Question[[]do.ID, map[do.ID]do.ID]{"logins", (*Server).ownLogins}

func (s *Server) ownLogins(ctx context.Context, _ api.Role, ids []do.ID) (map[do.ID]do.ID, error) {
	wanted, accounts := map[do.ID]bool{}, map[do.ID]do.ID{}
	for _, id := range ids {
		wanted[id] = true
	}
	note := func(session, account do.ID) {
		if !account.IsZero() && (wanted[session] || wanted[account]) {
			accounts[session] = account
		}
	}
	for _, a := range s.Agents {
		for id := range wanted {
			infos, err := a.Sessions(ctx, id)
			if err != nil {
				return nil, err
			}
			for i := range infos {
				note(infos[i].ID, infos[i].Account)
			}
		}
		var ends []clientagent.SessionEnd
		if err := a.Inspect(ctx, func(state *clientagent.State) { ends = state.Ends() }); err != nil {
			return nil, err
		}
		for _, e := range ends {
			note(e.ID, e.Account)
		}
	}
	return accounts, nil
}

// logins returns accounts by session, for some sessions or accounts. It lacks what no agent tells in time.
func (r *Request) logins(ids ...do.ID) map[do.ID]do.ID {
	all := map[do.ID]do.ID{}
	if len(ids) > 0 {
		answers, _ := loginsQuestion.AskAll(r, ids)
		for _, a := range answers {
			maps.Copy(all, a.Value)
		}
	}
	return all
}

// party returns a Param that is a player, or the id of another sender.
func (r *Request) party(name string) (do.ID, error) {
	if id, err := ParseID(r.Param(name)); err == nil {
		return r.playerWithID(id), nil
	}
	p, err := r.player(r.Param(name))
	return p.id, err
}

// sessionsOf returns the sessions of an account that agents remember.
func (r *Request) sessionsOf(account do.ID) []do.ID {
	return slices.Collect(maps.Keys(r.logins(account)))
}
