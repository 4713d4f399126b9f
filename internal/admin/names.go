package admin

import (
	"context"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/admin/api"
	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/wire"
)

// Agents know accounts and objects only by id. Names are looked up as far as time allows: an answer without them is still useful, above all
// while the database is in trouble.

const (
	// lanes is how many requests an operator has under way at once, so that those of players do not queue behind thousands.
	lanes = 8
	// guestNameTime is how long the name of a guest is remembered, who may sign up. Other names never change.
	guestNameTime = 30 * time.Second
	namesKept     = 200_000
)

// inLanes calls f for 0 to n-1, until ctx ends.
func inLanes(ctx context.Context, n int, f func(i int)) {
	var next atomic.Int64
	var all sync.WaitGroup
	for range min(n, lanes) {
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
	if name == "" || (auth.Identity{Name: name}).IsGuest() {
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
