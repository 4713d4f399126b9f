package otpdtest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/operator/belongings"
	"github.com/otpd/otpd/internal/rig/cluster"
	"github.com/otpd/otpd/internal/stored/accountrow"
	"github.com/otpd/otpd/otpdtest/internal/control"
	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/wire"
)

// requestTime is how long an operator waits for an answer.
const requestTime = 10 * time.Second

// operatorChannel is where an operator's requests come from.
var operatorChannel = do.AI(do.NewID(accountrow.OperatorPartition, 0, 1))

// operator makes the requests that the admin API makes in production.
type operator struct {
	part     *cluster.Part
	contexts uint32
	answers  map[uint32]wire.Body // by context
}

func newOperator(c *cluster.Cluster) *operator {
	o := &operator{answers: map[uint32]wire.Body{}}
	o.part = c.Join("otpdtest", func(m wire.Message) []wire.Message {
		if facts := m.Body.Facts(); facts.Kind == wire.Answer {
			o.answers[facts.Context] = m.Body
		}
		return nil
	})
	return o
}

// DeleteAccount deletes an account with its belongings, as the command otpd account delete does, and lets the world go
// on until that is done. An AI must serve package accounts. A player's account is c.Session().Account.
func (w *World) DeleteAccount(account do.ID) error {
	w.t.Helper()
	defer w.take()()

	if _, err := await(w, w.callAuth("DeleteAccount", account)); err != nil {
		return fmt.Errorf("otpdtest: delete the account %s: %w", account, err)
	}
	return nil
}

// RenameAccount renames an account as the command otpd account rename does, and lets the world settle. As there, a
// guest cannot be renamed.
func (w *World) RenameAccount(account do.ID, name string) error {
	w.t.Helper()
	defer w.take()()
	defer w.settle()

	if err := w.renameAccount(account, name); err != nil {
		return fmt.Errorf("otpdtest: rename the account %s: %w", account, err)
	}
	return nil
}

func (w *World) renameAccount(account do.ID, name string) error {
	name, err := accountrow.Spelled(name)
	if err != nil {
		return err
	}
	schema, err := w.deployedSchema()
	if err != nil {
		return err
	}

	world := &belongings.World{Schema: schema, Now: w.Now}
	world.Ask = func(to do.Channel, build func(uint32) wire.Body) (wire.Body, error) {
		return await(w, w.ask(to, w.cluster.Now()+int64(requestTime), build))
	}
	world.Notify = func(notice *wire.MessagesDue) {
		to := []do.Channel{wire.CouriersChannel()}
		w.cluster.Route(w.operator.part, []wire.Message{{To: to, From: operatorChannel, Body: notice}})
	}

	row, err := world.Get(account)
	if err != nil {
		return err
	}
	if row == nil || row.Class.Name() != "Account" {
		return wire.CodeNoObject.Err("there is no such account")
	}
	if _, err := accountrow.Spelled(accountrow.DisplayName(row.Text("Name"), row.Text("Outside"))); err != nil {
		return errors.New("a guest or an external login gets its name when its player signs up")
	}
	return world.CommitRename(belongings.NameWrite(row, name), name)
}

// await lets the world go on until an outcome is no longer pending.
func await[T any](w *World, outcome func() (T, error)) (T, error) {
	for w.settle(); ; w.pass(longest) {
		if result, err := outcome(); !errors.Is(err, control.ErrPending) {
			return result, err
		}
	}
}

// ask sends an operator's request, and returns a function that polls for the answer.
func (w *World) ask(to do.Channel, deadline int64, build func(context uint32) wire.Body) func() (wire.Body, error) {
	o := w.operator
	o.contexts++
	asked := o.contexts

	w.moved = true
	w.cluster.Route(o.part, []wire.Message{
		{
			To: []do.Channel{do.Control(do.RoleDirector)}, From: operatorChannel,
			Body: &wire.AddChannels{Channels: []do.Channel{operatorChannel}},
		},
		{To: []do.Channel{to}, From: operatorChannel, Body: build(asked)},
	})

	return func() (wire.Body, error) {
		switch answer := o.answers[asked].(type) {
		case nil:
			if o != w.operator || w.cluster.Now() > deadline {
				return nil, wire.CodeUnknown.Err("no answer has come")
			}
			return nil, control.ErrPending
		case *wire.Failed:
			return nil, answer.Code.Err(answer.Text)
		default:
			return answer, nil
		}
	}
}

// callAuth starts a call of Auth whose argument is an account, and returns a function that polls for the result.
func (w *World) callAuth(name string, account do.ID) func() ([]byte, error) {
	schema, err := w.deployedSchema()
	class := accountrow.AuthClass(schema)
	if class == nil || class.FieldByName(name) == nil {
		err = cmp.Or(err, errors.New("the game does not use package accounts"))
		return func() ([]byte, error) { return nil, err }
	}

	f := class.FieldByName(name)
	deadline := w.cluster.Now() + int64(cmp.Or(f.Timeout, requestTime))
	answer := w.ask(do.UberDOG(auth.ID()), deadline, func(context uint32) wire.Body {
		return &wire.Call{
			Context: context, Caller: operatorChannel, DO: auth.ID(), Field: f.Number,
			Args: fields.AppendBin(nil, account[:]), Deadline: deadline,
		}
	})

	return func() ([]byte, error) {
		body, err := answer()
		if err != nil {
			return nil, err
		}

		reply := body.(*wire.CallReply)
		if reply.Code != wire.CodeOK {
			return nil, reply.Code.Err(cmp.Or(reply.Details(), reply.Text))
		}
		return reply.Result, nil
	}
}

// deployedSchema returns the schema that the database has.
func (w *World) deployedSchema() (*do.Schema, error) {
	record, err := w.cfg.data.Schema(context.Background())
	if err != nil {
		return nil, err
	}
	if record.Version == 0 {
		return nil, errors.New("no release has run yet: start an AI first")
	}
	return do.ParseSchema(record.Text)
}
