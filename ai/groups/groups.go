// Package groups keeps named sets of accounts, such as the members of a guild or the players of a tournament, and sends events to them.
//
//	owls := groups.Named(repo, "guild/Owls")
//	err := owls.Create(ctx, 0)
//	...
//	err = owls.Add(ctx, ai.CallerOf(ctx).Account)
//	...
//	offline, err := groups.Send(ctx, owls, &town.Notice, "Raid at eight.")
//
// Groups are rows in the database. So every AI process can use them, no process has to serve them, and they outlive logins and restarts.
// All functions with a context wait for the database, and are called in handlers. A group that does not exist, or has expired, is an error with
// the code ai.CodeNoObject.
//
// For an audience of thousands that needs no list of members, subscribe sessions to a do.Group channel instead: see
// https://github.com/otpd/otpd/blob/main/docs/games/announcements.md.
package groups

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
)

// AccountGroup is the row of a group. It is never activated.
type AccountGroup struct {
	do.Object
	Name    string `do:"required,db,unique,maxlen=200"` // of a retired group: see retire
	Expires int64  `do:"required,db,index"`             // unix milliseconds
}

// GroupMember is the row that puts an account into a group. It is never activated. With one row for each member, players who join at the
// same time do not conflict.
type GroupMember struct {
	do.Object
	Key     string `do:"required,db,unique,maxlen=80"` // both ids
	GroupID do.ID  `do:"required,db,index"`
	Account do.ID  `do:"required,db,index"`
}

// Register registers the classes of groups. Go clients register them, too, so that their schema equals the cluster's.
func Register(r *do.Registry) error {
	return errors.Join(r.Class(AccountGroup{}), r.Class(GroupMember{}))
}

// ErrName is wrapped by the error of Create for a name that is not 1 to 200 bytes of text without control characters.
var ErrName = errors.New("the name of a group has 1 to 200 bytes, and no control characters")

const (
	maxName = 200
	page    = 1000
	never   = 1 << 62 // Expires of a group without a time to live
)

// Group refers to a group by its name.
type Group struct {
	r    *ai.Repository
	name string
}

// Named returns the group of a name, which need not exist. Names are compared exactly.
func Named(r *ai.Repository, name string) Group { return Group{r, name} }

// Name returns the name of the group.
func (g Group) Name() string { return g.name }

// Create creates the group without members. It expires after ttl, or never if ttl is 0. If it exists, the error has the code ai.CodeExists.
func (g Group) Create(ctx context.Context, ttl time.Duration) error {
	if !g.valid() {
		return fmt.Errorf("groups: create %.40q: %w", g.name, ErrName)
	}
	if err := sweep(ctx, g.r); err != nil {
		return err
	}
	old, err := ai.Query[AccountGroup](ctx, g.r, "Name", g.name, 1)
	if len(old) > 0 && expired(g.r, old[0]) {
		err = ignore(retire(ctx, g.r, old[0]), ai.CodeConflict, ai.CodeNoObject)
	}
	if err == nil {
		row := do.New[AccountGroup]()
		row.Name, row.Expires = g.name, g.expiry(ttl)
		_, err = g.r.CreateStored(ctx, row, ai.Place{})
	}
	if errors.Is(err, ai.CodeUnique) {
		return &ai.Error{Code: ai.CodeExists, Text: "a group with that name already exists"}
	}
	return err
}

// Renew gives the group a new time to live, counted from now. 0 means that it never expires.
func (g Group) Renew(ctx context.Context, ttl time.Duration) error {
	return g.change(ctx, func(row ai.Row[AccountGroup]) error {
		row.Object.Expires = g.expiry(ttl)
		_, err := ai.Store(ctx, g.r, row.ID, row.Object, row.Version)
		return err
	})
}

// Delete deletes the group. Its name is free at once.
func (g Group) Delete(ctx context.Context) error {
	if err := g.change(ctx, func(row ai.Row[AccountGroup]) error { return retire(ctx, g.r, row) }); err != nil {
		return err
	}
	return sweep(ctx, g.r)
}

// Add makes an account a member, unless it is one.
func (g Group) Add(ctx context.Context, account do.ID) error {
	if account.IsZero() {
		return &ai.Error{Code: ai.CodeDenied, Text: "only an account can be a member of a group"}
	}
	if err := sweep(ctx, g.r); err != nil {
		return err
	}
	group, err := g.row(ctx)
	if err != nil {
		return err
	}
	m := do.New[GroupMember]()
	m.Key, m.GroupID, m.Account = key(group.ID, account), group.ID, account
	id, err := g.r.CreateStored(ctx, m, ai.Place{})
	if err != nil {
		return ignore(err, ai.CodeUnique)
	}
	// If the group was retired meanwhile, a sweep may have missed this row.
	now, err := loadJoined(ctx, g.r, group.ID)
	if errors.Is(err, ai.CodeNoObject) || err == nil && now.Object.Name != g.name {
		return errors.Join(noGroup(), ignore(g.r.DeleteDisk(ctx, id), ai.CodeNoObject))
	}
	return err
}

// Remove takes an account out of the group, if it is a member.
func (g Group) Remove(ctx context.Context, account do.ID) error {
	found, err := g.member(ctx, account)
	if len(found) == 0 {
		return err
	}
	return ignore(g.r.DeleteDisk(ctx, found[0].ID), ai.CodeNoObject)
}

// Has reports whether an account is a member.
func (g Group) Has(ctx context.Context, account do.ID) (bool, error) {
	found, err := g.member(ctx, account)
	return len(found) > 0, err
}

// Members returns the accounts in the group, online or not, in no particular order. [ai.Repository.Offline] tells them apart.
func (g Group) Members(ctx context.Context) ([]do.ID, error) {
	group, err := g.row(ctx)
	if err != nil {
		return nil, err
	}
	rows, err := memberships(ctx, g.r, "GroupID", group.ID)
	var accounts []do.ID
	for _, m := range rows {
		accounts = append(accounts, m.Object.Account)
	}
	return accounts, err
}

// Count returns the number of members.
func (g Group) Count(ctx context.Context) (int, error) {
	group, err := g.row(ctx)
	if err != nil {
		return 0, err
	}
	return ai.Count[GroupMember](ctx, g.r, ai.Where("GroupID", "=", group.ID))
}

// Of returns the groups of which an account is a member, in no particular order.
func Of(ctx context.Context, r *ai.Repository, account do.ID) ([]Group, error) {
	rows, err := memberships(ctx, r, "Account", account)
	if err != nil {
		return nil, err
	}
	var list []Group
	for _, m := range rows {
		row, err := ai.Load[AccountGroup](ctx, r, m.Object.GroupID)
		switch {
		case errors.Is(err, ai.CodeNoObject): // no sweep finds the row of an Add whose process died while the group was deleted
			_ = r.DeleteDisk(ctx, m.ID) // or the next call does it
		case err != nil:
			return nil, err
		case !expired(r, row):
			list = append(list, Named(r, row.Object.Name))
		}
	}
	return list, nil
}

// Send sends an event to all sessions of the group's members, and returns the members that have none. The event should be an UberDOG's: that
// of another object only reaches clients that know the object. Each call reads the members, and sends two messages for each.
func Send[T any](ctx context.Context, g Group, event *do.Event[T], arg T) (offline []do.ID, err error) {
	members, err := g.Members(ctx)
	if err != nil {
		return nil, err
	}
	for _, account := range members {
		if err := event.SendTo(do.Account(account), arg); err != nil {
			return nil, err
		}
	}
	return g.r.Offline(ctx, members...)
}

func (g Group) valid() bool {
	return g.name != "" && len(g.name) <= maxName && utf8.ValidString(g.name) && !strings.ContainsFunc(g.name, unicode.IsControl)
}

func (g Group) expiry(ttl time.Duration) int64 {
	if ttl == 0 {
		return never
	}
	return g.r.Now().Add(ttl).UnixMilli()
}

func expired(r *ai.Repository, row ai.Row[AccountGroup]) bool {
	return row.Object.Expires <= r.Now().UnixMilli()
}

func noGroup() error { return &ai.Error{Code: ai.CodeNoObject, Text: "no group has that name"} }

// row reads the row of a group that has not expired.
func (g Group) row(ctx context.Context) (row ai.Row[AccountGroup], err error) {
	if !g.valid() {
		return row, noGroup()
	}
	found, err := ai.Query[AccountGroup](ctx, g.r, "Name", g.name, 1)
	if err != nil {
		return row, err
	}
	if len(found) == 0 || expired(g.r, found[0]) {
		return row, noGroup()
	}
	return found[0], nil
}

// change repeats a compare-and-set of the group's row until no other change comes between.
func (g Group) change(ctx context.Context, store func(ai.Row[AccountGroup]) error) error {
	for {
		row, err := g.row(ctx)
		if err != nil {
			return err
		}
		if err := store(row); !errors.Is(err, ai.CodeConflict) {
			return err
		}
	}
}

func key(group, account do.ID) string { return group.String() + " " + account.String() }

// member returns the row of an account in the group, if there is one.
func (g Group) member(ctx context.Context, account do.ID) ([]ai.Row[GroupMember], error) {
	group, err := g.row(ctx)
	if err != nil {
		return nil, err
	}
	return ai.Query[GroupMember](ctx, g.r, "Key", key(group.ID, account), 1)
}

// memberships returns all rows with an id in a field.
func memberships(ctx context.Context, r *ai.Repository, field string, id do.ID) (all []ai.Row[GroupMember], err error) {
	for last := (*ai.Row[GroupMember])(nil); ; last = &all[len(all)-1] {
		rows, err := ai.Select(ctx, r, ai.Order{}, last, page, ai.Where(field, "=", id))
		if err != nil {
			return nil, err
		}
		if all = append(all, rows...); len(rows) < page {
			return all, nil
		}
	}
}

// ignore returns err unless it has one of the codes.
func ignore(err error, codes ...ai.Code) error {
	for _, c := range codes {
		if errors.Is(err, c) {
			return nil
		}
	}
	return err
}

// retire ends a group for good and frees its name, by one compare-and-set, so that it cannot be renewed while its rows are deleted. No
// group can be given the name that the row gets.
func retire(ctx context.Context, r *ai.Repository, row ai.Row[AccountGroup]) error {
	row.Object.Name, row.Object.Expires = "\t"+row.ID.String(), 0
	_, err := ai.Store(ctx, r, row.ID, row.Object, row.Version)
	return err
}

// sweepRows is how many members one sweep deletes.
const sweepRows = 4

// sweep deletes a few rows of a group that is retired or has expired. Whatever creates a row sweeps first, so such rows do not pile up, no
// process needs a timer, and no call takes long.
func sweep(ctx context.Context, r *ai.Repository) error {
	oldest, err := ai.Select[AccountGroup](ctx, r, ai.Order{By: "Expires"}, nil, 1)
	if len(oldest) == 0 || !expired(r, oldest[0]) {
		return err
	}
	group := oldest[0]
	if group.Object.Expires != 0 {
		if err := retire(ctx, r, group); err != nil {
			return ignore(err, ai.CodeConflict, ai.CodeNoObject)
		}
	}
	members, err := ai.Query[GroupMember](ctx, r, "GroupID", group.ID, sweepRows)
	if err != nil {
		return err
	}
	for _, m := range members {
		if err := r.DeleteDisk(ctx, m.ID); ignore(err, ai.CodeNoObject) != nil {
			return err
		}
	}
	if len(members) == sweepRows {
		return nil
	}
	return ignore(r.DeleteDisk(ctx, group.ID), ai.CodeNoObject)
}
