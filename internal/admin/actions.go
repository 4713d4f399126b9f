package admin

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/decl"
	"github.com/otpd/otpd/internal/class/rights"
	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/internal/rules/secret"
	"github.com/otpd/otpd/internal/stored/messagerow"
)

// An action is a call or a durable message that a game has opened to operators by operator=. It runs only if the
// object is as its operator has seen it.

// isOpenTo reports whether the operator= of a field includes a role.
func isOpenTo(role api.Role, f *do.Field) bool { return includesLevel(role, rights.Level(f)) }

// includesLevel is Role.Includes for a level from a schema, which may be empty, or one that no operator has.
func includesLevel(role api.Role, level string) bool {
	return role.Includes(api.RoleViewer) && api.Role(level).Includes(api.RoleViewer) && role.Includes(api.Role(level))
}

// mayUse reports whether a role may use an action.
func mayUse(role api.Role, a rights.Action) bool {
	return role.Includes(api.RoleModerator) && includesLevel(role, a.Level) && (a.Call == nil || !secret.Is(a.Call))
}

// describeActions returns the actions of a class that a role may use, as its forms ask for them.
func describeActions(role api.Role, c *do.Class) (all []api.Action) {
	for _, a := range rights.Actions(c) {
		if !mayUse(role, a) {
			continue
		}

		t := describeType(a.Arg)
		if decl.HasOperatorMember(a.Arg) {
			t.Members = slices.DeleteFunc(t.Members, func(m api.Member) bool { return m.Name == decl.OperatorMember })
		}
		all = append(all, api.Action{Name: a.Name, Message: a.Call == nil, Type: t})
	}
	return all
}

// fieldOfAction returns the call of an action, or a field that stands for its message where a value is parsed or shown.
func fieldOfAction(a rights.Action) *do.Field {
	if a.Call != nil {
		return a.Call
	}
	return &do.Field{Name: a.Name, Class: a.Class, Kind: do.FieldEvent, Type: a.Arg}
}

// signed returns the argument of an action with the operator's name, whatever name the request has put there.
func signed(a rights.Action, args json.RawMessage, operator string) json.RawMessage {
	var members map[string]json.RawMessage
	if !decl.HasOperatorMember(a.Arg) || (len(args) > 0 && json.Unmarshal(args, &members) != nil) {
		return args // ParseValue refuses what is no object
	}

	all := map[string]any{}
	for name, value := range members {
		all[name] = value
	}
	all[decl.OperatorMember] = operator
	text, _ := json.Marshal(all) // its parts are JSON
	return text
}

// openFields returns the state fields whose operator= includes a role.
func openFields(role api.Role, c *do.Class) (open []*do.Field) {
	for _, f := range c.Fields() {
		if f.Kind == do.FieldState && isOpenTo(role, f) && !secret.Is(f) {
			open = append(open, f)
		}
	}
	return open
}

// seenFields returns those of openFields whose change makes an action stale. A latest value changes faster than anybody
// reads it.
func seenFields(role api.Role, c *do.Class) (numbers []fields.Number) {
	for _, f := range openFields(role, c) {
		if !f.Keywords.Has(fields.Latest) {
			numbers = append(numbers, f.Number)
		}
	}
	return numbers
}

// seenBy returns the code for the state in which a role sees an object, or "" if the role has no action for it. The
// code covers no value that is hidden from the role, which could be found by trying.
func (o *Snapshot) seenBy(role api.Role) string {
	if !slices.ContainsFunc(rights.Actions(o.Class), func(a rights.Action) bool { return mayUse(role, a) }) {
		return ""
	}
	digest := messagerow.Digest(o.Class, seenFields(role, o.Class), o.Value)
	return Digest(digest.String())[:12]
}

// checkSeen refuses an action if the object is not in the state that a code stands for. An empty code is the present.
func (o *Snapshot) checkSeen(role api.Role, seen string) error {
	if o.rowErr != nil && slices.ContainsFunc(openFields(role, o.Class), OnlyInRow) {
		return o.rowErr
	}
	if seen != "" && seen != o.seenBy(role) {
		return errStale(o)
	}
	return nil
}

func errStale(o *Snapshot) error {
	return Errorf(http.StatusConflict, "nothing was done, because this %s has changed since you saw it", o.Class)
}

// A call cannot carry what its operator has seen. So actions on one object take turns, at the daemon that hosts it,
// from reading the object until the game has answered.

// turn asks for the turn at an object, or gives it back.
type turn struct {
	Object   do.ID
	Token    do.ID
	Operator string
	Ends     bool

	until time.Time // in case the daemon that has asked for it dies
}

// turnQuestion is answered with the name of the operator who has the turn instead, or "".
var turnQuestion = Question[turn, string]{Name: "turn"}

// turns has the turns at the objects of one daemon.
type turns struct {
	mu sync.Mutex
	// Guarded by mu.
	byObject map[do.ID]turn
}

func newTurns() *turns { return &turns{byObject: map[do.ID]turn{}} }

func (t *turns) answer(_ context.Context, _ api.Role, asked turn) (holder string, _ error) {
	t.mu.Lock()
	defer t.mu.Unlock()

	now := time.Now()
	maps.DeleteFunc(t.byObject, func(_ do.ID, held turn) bool {
		return held.Token == asked.Token || now.After(held.until)
	})
	if held, taken := t.byObject[asked.Object]; taken || asked.Ends {
		return held.Operator, nil
	}

	asked.until = now.Add(RequestTime)
	t.byObject[asked.Object] = asked
	return "", nil
}

// inTurn runs an action on an object as it is now, if that is as the operator has seen it.
func (r *Request) inTurn(id do.ID, seen string, act func(o *Snapshot) error) error {
	mine := turn{Object: id, Token: NewID(0), Operator: r.Operator.Name}
	defer func() {
		mine.Ends = true
		_, _ = turnQuestion.AskHost(r.Server.Background(r.Server.Lifetime()), id, mine) // or else it runs out
	}()

	holder, err := turnQuestion.AskHost(r, id, mine)
	if err != nil {
		return Errorf(http.StatusServiceUnavailable, "nothing was done, because the object's daemon says: %v", err)
	}
	if holder != "" {
		return Errorf(http.StatusConflict, "nothing was done, because %s is acting on this object right now", holder)
	}

	o, err := r.Read(id)
	if err != nil {
		return fmt.Errorf("nothing was done: %w", err)
	}
	if err := o.checkSeen(r.Operator.Role, seen); err != nil {
		return err
	}
	return act(o)
}
