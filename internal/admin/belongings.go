package admin

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/internal/operator/belongings"
	"github.com/otpd/otpd/wire"
)

// forBelongings returns the request with enough time for a large account. It goes on if the operator hangs up.
func (r *Request) forBelongings() (*Request, context.CancelFunc) {
	ctx, cancel := context.WithTimeout(r.server.ctx, api.BelongingsTime)
	longer := *r
	longer.Request = r.WithContext(ctx)
	longer.callTime = api.BelongingsTime
	return &longer, cancel
}

// world returns the cluster as package belongings asks it, in the operator's name.
func (r *Request) world() (*belongings.World, error) {
	schema, err := r.server.Schema(r.Context())
	if err != nil {
		return nil, err
	}

	ask := func(to do.Channel, build func(uint32) wire.Body) (wire.Body, error) {
		ctx, cancel := context.WithTimeout(r.Context(), requestTime)
		defer cancel()
		answer, err := r.Bus().Ask(ctx, to, build)
		return answer, unquoted(err)
	}
	return &belongings.World{Schema: schema, Ask: ask}, nil
}

// flushRows waits until the database has all changes that the States have accepted, also those of fields with save=.
func (s *Server) flushRows(w *belongings.World) error {
	var flushed []do.Partition
	for n := range int(s.Partitions) + 1 {
		if slices.Contains(flushed, do.Partition(n)) {
			continue
		}

		answer, err := w.Ask(do.PartitionChannel(do.Partition(n)), func(context uint32) wire.Body {
			return &wire.FlushPlaces{Context: context, Postponed: true, All: true}
		})
		if err != nil {
			return fmt.Errorf("wait for the newest changes: %w", err)
		}
		if done, ok := answer.(*wire.PlacesFlushed); ok {
			flushed = append(flushed, done.Partitions...)
		}
	}
	return nil
}

// listedByGame asks the game what belongs to an account.
func (r *Request) listedByGame(a account) (ids []do.ID, err error) {
	result, err := r.server.callAuth(r, "Belongings", fields.AppendBin(nil, a.id[:]))
	if err != nil {
		return nil, fmt.Errorf("list the belongings of %s: %w", a.Name, unquoted(err))
	}

	n, rest, err := fields.ReadArrayHeader(result)
	for range n {
		var id []byte
		id, rest, err = fields.ReadBin(rest)
		if err != nil || len(id) != len(do.ID{}) {
			return nil, errors.New("the answer of Auth.Belongings is not a list of ids")
		}
		ids = append(ids, do.ID(id))
	}
	return ids, err
}

// manyBelongings is from how many rows on it pays to read them by pages.
const manyBelongings = 500

// belongings reads what belongs to an account. A game of an earlier release does not list the nested objects itself.
func (r *Request) belongings(w *belongings.World, a account) (*belongings.Set, error) {
	ids, err := r.listedByGame(a)
	if err != nil {
		return nil, err
	}

	var known map[do.ID]*belongings.Row
	if len(ids) >= manyBelongings {
		known, err = w.Naming(a.id)
		if err != nil {
			return nil, fmt.Errorf("read the %d belongings of %s: %w", len(ids), a.Name, err)
		}
	}

	rows, errs := make([]*belongings.Row, len(ids)), make([]error, len(ids))
	inLanes(r.Context(), len(ids), func(i int) {
		rows[i] = known[ids[i]]
		if rows[i] == nil {
			rows[i], errs[i] = w.Get(ids[i])
		}
	})
	for _, err := range append(errs, r.Context().Err()) {
		if err != nil {
			return nil, fmt.Errorf("read the %d belongings of %s: %w", len(ids), a.Name, err)
		}
	}

	return w.Complete(slices.DeleteFunc(rows, func(row *belongings.Row) bool { return row == nil }))
}

// accountAndWorld returns the account that the path names.
func (r *Request) accountAndWorld() (account, *belongings.World, error) {
	a, err := r.account(r.Param("account"))
	if err != nil {
		return a, nil, err
	}
	w, err := r.world()
	return a, w, err
}

func (r *Request) refOf(row *belongings.Row) api.ObjectRef {
	return Ref(r.Operator.Role, row.ID, row.Class, row.Fields)
}

func (r *Request) listBelongings(set *belongings.Set) []api.Seen {
	list := make([]api.Seen, len(set.Rows))
	for i, row := range set.Rows {
		ref := r.refOf(row)
		list[i] = api.Seen{ID: ref.ID.String(), Class: ref.Class, Name: ref.Name}
	}
	return list
}

func (*Server) accountObjects(r *Request) (any, error) {
	a, w, err := r.accountAndWorld()
	if err != nil {
		return nil, err
	}
	set, err := r.belongings(w, a)
	if err != nil {
		return nil, err
	}
	return api.AccountObjects{Objects: r.listBelongings(set)}, nil
}

// exportAccount changes nothing, but is logged because it hands out a player's data.
func (s *Server) exportAccount(r *Request) (any, error) {
	r, cancel := r.forBelongings()
	defer cancel()
	a, w, err := r.accountAndWorld()
	if err != nil {
		return nil, err
	}

	stream := exportStream{to: r.response}
	err = r.Audit(Change{Action: "account export", Target: a.Name}.of(a.id), func(*Change) error {
		if err := s.flushRows(w); err != nil {
			return err
		}
		set, err := r.belongings(w, a)
		if err != nil {
			return err
		}

		stream.export, err = w.ExportRows(a.id, set, s.Director.Now())
		if err != nil {
			return err
		}
		stream.export.Account = s.countSessions(r, a)
		if r.Param("stored") != "true" {
			stream.export.Stored = nil
		}

		endless, err := r.untilClose().world()
		if err != nil {
			return err
		}
		if err := endless.ExportTraces(a.id, set.Rows, stream.add); err != nil {
			return err
		}
		return stream.end()
	})
	return stream.answer(err)
}

// errPartlyDeleted keeps the audit log from calling a failed deletion refused, as if nothing had changed.
var errPartlyDeleted = errors.New("may be banned and partly deleted")

func (s *Server) deleteAccount(r *Request) (any, error) {
	dry := r.Param("dry_run")
	if dry != "" && dry != "true" && dry != "false" {
		return nil, Errorf(http.StatusBadRequest, "dry_run: %.60q is neither true nor false", dry)
	}
	if r.Param("after") != "" {
		return r.followErasure()
	}

	r, cancel := r.forBelongings()
	defer cancel()
	a, w, err := r.accountAndWorld()
	if err != nil {
		return nil, err
	}
	set, err := r.belongings(w, a)
	if err != nil {
		return nil, err
	}

	deletion := api.AccountDeletion{Account: s.countSessions(r, a), Objects: r.listBelongings(set)}
	deletion.Spared, err = r.listSpared(w, set)
	if err != nil {
		return nil, err
	}

	messages, err := w.MessagesTo(append(belongings.IDs(set.Rows), a.id))
	if err != nil {
		return nil, err
	}
	deletion.Messages = r.showMessages(w.Schema, messages)

	if dry == "true" {
		search, err := r.findReferences(w, a, set.Rows, deletion.Messages)
		if err != nil {
			return nil, err
		}
		deletion.References = search.found
		deletion.Unsearched = search.unsearched
		deletion.KeptTexts = r.findKeptTexts(w.Schema, a.id, set.Rows)
		return deletion, nil
	}

	// Once the account bob is gone, a repeated request would otherwise delete whoever plays the hero Bob.
	if _, isID := playerID(r.Param("account")); a.Character != "" && !isID {
		return nil, Errorf(http.StatusNotFound, "no account has the name %.60q, but %s has such a character: "+
			"a deletion needs the account's own name, or an id", r.Param("account"), a.Name)
	}

	// The log must not keep what was to be deleted.
	old := map[string]any{"id": a.ID, "objects": len(set.Rows)}
	if len(messages) > 0 {
		old["messages"] = len(messages)
	}
	change := Change{Action: "account delete", Target: a.Name, Old: old}.of(a.id)
	if len(set.Foreign) > 0 {
		change.New = map[string]any{"spared": belongings.IDs(set.Foreign)}
	}

	return r.awaitErasure(r.startErasure(a, set, change), deletion)
}

// listSpared says where a deletion puts the objects of other accounts.
func (r *Request) listSpared(w *belongings.World, set *belongings.Set) (list []api.SparedObject, err error) {
	evictions, err := w.Evictions(set)
	for _, c := range evictions {
		owner := c.Old.Account()
		spared := api.SparedObject{Object: r.refOf(c.Old), Account: owner.String(), To: unlessZero(c.New.Location())}
		if a, err := r.server.loadAccount(r.Context(), owner); err == nil {
			spared.Account = a.Name
		}
		list = append(list, spared)
	}
	return list, err
}
