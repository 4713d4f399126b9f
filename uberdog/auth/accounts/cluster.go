package accounts

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/binding"
	"github.com/otpd/otpd/internal/operator/belongings"
	"github.com/otpd/otpd/internal/repository/aicore"
	"github.com/otpd/otpd/internal/stored/accountrow"
	"github.com/otpd/otpd/internal/stored/messagerow"
	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/wire"
)

// accountRows are the accounts in the cluster's database.
type accountRows struct{ r *ai.Repository }

func (s *accountRows) byName(ctx context.Context, name string) (*account, error) {
	found, err := ai.Query[auth.Account](ctx, s.r, "Name", name, 1)
	if err != nil {
		return nil, err
	}
	if len(found) == 0 {
		return nil, &wire.Error{Code: wire.CodeNoObject}
	}
	return s.accountOf(found[0]), nil
}

func (s *accountRows) byID(ctx context.Context, id do.ID) (*account, error) {
	row, err := ai.Load[auth.Account](ctx, s.r, id)
	if err != nil {
		return nil, err
	}
	return s.accountOf(row), nil
}

func (s *accountRows) accountOf(row ai.Row[auth.Account]) *account {
	o := row.Object
	roles, ban := accountrow.ReadRoles(o.Roles, s.r.Now())
	tokens, maker := splitMaker(o.Tokens)
	return &account{
		id: row.ID, row: row.Version, name: o.Name, hash: o.Hash, created: o.Created, roles: roles, ban: ban,
		holder: o.Holder, tokens: tokens, label: o.Outside, maker: maker, hadLabel: o.Outside != "",
	}
}

// create makes the row and reads its version.
func (s *accountRows) create(ctx context.Context, a *account) error {
	id, err := s.r.CreateStored(ctx, objectOf(a), ai.Place{})
	if err != nil {
		return err
	}
	made, err := s.byID(ctx, id)
	if err == nil {
		*a = *made
	}
	return err
}

// objectOf is the account with every field that is ever emptied said, so that Store writes it.
func objectOf(a *account) *auth.Account {
	o := do.New[auth.Account]()
	o.Name, o.Hash, o.Created, o.Roles = a.name, a.hash, a.created, accountrow.WriteRoles(a.roles, a.ban)
	o.Holder, o.Tokens, o.Outside = a.holder, withMaker(a.tokens, a.maker), a.label
	for _, field := range []any{&o.Roles, &o.Holder, &o.Tokens} {
		// These are fields of the class.
		_ = o.Touch(field)
	}
	if a.hadLabel {
		_ = o.Touch(&o.Outside) // as above
	}
	return o
}

func (s *accountRows) put(ctx context.Context, a *account) error {
	if w := worldOf(ctx, s.r); a.renamed && messagerow.AccountRenamed.IsIn(w.Schema) {
		return s.putRenamed(ctx, w, a)
	}

	row, err := ai.Store(ctx, s.r, a.id, objectOf(a), a.row)
	if err == nil {
		a.row = row
	}
	return err
}

// putRenamed is put for an account that has signed up. The same transaction sends the name to its objects.
func (s *accountRows) putRenamed(ctx context.Context, w *belongings.World, a *account) error {
	if err := aicore.Of(s.r).FlushRows(ctx, false); err != nil { // an object may just have been created
		return err
	}

	in, err := binding.Bind(objectOf(a))
	if err != nil {
		return err
	}
	class := w.Schema.Class(in.Object().Class().Name())
	in.SetClass(class)
	var values fields.MapBuilder
	if err := in.Entry(&values); err != nil {
		return err
	}

	write := wire.DBWrite{Kind: wire.DBWriteSet, DO: a.id, Class: class.Number(), Row: a.row, Fields: values.Map()}
	if err := w.CommitRename(write, a.displayName()); err != nil {
		return err
	}
	a.row++
	a.renamed = false
	return nil
}

// clusterSessions are the client sessions of the cluster.
type clusterSessions struct{ r *ai.Repository }

// agentTime limits how long a login waits for an agent.
const agentTime = 3 * time.Second

func (s *clusterSessions) address(ctx context.Context, session do.Channel) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, agentTime)
	defer cancel()
	remote, _, err := s.r.Session(session).Address(ctx)
	return remote, err
}

// silence is how long a client may be silent that is there: it sends something every two seconds.
const silence = 2500 * time.Millisecond

// alive reports whether a session has a client that is there. One whose game has just crashed looks connected, so the client has to
// send something first. A session whose login was interrupted is the holder without having the account.
func (s *clusterSessions) alive(ctx context.Context, session do.Channel, account do.ID) bool {
	ctx, cancel := context.WithTimeout(ctx, agentTime+silence)
	defer cancel()
	for waited := time.Duration(0); ; waited += silence / 10 {
		p, err := s.r.Session(session).Presence(ctx)
		switch {
		case err != nil || !p.Connected || p.Silent >= silence:
			return false
		case p.Silent < waited:
			offline, _ := s.r.Offline(ctx, account) // without an answer the holder stays
			return len(offline) == 0
		}
		if s.r.Sleep(ctx, silence/10) != nil {
			return false
		}
	}
}

// kick reaches the agents of all sessions of the account, or of the one session.
func (s *clusterSessions) kick(to do.Channel, reason wire.Reason, text string) error {
	return s.r.Send(to, &wire.Eject{Reason: reason, Text: text})
}

func (s *clusterSessions) bind(ctx context.Context, session do.Channel, id do.ID) error {
	ctx, cancel := context.WithTimeout(ctx, agentTime)
	defer cancel()
	// Both leave together, but the bus may cut a batch in two: see admitAgain.
	err := s.r.Send(session, &wire.SetClientID{Account: id})
	if err == nil {
		err = s.r.Session(session).Establish(ctx)
	}
	if err != nil {
		return fmt.Errorf("bind session %s: %w", session, err)
	}
	return nil
}

// errNoHolder means that the cluster's schema is older than this program.
var errNoHolder = errors.New("class Account has no field Holder in the cluster's schema")

// holderCleared is the message that clears the holder of an account if it is still the session (rule 146).
func (s *clusterSessions) holderCleared(session do.Channel, id do.ID) (*wire.DBSet, error) {
	class := s.r.Schema().Class("Account")
	if class == nil {
		return nil, errNoHolder
	}
	f := class.FieldByName("Holder")
	if f == nil {
		return nil, errNoHolder
	}
	holder := func(h do.ID) fields.Map {
		return fields.MapOf(fields.Pair{Number: f.Number, Value: fields.AppendBin(nil, h[:])})
	}
	return &wire.DBSet{DO: id, Fields: holder(do.ID{}), Expect: holder(session.ID)}, nil
}

func (s *clusterSessions) clearHolderAtEnd(ctx context.Context, session do.Channel, id do.ID) error {
	set, err := s.holderCleared(session, id)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, agentTime)
	defer cancel()
	return s.r.Session(session).PostRemove(ctx, do.Control(do.RoleDatabase), set)
}

func (s *clusterSessions) clearHolder(ctx context.Context, session do.Channel, id do.ID) error {
	set, err := s.holderCleared(session, id)
	if err != nil {
		return err
	}
	_, err = s.r.Request(ctx, do.Control(do.RoleDatabase), func(c uint32) wire.Body {
		set.Context = c
		return set
	})
	return err
}
