package accounts

import (
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/admin"
	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/internal/operator/belongings"
	"github.com/otpd/otpd/wire"
)

// flushRows waits until the database has all changes that the States have accepted, also those of fields with save=.
func (s *Service) flushRows(w *belongings.World) error {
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
func (s *Service) listedByGame(r *admin.Request, a admin.Account) (ids []do.ID, err error) {
	result, err := s.callAuth(r, "Belongings", fields.AppendBin(nil, a.DoID[:]))
	if err != nil {
		return nil, fmt.Errorf("list the belongings of %s: %w", a.Name, admin.Unquoted(err))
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

// belongings reads what belongs to an account. The game leaves the nested objects out of a list that is too long.
func (s *Service) belongings(r *admin.Request, w *belongings.World, a admin.Account) (*belongings.Set, error) {
	ids, err := s.listedByGame(r, a)
	if err != nil {
		return nil, err
	}

	var known map[do.ID]*belongings.Row
	if len(ids) >= manyBelongings {
		known, err = w.Naming(a.DoID)
		if err != nil {
			return nil, fmt.Errorf("read the %d belongings of %s: %w", len(ids), a.Name, err)
		}
	}

	rows, errs := make([]*belongings.Row, len(ids)), make([]error, len(ids))
	admin.InLanes(r.Context(), len(ids), func(i int) {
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
func accountAndWorld(r *admin.Request) (admin.Account, *belongings.World, error) {
	a, err := r.Account(r.Param("account"))
	if err != nil {
		return a, nil, err
	}
	w, err := r.World()
	return a, w, err
}

func refOf(r *admin.Request, row *belongings.Row) api.ObjectRef {
	return admin.Ref(r.Operator.Role, row.ID, row.Class, row.Fields)
}

func listBelongings(r *admin.Request, set *belongings.Set) []api.Seen {
	list := make([]api.Seen, len(set.Rows))
	for i, row := range set.Rows {
		ref := refOf(r, row)
		list[i] = api.Seen{ID: ref.ID.String(), Class: ref.Class, Name: ref.Name}
	}
	return list
}

func (s *Service) accountObjects(r *admin.Request) (any, error) {
	a, w, err := accountAndWorld(r)
	if err != nil {
		return nil, err
	}
	set, err := s.belongings(r, w, a)
	if err != nil {
		return nil, err
	}
	return api.AccountObjects{Objects: listBelongings(r, set)}, nil
}

// exportAccount changes nothing, but is logged because it hands out a player's data.
func (s *Service) exportAccount(r *admin.Request) (any, error) {
	r, cancel := r.ForBelongings()
	defer cancel()
	a, w, err := accountAndWorld(r)
	if err != nil {
		return nil, err
	}

	stream := exportStream{to: r.Writer}
	err = r.Audit(admin.Change{Action: "account export", Target: a.Name}.Of(a.DoID), func(*admin.Change) error {
		if err := s.flushRows(w); err != nil {
			return err
		}
		set, err := s.belongings(r, w, a)
		if err != nil {
			return err
		}

		stream.export, err = w.ExportRows(a.DoID, set, s.Director.Now())
		if err != nil {
			return err
		}
		stream.export.Account = s.countSessions(r, a)
		if r.Param("stored") != "true" {
			stream.export.Stored = nil
		}

		endless, err := untilClose(r).World()
		if err != nil {
			return err
		}
		if err := endless.ExportTraces(a.DoID, set.Rows, stream.add); err != nil {
			return err
		}
		return stream.end()
	})
	return stream.answer(err)
}

func (s *Service) deleteAccount(r *admin.Request) (any, error) {
	dry := r.Param("dry_run")
	if dry != "" && dry != "true" && dry != "false" {
		return nil, admin.Errorf(http.StatusBadRequest, "dry_run: %.60q is neither true nor false", dry)
	}
	if r.Param("after") != "" {
		return s.followErasure(r)
	}

	r, cancel := r.ForBelongings()
	defer cancel()
	a, w, err := accountAndWorld(r)
	if err != nil {
		return nil, err
	}
	set, err := s.belongings(r, w, a)
	if err != nil {
		return nil, err
	}

	deletion := api.AccountDeletion{Account: s.countSessions(r, a), Objects: listBelongings(r, set)}
	deletion.Spared, err = listSpared(r, w, set)
	if err != nil {
		return nil, err
	}

	messages, err := w.MessagesTo(append(belongings.IDs(set.Rows), a.DoID))
	if err != nil {
		return nil, err
	}
	deletion.Messages = r.ShowMessages(w.Schema, messages)

	standings, err := w.Standings(a.DoID, set.Rows)
	if err != nil {
		return nil, err
	}
	deletion.Scores = len(standings)

	present := seenDeletion(&deletion)
	if dry == "true" {
		deletion.Seen = present
		search, err := findReferences(r, w, a, set.Rows, deletion.Messages)
		if err != nil {
			return nil, err
		}
		deletion.References = search.found
		deletion.Unsearched = search.unsearched
		deletion.KeptTexts = findKeptTexts(r, w.Schema, a.DoID, set.Rows)
		return deletion, nil
	}

	// Once the account bob is gone, a repeated request would otherwise delete whoever plays the hero Bob.
	if _, isID := admin.PlayerID(r.Param("account")); a.Character != "" && !isID {
		return nil, admin.Errorf(http.StatusNotFound, "no account has the name %.60q, but %s has such a character: "+
			"a deletion needs the account's own name, or an id", r.Param("account"), a.Name)
	}

	// The log must not keep what was to be deleted.
	old := map[string]any{"id": a.ID, "objects": len(set.Rows)}
	if len(messages) > 0 {
		old["messages"] = len(messages)
	}
	change := admin.Change{Action: "account delete", Target: a.Name, Old: old}.Of(a.DoID)
	if len(set.Foreign) > 0 {
		change.New = map[string]any{"spared": belongings.IDs(set.Foreign)}
	}

	if err := admin.CheckSeen(r.Param("seen"), present, "the belongings of "+a.Name); err != nil {
		return nil, r.Audit(change, func(*admin.Change) error { return err })
	}
	return awaitErasure(r, s.startErasure(r, a, set, change), deletion)
}

// seenDeletion returns the code of a preview. It leaves out what changes all the time, such as zones and messages.
func seenDeletion(d *api.AccountDeletion) string {
	ids := []string{d.Account.ID}
	for _, o := range d.Objects {
		ids = append(ids, o.ID)
	}
	for _, spared := range d.Spared {
		ids = append(ids, "spared "+spared.Object.ID.String())
	}

	slices.Sort(ids)
	return admin.SeenCode(ids)
}

// listSpared says where a deletion puts the objects of other accounts.
func listSpared(r *admin.Request, w *belongings.World, set *belongings.Set) (list []api.SparedObject, err error) {
	evictions, err := w.Evictions(set)
	for _, c := range evictions {
		owner := c.Old.Account()
		spared := api.SparedObject{
			Object: refOf(r, c.Old), Account: owner.String(), To: admin.UnlessZero(c.New.Location()),
		}
		if a, err := r.Server.LoadAccount(r.Context(), owner); err == nil {
			spared.Account = a.Name
		}
		list = append(list, spared)
	}
	return list, err
}
