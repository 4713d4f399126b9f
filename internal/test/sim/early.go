package sim

import (
	"context"
	"strings"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// loginLate gives a session its avatar, and establishes it a while later. Some of these logins fail.
func (a *process) loginLate(ctx context.Context, session do.Channel, mode uint32) (do.ID, error) {
	id, err := a.giveAvatar(ctx, session, mode)
	if err != nil {
		return id, err
	}

	if err := a.ai.Sleep(ctx, time.Duration(a.w.within(400*ms))); err != nil {
		return id, err
	}
	if a.w.chance(20) {
		return id, errNo
	}

	a.w.established[session] = true
	_, err = a.request(ctx, "establish", session, &wire.SetState{State: wire.StateEstablished})
	return id, err
}

// observeEarly checks that no request of a client reaches an object before its login has ended.
func (w *world) observeEarly(m wire.Message) {
	if !w.opts.Early || m.From.Kind != do.KindSession || w.established[m.From] {
		return
	}

	if b, ok := m.Body.(*wire.Bundle); ok && b.Ops[0].Kind == wire.OpReply {
		return // the game has asked for it
	}

	switch m.Body.(type) {
	case *wire.SetFields, *wire.Bundle, *wire.Call:
		if m.To[0].Kind == do.KindObject {
			w.problem("%s has sent %s before its login", m.From, m.Body.Type())
		}
	}
}

// judgeEarly checks that no honest client is ejected for being ahead of its login.
func (v *written) judgeEarly(f *wire.ClientEject) {
	if v.c.w.opts.Early && !v.c.attacked && strings.HasSuffix(f.Text, "before login") {
		v.c.w.problem("%s was ejected: %s", v.c.who.name, f.Text)
	}
}
