package admin

import (
	"cmp"
	"context"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/otpd/otpd/clientagent"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/wire"
)

func (s *Server) playerSubject() Subject {
	return Subject{Title: "Players", Routes: []Route{
		{
			Method: "GET", Path: "/sessions", Role: api.RoleViewer, Handle: s.sessions,
			Summary: "Who is online. Takes `search`, `player`, `sort`, `limit` and `offset`. " +
				"Addresses are for moderators.",
		},
		{
			Method: "GET", Path: "/sessions/ended", Role: api.RoleViewer, Handle: s.sessionEnds,
			Summary: "How the last sessions ended. Takes `player` and `limit`.",
		},
		{
			Method: "POST", Path: "/say", Role: api.RoleModerator, Handle: s.say,
			Summary: "Sends the event `Notice` to one player, or to all.",
		},
		{
			Method: "POST", Path: "/kick", Role: api.RoleModerator, Handle: s.kick,
			Summary: "Ends a player's sessions.",
		},
	}, Questions: []Answerer{
		sessionsQuestion.AnsweredBy(s.ownSessions),
		endsQuestion.AnsweredBy(s.ownEnds),
	}}
}

// Player is a session or an account, as an operator has named it.
type Player struct {
	ID   do.ID // zero: everybody
	Name string
}

// Everybody stands for all players in the audit log. No account can have this name.
const Everybody = "(everybody)"

// AuditTarget names a player in the audit log, by the account of their sessions if possible: the id of a session soon
// means nothing.
func (s *Server) AuditTarget(r *Request, p Player, list api.SessionList) string {
	if p.ID.IsZero() {
		return Everybody
	}
	if len(list.Sessions) == 0 {
		return p.Name
	}
	NameAll(r.Context(), s, list.Sessions, sessionName)
	return cmp.Or(list.Sessions[0].Name, list.Sessions[0].Account, p.Name)
}

// OfflineError returns the error for a player who has no session at the daemons that have answered.
func OfflineError(p Player, silent []api.Silent) error {
	if len(silent) > 0 {
		return Errorf(http.StatusServiceUnavailable,
			"%s is not online, unless at daemon %s, which does not answer: %s",
			p.Name, silent[0].Name, silent[0].Reason)
	}
	return Errorf(http.StatusNotFound, "%s is not online", p.Name)
}

// noticeOf returns the event with which operators write to players.
func noticeOf(schema *do.Schema) (dog do.ID, event *do.Field, err error) {
	dog, event = clientagent.NoticeOf(schema)
	if event == nil {
		err = Errorf(http.StatusNotImplemented,
			"the game has no event for messages to players: give an UberDOG the field Notice do.Event[string] `do:\"broadcast\"`, or build the game with the accounts of this otpd")
	}
	return dog, event, err
}

func (s *Server) say(r *Request) (any, error) {
	var say api.Say
	if err := r.Decode(&say); err != nil {
		return nil, err
	}
	schema, err := s.Schema(r.Context())
	if err != nil {
		return nil, err
	}
	dog, event, err := noticeOf(schema)
	if err != nil {
		return nil, err
	}
	reached := api.Reached{Event: event.Class.Name() + "." + event.Name}
	text := fields.AppendString(nil, say.Text)
	if IsBlank(say.Text) {
		return nil, Errorf(http.StatusBadRequest, "the message is empty")
	} else if err := event.Type.Check(text); err != nil {
		return nil, Errorf(http.StatusBadRequest, "the message does not fit %s: %v", reached.Event, err)
	}
	p, err := r.Player(say.Player)
	if err != nil {
		return nil, err
	}
	list := s.ListSessions(r, SessionQuery{Of: p.ID, Hearing: true, Most: 1})
	reached.Sessions, reached.Silent = list.Matched, list.Silent
	to := []do.Channel{do.AllClients()}
	if !p.ID.IsZero() {
		if to = []do.Channel{do.Account(p.ID), do.Session(p.ID)}; list.Online == 0 {
			return nil, OfflineError(p, list.Silent)
		}
	}
	change := Change{Action: "say", Target: s.AuditTarget(r, p, list), New: say.Text}
	return reached, r.Audit(change.ofPlayer(p, list), func(*Change) error {
		for _, c := range to {
			r.Bus().Send(c, &wire.SendFields{DO: dog, Fields: fields.MapOf(fields.Pair{Number: event.Number, Value: text})})
		}
		if list.Online+len(list.Silent) == 0 {
			return Unchanged("nobody was online")
		}
		return nil
	})
}

// MaxReason is the most bytes of the text of a kick or ban, as in package auth.
const MaxReason = 200

func (s *Server) kick(r *Request) (any, error) {
	var kick api.Kick
	if err := r.Decode(&kick); err != nil {
		return nil, err
	}
	if len(kick.Text) > MaxReason {
		return nil, Errorf(http.StatusBadRequest, "the text has %d bytes, and may have %d", len(kick.Text), MaxReason)
	}
	p, err := r.OnePlayer(kick.Player)
	if err != nil {
		return nil, err
	}
	list := s.ListSessions(r, SessionQuery{Of: p.ID, Most: 1})
	if list.Online == 0 {
		return nil, OfflineError(p, list.Silent)
	}
	to := do.Account(p.ID)
	if list.Sessions[0].ID == p.ID.String() {
		to = do.Session(p.ID)
	}
	change := Change{Action: "kick", Target: s.AuditTarget(r, p, list), New: kick.Text}.ofPlayer(p, list)
	return api.Reached{Sessions: list.Online, Silent: list.Silent}, r.Audit(change, func(*Change) error {
		ctx, cancel := context.WithTimeout(r.Context(), 5*time.Second)
		defer cancel()
		_, err := r.Bus().Ask(ctx, to, func(c uint32) wire.Body { return &wire.Eject{Context: c, Reason: wire.ReasonKicked, Text: kick.Text} })
		return err
	})
}

// Agents know accounts and objects only by id. Names are looked up as far as time allows: an answer without them is still useful, above all
// while the database is in trouble.

const (
	// lanes is how many requests an operator has under way at once, so that those of players do not queue behind thousands.
	lanes = 8
	// guestNameTime is how long the name of a guest or of an external login is remembered, who may sign up.
	// Other names never change.
	guestNameTime = 30 * time.Second
	namesKept     = 200_000
)

// InLanes calls f for 0 to n-1, until ctx ends.
func InLanes(ctx context.Context, n int, f func(i int)) { InLanesOf(ctx, lanes, n, f) }

// InLanesOf is InLanes with another number of lanes.
func InLanesOf(ctx context.Context, width, n int, f func(i int)) {
	var next atomic.Int64
	var all sync.WaitGroup
	for range min(n, width) {
		all.Go(func() {
			for i := next.Add(1) - 1; i < int64(n) && ctx.Err() == nil; i = next.Add(1) - 1 {
				f(int(i))
			}
		})
	}
	all.Wait()
}

// accountNames remembers the names of accounts by the text of their ids.
type accountNames struct {
	mu   sync.Mutex
	byID map[string]accountName // Guarded by mu.
}

type accountName struct {
	name  string
	until time.Time // zero: forever
}

func (n *accountNames) get(id string) (name string, fresh bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	known, ok := n.byID[id]
	return known.name, ok && (known.until.IsZero() || time.Now().Before(known.until))
}

// NoteName replaces the cached name of an account that was renamed, restored or deleted.
func (s *Server) NoteName(account, name string) { s.names.put(account, name) }

func (n *accountNames) put(id, name string) {
	known := accountName{name: name}
	if name == "" || (auth.Identity{Name: name}).IsGuest() || strings.ContainsAny(name, "/~") {
		known.until = time.Now().Add(guestNameTime)
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.byID == nil || len(n.byID) >= namesKept {
		n.byID = map[string]accountName{}
	}
	n.byID[id] = known
}

// NameAll fills in the names of accounts. of returns the account of an item, and where its name belongs.
func NameAll[T any](ctx context.Context, s *Server, items []T, of func(*T) (account string, name *string)) {
	var unknown []*T
	for i := range items {
		if account, name := of(&items[i]); account != "" && *name == "" {
			var fresh bool
			if *name, fresh = s.names.get(account); !fresh {
				unknown = append(unknown, &items[i])
			}
		}
	}
	ctx, cancel := context.WithTimeout(ctx, s.Patience)
	defer cancel()
	if _, err := s.AccountClass(ctx); err != nil {
		return
	}
	InLanes(ctx, len(unknown), func(i int) {
		account, name := of(unknown[i])
		id, _ := do.ParseID(account) // a daemon has written it
		if a, err := s.LoadAccount(ctx, id); err == nil || IsNotFound(err) {
			*name = a.Name
			s.names.put(account, a.Name)
		}
	})
}

// AskEntries asks the State of some objects of one partition for them, as an agent would. A long reply is cut short.
func (s *Server) AskEntries(ctx context.Context, ids ...do.ID) (*wire.ZoneEntries, error) {
	if uint16(ids[0].Partition()) > s.Partitions {
		return &wire.ZoneEntries{}, nil
	}
	answer, err := s.Bus.Ask(ctx, do.ObjectChannel(ids[0]), func(c uint32) wire.Body {
		return &wire.AskEntries{Context: c, Asker: s.Bus.Self(), DOs: ids}
	})
	entries, ok := answer.(*wire.ZoneEntries)
	if IsNotFound(err) || err == nil && !ok {
		return &wire.ZoneEntries{}, nil
	}
	return entries, err
}

// ObjectRefs returns the classes and names of those objects that are in memory.
func (s *Server) ObjectRefs(r *Request, ids []do.ID) map[do.ID]api.ObjectRef {
	const batch = 32
	ctx, cancel := context.WithTimeout(r.Context(), s.Patience)
	defer cancel()
	schema, err := s.Schema(ctx)
	if err != nil {
		return nil
	}
	byPartition := map[do.Partition][]do.ID{}
	for _, id := range ids {
		byPartition[id.Partition()] = append(byPartition[id.Partition()], id)
	}
	var batches [][]do.ID
	for some := range maps.Values(byPartition) {
		batches = slices.AppendSeq(batches, slices.Chunk(some, batch))
	}
	var mu sync.Mutex
	refs := map[do.ID]api.ObjectRef{}
	InLanes(ctx, len(batches), func(i int) {
		answer, err := s.AskEntries(ctx, batches[i]...)
		if err != nil {
			return
		}
		mu.Lock()
		defer mu.Unlock()
		for _, e := range answer.Entries {
			if class := schema.ByNumber(e.Class); class != nil {
				refs[e.DO] = Ref(r.Operator.Role, e.DO, class, e.Fields)
			}
		}
	})
	return refs
}

// NameObjects fills in the names of objects.
func (s *Server) NameObjects(r *Request, objects []*api.Seen) {
	ids := make([]do.ID, len(objects))
	for i, o := range objects {
		ids[i], _ = do.ParseID(o.ID) // a daemon has written it
	}
	refs := s.ObjectRefs(r, ids)
	for i, o := range objects {
		o.Name = refs[ids[i]].Name
	}
}
