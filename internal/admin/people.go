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

func playerSubject() Subject {
	return Subject{Title: "Players", Routes: []Route{
		{"GET", "/sessions", api.RoleViewer, "Who is online. Takes `search`, `player`, `sort`, `limit` and `offset`. Addresses are for moderators.", (*Server).sessions},
		{"GET", "/sessions/ended", api.RoleViewer, "How the last sessions ended. Takes `player` and `limit`.", (*Server).sessionEnds},
		{"GET", "/sessions/{player}/eyes", api.RoleViewer, "The interests, zones and objects of a player's session.", (*Server).eyes},
		{"GET", "/objects/{id}/viewers", api.RoleViewer, "Who sees an object, and by which interest.", (*Server).viewers},
		{"GET", "/why", api.RoleViewer, "Why `player` sees `object`, or does not.", (*Server).why},
		{"POST", "/say", api.RoleModerator, "Sends the event `Notice` to one player, or to all.", (*Server).say},
		{"POST", "/kick", api.RoleModerator, "Ends a player's sessions.", (*Server).kick},
	}, Questions: []question{sessionsQuestion, endsQuestion, eyesQuestion, viewersQuestion, whyQuestion}}
}

// player is a session or an account, as an operator has named it.
type player struct {
	id   do.ID // zero: everybody
	name string
}

// everybody stands for all players in the audit log. No account can have this name.
const everybody = "(everybody)"

// target names a player in the audit log, by the account of their sessions if possible: the id of a session soon means nothing.
func (s *Server) target(r *Request, p player, list api.SessionList) string {
	if p.id.IsZero() {
		return everybody
	}
	if len(list.Sessions) == 0 {
		return p.name
	}
	nameAll(r.Context(), s, list.Sessions, sessionName)
	return cmp.Or(list.Sessions[0].Name, list.Sessions[0].Account, p.name)
}

func errOffline(p player, silent []api.Silent) error {
	if len(silent) > 0 {
		return Errorf(http.StatusServiceUnavailable, "%s is not online, unless at daemon %s, which does not answer: %s", p.name, silent[0].Name, silent[0].Reason)
	}
	return Errorf(http.StatusNotFound, "%s is not online", p.name)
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
	if say.Text == "" {
		return nil, Errorf(http.StatusBadRequest, "the message is empty")
	} else if err := event.Type.Check(text); err != nil {
		return nil, Errorf(http.StatusBadRequest, "the message does not fit %s: %v", reached.Event, err)
	}
	p, err := r.player(say.Player)
	if err != nil {
		return nil, err
	}
	list := s.listSessions(r, sessionQuery{Of: p.id, Hearing: true, Most: 1})
	reached.Sessions, reached.Silent = list.Matched, list.Silent
	to := []do.Channel{do.AllClients()}
	if !p.id.IsZero() {
		if to = []do.Channel{do.Account(p.id), do.Session(p.id)}; list.Online == 0 {
			return nil, errOffline(p, list.Silent)
		}
	}
	change := Change{Action: "say", Target: s.target(r, p, list), New: say.Text}
	return reached, r.Audit(change.ofPlayer(p, list), func(*Change) error {
		for _, c := range to {
			r.Bus().Send(c, &wire.SendFields{DO: dog, Fields: fields.MapOf(fields.Pair{Number: event.Number, Value: text})})
		}
		return nil
	})
}

// maxReason is the most bytes of the text of a kick or ban, as in package auth.
const maxReason = 200

func (s *Server) kick(r *Request) (any, error) {
	var kick api.Kick
	if err := r.Decode(&kick); err != nil {
		return nil, err
	}
	if len(kick.Text) > maxReason {
		return nil, Errorf(http.StatusBadRequest, "the text has %d bytes, and may have %d", len(kick.Text), maxReason)
	}
	p, err := r.onePlayer(kick.Player)
	if err != nil {
		return nil, err
	}
	list := s.listSessions(r, sessionQuery{Of: p.id, Most: 1})
	if list.Online == 0 {
		return nil, errOffline(p, list.Silent)
	}
	to := do.Account(p.id)
	if list.Sessions[0].ID == p.id.String() {
		to = do.Session(p.id)
	}
	change := Change{Action: "kick", Target: s.target(r, p, list), New: kick.Text}.ofPlayer(p, list)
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

// inLanes calls f for 0 to n-1, until ctx ends.
func inLanes(ctx context.Context, n int, f func(i int)) { inLanesOf(ctx, lanes, n, f) }

// inLanesOf is inLanes with another number of lanes.
func inLanesOf(ctx context.Context, width, n int, f func(i int)) {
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

// nameAll fills in the names of accounts. of returns the account of an item, and where its name belongs.
func nameAll[T any](ctx context.Context, s *Server, items []T, of func(*T) (account string, name *string)) {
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
	if _, err := s.accountClass(ctx); err != nil {
		return
	}
	inLanes(ctx, len(unknown), func(i int) {
		account, name := of(unknown[i])
		id, _ := do.ParseID(account) // a daemon has written it
		if a, err := s.loadAccount(ctx, id); err == nil || isNotFound(err) {
			*name = a.Name
			s.names.put(account, a.Name)
		}
	})
}

// askEntries asks the State of some objects of one partition for them, as an agent would. A long reply is cut short.
func (s *Server) askEntries(ctx context.Context, ids ...do.ID) (*wire.ZoneEntries, error) {
	if uint16(ids[0].Partition()) > s.Partitions {
		return &wire.ZoneEntries{}, nil
	}
	answer, err := s.Bus.Ask(ctx, do.ObjectChannel(ids[0]), func(c uint32) wire.Body {
		return &wire.AskEntries{Context: c, Asker: s.Bus.Self(), DOs: ids}
	})
	entries, ok := answer.(*wire.ZoneEntries)
	if isNotFound(err) || err == nil && !ok {
		return &wire.ZoneEntries{}, nil
	}
	return entries, err
}

// objectRefs returns the classes and names of those objects that are in memory.
func (s *Server) objectRefs(r *Request, ids []do.ID) map[do.ID]api.ObjectRef {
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
	inLanes(ctx, len(batches), func(i int) {
		answer, err := s.askEntries(ctx, batches[i]...)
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

// nameObjects fills in the names of objects.
func (s *Server) nameObjects(r *Request, objects []*api.Seen) {
	ids := make([]do.ID, len(objects))
	for i, o := range objects {
		ids[i], _ = do.ParseID(o.ID) // a daemon has written it
	}
	refs := s.objectRefs(r, ids)
	for i, o := range objects {
		o.Name = refs[ids[i]].Name
	}
}
