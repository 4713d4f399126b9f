package admin

import (
	"cmp"
	"context"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/otpd/otpd/clientagent"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/wire"
)

// MaxSessions is the most sessions in one answer.
const MaxSessions = 10_000

// sessionOrders are the values of the parameter sort.
var sessionOrders = map[string]func(a, b *api.Session) int{
	"age":     func(a, b *api.Session) int { return b.Since.Compare(a.Since) },
	"name":    func(a, b *api.Session) int { return CompareNames(a.Name, b.Name) },
	"out":     func(a, b *api.Session) int { return cmp.Compare(b.OutRate, a.OutRate) },
	"in":      func(a, b *api.Session) int { return cmp.Compare(b.InRate, a.InRate) },
	"backlog": func(a, b *api.Session) int { return cmp.Compare(b.Backlog, a.Backlog) },
	"rtt":     func(a, b *api.Session) int { return cmp.Compare(b.RTT, a.RTT) },
	"sees":    func(a, b *api.Session) int { return cmp.Compare(b.Sees, a.Sees) },
}

// CompareNames puts sessions without a name last.
func CompareNames(a, b string) int {
	if a == "" || b == "" {
		return cmp.Compare(b, a)
	}
	return cmp.Compare(a, b)
}

// SessionQuery asks a daemon for the first of its sessions in some order.
type SessionQuery struct {
	Of      do.ID  // a session or account; zero: all
	Search  string // folded
	Hearing bool   // only sessions that would get an event
	Sort    string
	Most    int

	Character string // only sessions that own an object with this whole name
}

// first sorts sessions, and returns as many as were asked for.
func (q SessionQuery) first(all []api.Session) []api.Session {
	order := sessionOrders[q.Sort]
	if order == nil {
		order = sessionOrders["age"]
	}
	sorted := make([]*api.Session, len(all))
	for i := range all {
		sorted[i] = &all[i]
	}
	slices.SortFunc(sorted, func(a, b *api.Session) int { return cmp.Or(order(a, b), cmp.Compare(a.ID, b.ID)) })
	first := make([]api.Session, min(len(all), q.Most))
	for i := range first {
		first[i] = *sorted[i]
	}
	return first
}

func (q SessionQuery) matches(s *api.Session) bool {
	if q.Hearing && (s.State == "new" || s.State == "paused") {
		return false
	}
	if q.Character != "" {
		return slices.ContainsFunc(s.Owns, func(o api.Seen) bool { return PartOf(q.Character).is(o.Name) })
	}
	has := NamePart(q.Search).In
	// Any short text is a part of some id.
	hasID := func(id string) bool { return id == q.Search || len(q.Search) >= 8 && has(id) }
	return q.Search == "" || has(s.Name) || has(s.Address) || has(s.Daemon) || hasID(s.ID) || hasID(s.Account) ||
		slices.ContainsFunc(s.Owns, func(o api.Seen) bool { return hasID(o.ID) || has(o.Name) })
}

var sessionsQuestion = Question[SessionQuery, api.SessionList]{Name: "sessions"}

func (s *Server) ownSessions(ctx context.Context, role api.Role, q SessionQuery) (api.SessionList, error) {
	var all []api.Session
	for _, a := range s.Agents {
		infos, err := a.Sessions(ctx, q.Of)
		if err != nil {
			return api.SessionList{}, err
		}
		all = slices.Grow(all, len(infos))
		for i := range infos {
			all = append(all, s.ShowSession(role, &infos[i]))
		}
	}
	if q.Search != "" || q.Sort == "name" {
		NameAll(ctx, s, all, sessionName)
	}
	if q.Search != "" || q.Character != "" {
		r := s.Background(ctx)
		r.Operator.Role = role
		began := time.Now()
		s.NameObjects(r, ownedBy(all))
		if q.Character != "" && time.Since(began) >= s.Patience { // a namesake may be among those without a name
			return api.SessionList{}, Errorf(http.StatusGatewayTimeout, "the names of its players' objects are late")
		}
	}
	online := len(all)
	all = slices.DeleteFunc(all, func(one api.Session) bool { return !q.matches(&one) })
	return api.SessionList{Online: online, Matched: len(all), Sessions: q.first(all)}, nil
}

func sessionName(s *api.Session) (account string, name *string) { return s.Account, &s.Name }

// ShowSession converts what an agent says. It leaves out the names.
func (s *Server) ShowSession(role api.Role, i *clientagent.SessionInfo) api.Session {
	one := api.Session{
		ID: i.ID.String(), Account: UnlessZero(i.Account), Daemon: s.Name, State: sessionState(i), Carrier: i.Carrier,
		Address: address(role, i.Address),
		Since:   i.Since, RTT: milliseconds(i.RoundTrip), Silent: milliseconds(i.Silent), Backlog: i.Backlog,
		BytesIn: int64(i.BytesIn), BytesOut: int64(i.BytesOut), Missed: int64(i.Missed), Sees: i.Known, Zones: i.Zones, OldSchema: i.Schema != "",
		Owns: make([]api.Seen, len(i.Owned)), OwnsCount: i.OwnedCount,
		Budget: i.Ration.Budget, SlowLink: i.Ration.SlowLink, ReducedZones: i.Ration.Reduced,
		WaitingZones: i.Ration.Waiting, Lag: milliseconds(i.Ration.Lag),
	}
	one.InRate, one.OutRate = s.traffic.rates(i, s.Director.Now())
	for n, o := range i.Owned {
		one.Owns[n] = ShowSeen(o)
	}
	return one
}

func sessionState(i *clientagent.SessionInfo) string {
	switch {
	case i.Away:
		return "away"
	case i.Paused:
		return "paused"
	case i.State == wire.StateNew:
		return "new"
	case i.State == wire.StateAnonymous:
		return "anonymous"
	}
	return "playing"
}

// address hides a player's address from viewers.
func address(role api.Role, text string) string {
	if role.Includes(api.RoleModerator) {
		return text
	}
	return ""
}

func milliseconds(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }

// ShowSeen converts what an agent says of an object. It leaves out the name.
func ShowSeen(o clientagent.ObjectInfo) api.Seen {
	one := api.Seen{ID: o.ID.String(), Parent: UnlessZero(o.Location.Parent), Zone: uint32(o.Location.Zone)}
	if o.Class != nil {
		one.Class = o.Class.Name()
	}
	return one
}

// ListSessions merges the sessions of all daemons. Names may be missing.
func (s *Server) ListSessions(r *Request, q SessionQuery) api.SessionList {
	answers, silent := sessionsQuestion.AskAll(r, q)
	list := api.SessionList{Silent: silent}
	for _, a := range answers {
		list.Online += a.Value.Online
		list.Matched += a.Value.Matched
		list.Sessions = append(list.Sessions, a.Value.Sessions...)
	}
	list.Sessions = q.first(list.Sessions)
	return list
}

func (s *Server) sessions(r *Request) (any, error) {
	q := SessionQuery{Search: fold(strings.TrimSpace(r.Param("search"))), Sort: cmp.Or(r.Param("sort"), "age")}
	if sessionOrders[q.Sort] == nil {
		return nil, Errorf(http.StatusBadRequest, "sort: %.60q is not one of %s", q.Sort, strings.Join(slices.Sorted(maps.Keys(sessionOrders)), ", "))
	}
	limit, err := r.Int("limit", 100, 0, MaxSessions)
	if err != nil {
		return nil, err
	}
	offset, err := r.Int("offset", 0, 0, 100*MaxSessions)
	if err != nil {
		return nil, err
	}
	p, err := r.Player(r.Param("player"))
	if err != nil {
		return nil, err
	}
	q.Of, q.Most = p.ID, offset+limit
	list := s.ListSessions(r, q)
	list.Sessions = list.Sessions[min(offset, len(list.Sessions)):]
	s.NameSessions(r, list.Sessions)
	return list, nil
}

// NameSessions adds the names of accounts, and of the first thousand owned objects.
func (s *Server) NameSessions(r *Request, all []api.Session) {
	NameAll(r.Context(), s, all, sessionName)
	owned := ownedBy(all)
	s.NameObjects(r, owned[:min(len(owned), 1000)])
}

func ownedBy(all []api.Session) (owned []*api.Seen) {
	for _, one := range all {
		for i := range one.Owns {
			owned = append(owned, &one.Owns[i])
		}
	}
	return owned
}

// traffic turns the byte counters of sessions into rates. It works only while somebody asks.
type traffic struct {
	mu sync.Mutex
	// Guarded by mu.
	samples map[do.ID]trafficSample
	pruned  time.Time
}

type trafficSample struct {
	at              time.Time
	in, out         uint64
	inRate, outRate float64
}

const (
	leastSample = 900 * time.Millisecond // a little less than the interval of those who poll
	oldSample   = 15 * time.Second
)

// rates returns bytes per second since the last call that is long enough ago, or else since the session began.
func (t *traffic) rates(i *clientagent.SessionInfo, now time.Time) (in, out float64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if now.Sub(t.pruned) > oldSample {
		maps.DeleteFunc(t.samples, func(_ do.ID, s trafficSample) bool { return now.Sub(s.at) > oldSample })
		t.pruned = now
	}
	last, ok := t.samples[i.ID]
	if ok && now.Sub(last.at) < leastSample {
		return last.inRate, last.outRate
	}
	if !ok || now.Sub(last.at) > oldSample || i.BytesIn < last.in || i.BytesOut < last.out { // it may have been at another agent meanwhile
		last = trafficSample{at: i.Since}
	}
	seconds := max(now.Sub(last.at), leastSample).Seconds()
	in, out = float64(i.BytesIn-last.in)/seconds, float64(i.BytesOut-last.out)/seconds
	if t.samples == nil {
		t.samples = map[do.ID]trafficSample{}
	}
	t.samples[i.ID] = trafficSample{now, i.BytesIn, i.BytesOut, in, out}
	return in, out
}

var endsQuestion = Question[SessionQuery, []api.SessionEnd]{Name: "session ends"}

func (s *Server) ownEnds(ctx context.Context, role api.Role, q SessionQuery) (all []api.SessionEnd, _ error) {
	for _, a := range s.Agents {
		var ends []clientagent.SessionEnd
		if err := a.Inspect(ctx, func(state *clientagent.State) { ends = state.Ends() }); err != nil {
			return nil, err
		}
		for _, e := range slices.Backward(ends) {
			if !q.Of.IsZero() && e.ID != q.Of && e.Account != q.Of {
				continue
			}
			end := api.SessionEnd{
				ID: e.ID.String(), Account: UnlessZero(e.Account), Daemon: s.Name, Carrier: e.Carrier,
				Address: address(role, e.Address),
				Since:   e.Since, At: e.At, Reason: int(e.Reason), Cause: "Left", Text: e.Text,
			}
			if e.Reason != 0 {
				end.Cause, end.Text = e.Reason.Name(), cmp.Or(withoutKeys(e.Text), e.Reason.String())
			} else if !role.Includes(api.RoleModerator) {
				end.Text = "" // an error of the network has the address
			}
			all = append(all, end)
		}
	}
	return newestEnds(all, q.Most), nil
}

func newestEnds(all []api.SessionEnd, most int) []api.SessionEnd {
	slices.SortStableFunc(all, func(a, b api.SessionEnd) int { return b.At.Compare(a.At) })
	return all[:min(len(all), most)]
}

// ListEnds merges what all daemons know of the last sessions that have ended.
func (s *Server) ListEnds(r *Request, of do.ID, most int) api.SessionEnds {
	answers, silent := endsQuestion.AskAll(r, SessionQuery{Of: of, Most: most})
	all := []api.SessionEnd{}
	for _, a := range answers {
		all = append(all, a.Value...)
	}
	return api.SessionEnds{Ends: newestEnds(all, most), Silent: silent}
}

func (s *Server) sessionEnds(r *Request) (any, error) {
	limit, err := r.Int("limit", 100, 0, MaxSessions)
	if err != nil {
		return nil, err
	}
	p, err := r.Player(r.Param("player"))
	if err != nil {
		return nil, err
	}
	list := s.ListEnds(r, p.ID, limit)
	NameAll(r.Context(), s, list.Ends, func(e *api.SessionEnd) (string, *string) { return e.Account, &e.Name })
	return list, nil
}
