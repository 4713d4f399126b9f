package history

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
	"github.com/otpd/otpd/internal/admin"
	"github.com/otpd/otpd/internal/admin/watch"
	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/internal/operator/when"
	"github.com/otpd/otpd/stateserver"
	"github.com/otpd/otpd/wire"
)

// watching is what a Service has for watching the world.
type watching struct {
	*watch.Watch
	sums   *watch.Sums
	census lastCensus
	health healthAsker
}

func (s *Service) watchSubject() admin.Subject {
	return admin.Subject{Title: "Watching the world", Routes: []admin.Route{
		{
			Method: "GET", Path: "/map", Role: api.RoleViewer, Handle: s.worldMap,
			Summary: "The tree of parents, with their grids, doors and zones, and the traffic in these.",
		},
		{
			Method: "GET", Path: "/map/{parent}", Role: api.RoleViewer, Handle: s.mapObjects,
			Summary: "The children of a parent with their positions, now or at a time in the history.",
		},
		{
			Method: "GET", Path: "/trace", Role: api.RoleViewer, Handle: s.trace,
			Summary: "The messages of an object, class, field, zone or session since the last poll.",
		},
		{
			Method: "GET", Path: "/costs", Role: api.RoleViewer, Handle: s.costs,
			Summary: "The fields and zones that send most.",
		},
		{
			Method: "GET", Path: "/ais", Role: api.RoleViewer, Handle: s.ais,
			Summary: "The AI processes: their objects, slow handlers, late ticks and panics.",
		},
		{
			Method: "GET", Path: "/sums", Role: api.RoleViewer, Handle: s.sums,
			Summary: "The totals in the setting `sums` over time, and whether they have jumped.",
		},
		{
			Method: "GET", Path: "/sums/{name}/gains", Role: api.RoleDeveloper, Handle: s.gains,
			Summary: "The objects that have added most to a sum, by default at its last jump.",
		},
	}, Questions: []admin.Answerer{
		censusQuestion.AnsweredBy(s.answerCensus),
		dotsQuestion.AnsweredBy(s.answerDots),
		trafficQuestion.AnsweredBy(s.answerTraffic),
		traceQuestion.AnsweredBy(s.answerTrace),
		sumsQuestion.AnsweredBy(s.answerSums),
		gainsQuestion.AnsweredBy(s.answerGains),
	}}
}

// Start begins to watch the States and to count the sums, until the server is closed. That asks questions, so the
// server must have the Subjects already.
func (s *Service) Start() {
	w := &s.watching
	w.Watch = watch.New(watch.Config{
		Now: s.Director.Now, History: s.Watching.History, HistoryBytes: s.Watching.HistoryBytes,
		States: s.StateServers,
	})
	w.sums = watch.NewSums(watch.SumsConfig{
		Sums: s.Watching.Sums, Every: s.Watching.SumsEvery, Log: s.Log, Database: s.Database, Schema: s.Schema,
		Counts: s.Watching.CountsSums, Last: s.lastSums, Jumped: s.recordJump,
	})
	w.Attach(s.Lifetime()) // so that the history has all that follows the start
	s.Go(w.Run)
	s.Go(w.sums.Run)
	s.Go(s.expireLedger)
}

// Adopt is called before a new state server runs, so that the history has no gap when a shard moves.
func (s *Service) Adopt(server *stateserver.Server) { s.watching.Adopt(server) }

// parseMoment returns a Param that is a time, or a duration before now. It is zero if the Param is missing.
func parseMoment(r *admin.Request, name string) (time.Time, error) {
	text := r.Param(name)
	if text == "" {
		return time.Time{}, nil
	}
	t, err := when.Past(text, r.Server.Director.Now().UTC())
	if err != nil {
		return t, admin.Errorf(http.StatusBadRequest, "%s: %v", name, err)
	}
	return t, nil
}

// playerParam returns the name of the parameter that has a player: player, unless the request uses its synonym,
// as the console and the commands do.
func playerParam(r *admin.Request, synonym string) string {
	if r.Param(synonym) != "" {
		return synonym
	}
	return "player"
}

// parseFilter reads the parameters object, class, field and zone, and the one that names a session, account or AI.
func parseFilter(r *admin.Request, party string) (watch.Filter, error) {
	return parseFilterWithField(r, party, r.Param("field"))
}

func parseFilterWithField(r *admin.Request, party, field string) (f watch.Filter, err error) {
	if r.Param("object") != "" {
		if f.Object, err = r.ID("object"); err != nil {
			return f, err
		}
	}
	if f.Party, err = findParty(r, party); err != nil {
		return f, err
	}
	if text := r.Param("zone"); text != "" {
		if f.Parent, f.Zone, err = admin.ParseZone(text); err != nil {
			return f, err
		}
	}
	if f.Class, f.Field = r.Param("class"), field; f.Class+f.Field == "" {
		return f, nil
	}
	schema, err := r.Server.Schema(r.Context())
	if err != nil {
		return f, err
	}
	base := schema.Class(f.Class)
	if f.Class != "" && base == nil {
		return f, admin.Errorf(http.StatusNotFound,
			"there is no class %.60q%s", f.Class, admin.SimilarClass(schema, f.Class))
	}
	classes := slices.DeleteFunc(slices.Clone(schema.Classes()), func(c *do.Class) bool { return base != nil && !c.IsA(base) })
	if f.Field != "" && !slices.ContainsFunc(classes, func(c *do.Class) bool { return c.FieldByName(f.Field) != nil }) {
		return f, admin.Errorf(http.StatusNotFound, "there is no field %.60q%s",
			strings.TrimPrefix(f.Class+"."+f.Field, "."), admin.SimilarField(f.Field, classes...))
	}
	return f, nil
}

// lens shows what was copied from States to one role.
type lens struct {
	role   api.Role
	schema *do.Schema // may be nil
	labels map[*do.Class]label
}

// label says what the role may see of the dots of a class.
type label struct{ name, position bool }

func (s *Service) lens(ctx context.Context, role api.Role) *lens {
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

func (l *lens) hides(c *do.Class, f *do.Field) api.Hidden {
	return admin.Hides(l.role, l.current(c, f))
}

func (l *lens) show(c *do.Class, f *do.Field, value []byte) api.Value {
	return admin.Show(l.role, l.current(c, f), value)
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

var traceQuestion = admin.Question[traceQuery, traced]{Name: "trace"}

func (s *Service) answerTrace(ctx context.Context, role api.Role, q traceQuery) (traced, error) {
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
	shown := api.TracePart{
		Object: p.ID.String(), Name: l.name(&p.Dot), Location: admin.UnlessZero(p.To),
		Values: make([]api.TraceValue, len(p.Values)),
	}
	if p.Step != 0 {
		shown.Step = p.Step.String()
	}
	if p.Class != nil {
		shown.Class = p.Class.Name()
	}
	for i, v := range p.Values {
		show := admin.Show
		if v.Result {
			show = admin.ShowResult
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

func (s *Service) trace(r *admin.Request) (any, error) {
	who := playerParam(r, "session")
	filter, err := parseFilter(r, who)
	if err != nil {
		return nil, err
	}
	if !filter.Party.IsZero() { // messages name the session, not its account
		list := s.ListSessions(r, admin.SessionQuery{Of: filter.Party, Most: 1})
		if len(list.Sessions) > 0 {
			filter.Party, _ = do.ParseID(list.Sessions[0].ID) // a daemon has written it
		} else if _, err := admin.ParseID(r.Param(who)); err != nil { // an id may be that of an AI
			return nil, admin.OfflineError(admin.Player{Name: r.Param(who)}, list.Silent)
		}
	}
	name, poll := rand.Text(), uint64(0)
	if cursor := r.Param("cursor"); cursor != "" {
		given, number, _ := strings.Cut(cursor, "-")
		if poll, err = strconv.ParseUint(number, 10, 63); err != nil || len(given) != len(name) {
			return nil, admin.Errorf(http.StatusBadRequest, "cursor: %.60q is not from an answer of this route", cursor)
		}
		name = given
	}
	text, _ := json.Marshal(filter) // cannot fail. A cursor with other parameters is another trace
	answers, silent := traceQuestion.AskAll(r, traceQuery{name + string(text), poll, filter})
	t := api.Trace{Cursor: name + "-" + strconv.FormatUint(poll+1, 10), Messages: []api.TraceMessage{}, Silent: silent}
	for _, a := range answers {
		if a.Value.Full {
			return nil, admin.Errorf(http.StatusTooManyRequests, "%v", watch.ErrTraces)
		}
		t.Messages, t.Dropped, t.Gap = append(t.Messages, a.Value.Messages...), t.Dropped+a.Value.Dropped, t.Gap || poll > 0 && a.Value.Started
	}
	slices.SortStableFunc(t.Messages, func(a, b api.TraceMessage) int { return a.Time.Compare(b.Time) })
	return t, nil
}

// A state server knows the account behind a call, but not behind a set. Agents know it for their sessions, and for the last that have ended.

// loginsQuestion asks for the accounts of sessions, given the ids of either.
var loginsQuestion = admin.Question[[]do.ID, map[do.ID]do.ID]{Name: "logins"}

func (s *Service) ownLogins(ctx context.Context, _ api.Role, ids []do.ID) (map[do.ID]do.ID, error) {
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
func logins(r *admin.Request, ids ...do.ID) map[do.ID]do.ID {
	all := map[do.ID]do.ID{}
	if len(ids) > 0 {
		answers, _ := loginsQuestion.AskAll(r, ids)
		for _, a := range answers {
			maps.Copy(all, a.Value)
		}
	}
	return all
}

// findParty returns a Param that is a player, or the id of another sender.
func findParty(r *admin.Request, name string) (do.ID, error) {
	if id, err := admin.ParseID(r.Param(name)); err == nil {
		return r.PlayerWithID(id), nil
	}
	p, err := r.Player(r.Param(name))
	return p.ID, err
}

// sessionsOf returns the sessions of an account that agents remember.
func sessionsOf(r *admin.Request, account do.ID) []do.ID {
	return slices.Collect(maps.Keys(logins(r, account)))
}
