package chaos

import (
	"context"
	"slices"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/persist"
	"github.com/otpd/otpd/internal/stored/messagerow"
	"github.com/otpd/otpd/wire"
)

// store is the database of a world. It keeps the last values of the rows that are erased with an account.
//
// A row counts as erased if it belongs to that account, and a transaction removes it without storing anything else. A
// transaction that does store something has moved the row's goods, as the delivery of a message or a hook does.
type store struct {
	*database.Memory
	schema *do.Schema

	account do.ID          // zero until a deletion begins
	listed  map[do.ID]bool // the belongings of the account at that time
	erased  map[do.ID]classRow
}

// classRow is a row with its class.
type classRow struct {
	database.Row
	Class *do.Class
}

func newStore(schema *do.Schema) *store {
	return &store{
		Memory: database.NewMemory(), schema: schema, listed: map[do.ID]bool{}, erased: map[do.ID]classRow{},
	}
}

func (s *store) watch(account do.ID) {
	s.account = account
	s.listed[account] = true
}

// watchListed takes the result of Auth.Belongings.
func (s *store) watchListed(result []byte) {
	count, rest, _ := fields.ReadArrayHeader(result) // Auth has encoded it
	for range count {
		var id []byte
		id, rest, _ = fields.ReadBin(rest)
		s.listed[do.ID(id)] = true
	}
}

// get returns a row, which has no class if it does not exist.
func (s *store) get(id do.ID) classRow {
	get := database.Op{Kind: database.OpGet, ID: id, All: true}
	results, err := s.Memory.Do(context.Background(), s.schema, []database.Op{get})
	if err != nil || results[0].Err != nil {
		return classRow{}
	}

	r := results[0]
	return classRow{database.Row{ID: id, Version: r.Version, Fields: r.Fields}, r.Class}
}

func (s *store) has(id do.ID) bool { return s.get(id).Class != nil }

// Do implements database.Backend.
func (s *store) Do(ctx context.Context, schema *do.Schema, ops []database.Op) ([]database.Result, error) {
	if s.account.IsZero() {
		return s.Memory.Do(ctx, schema, ops)
	}

	var all []database.Result
	for _, op := range ops {
		writes := append([]database.Op{op}, op.Parts...)
		before := s.readIfErasing(writes)

		results, err := s.Memory.Do(ctx, schema, []database.Op{op})
		if err != nil {
			return nil, err
		}
		all = append(all, results...)
		s.keepErased(before)
	}
	return all, nil
}

// readIfErasing returns the present rows of some writes, or nil if none of them deletes a row of the account.
func (s *store) readIfErasing(writes []database.Op) map[do.ID]classRow {
	erases := func(op database.Op) bool { return op.Kind == database.OpDelete && s.belongs(op.ID) }
	if !slices.ContainsFunc(writes, erases) {
		return nil
	}

	rows := map[do.ID]classRow{}
	for _, op := range writes {
		if op.Kind == database.OpCreate || op.Kind == database.OpSet || erases(op) {
			rows[op.ID] = s.get(op.ID)
		}
	}
	return rows
}

// keepErased keeps those of a transaction's rows that are gone, if all of its other rows are unchanged.
func (s *store) keepErased(before map[do.ID]classRow) {
	var gone []classRow
	for id, old := range before {
		switch now := s.get(id); {
		case now.Class == nil && old.Class != nil:
			gone = append(gone, old)
		case now.Class != old.Class || !slices.Equal(now.Fields, old.Fields):
			return
		}
	}

	for _, row := range gone {
		s.erased[row.ID] = row
	}
}

// belongs reports whether a row is the account's, is inside of such a row, or is a message to one.
func (s *store) belongs(id do.ID) bool {
	for range maxDepth {
		if _, erased := s.erased[id]; erased {
			return true
		}

		row := s.get(id)
		switch {
		case row.Class == nil:
			return s.listed[id]
		case row.Class == messagerow.ClassIn(s.schema):
			id = messageOf(row.Row).Target
		case !accountOf(row).IsZero():
			return accountOf(row) == s.account
		case s.listed[id] || !row.Class.Traits().Persistent:
			return s.listed[id]
		default:
			id = wire.StoredAt(row.Fields).Parent
		}
	}
	return false
}

// maxDepth ends the search for a row's owner, in case its parents form a circle.
const maxDepth = 100

// accountOf returns the account that a row names, or zero.
func accountOf(row classRow) (account do.ID) {
	if f := persist.AccountField(row.Class); f != nil {
		value, _ := row.Fields.Get(f.Number)
		id, _, _ := fields.ReadBin(value) // empty if it is unset
		copy(account[:], id)
	}
	return account
}

func messageOf(row database.Row) messagerow.Row {
	return messagerow.Read(&wire.DBObject{DO: row.ID, Row: row.Version, Fields: row.Fields})
}
