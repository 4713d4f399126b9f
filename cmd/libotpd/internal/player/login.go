package player

import (
	"cmp"
	"context"

	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// login is the last run of the client's Login. The game may still be busy with an earlier one, so its commands say
// which one they belong to.
type login struct {
	number  int64
	session do.ID
	done    func(error) // nil: it has ended
}

// awaitLogin is the client's Login: it asks the game to log in, and waits for the command ready.
func (p *player) awaitLogin(ctx context.Context, _ *client.Repository) error {
	p.endLogin(wire.CodeLinkLost)

	return p.awaitGame(ctx, "the game's login", func(done func(error)) {
		p.login = login{number: p.login.number + 1, session: p.core.Session(), done: done}
		p.say(message{"saw": "login", "login": p.login.number})
	})
}

// loggingIn reports whether that login is running, in the session for which it was started.
func (p *player) loggingIn(number int64) bool {
	return p.login.done != nil && p.login.number == number && p.core.Ready() && p.login.session == p.core.Session()
}

func (p *player) ready(c *command) (any, error) {
	switch {
	case c.Login == 0:
		return nil, refuse(wire.CodeMalformed, "ready needs login: the number in the report that has asked for it")
	case c.Error != nil:
		p.endLogin(&wire.Error{Code: cmp.Or(wire.Code(c.Error.Code), wire.CodeHandler), Text: c.Error.Text})
	default:
		p.endLogin(nil)
	}
	return nil, nil
}

func (p *player) endLogin(err error) {
	if done := p.login.done; done != nil {
		p.login.done = nil
		done(err)
	}
}
