package client

import (
	"context"
	"io"

	"github.com/otpd/otpd/wire"
)

// visit shows the agent that this client reaches another one, to which the session may then move. If it fails, the
// session stays where it is.
func (r *Repository) visit(f *wire.ClientInvite) {
	r.endVisit()
	ctx, cancel := context.WithTimeout(context.Background(), dialTime)
	r.visiting = cancel

	dial, frame := r.dial, wire.AppendFrame(nil, &wire.ClientVisit{Ticket: f.Ticket})
	r.work.Go(func() {
		defer cancel()
		conn, err := dial(ctx, f.To)
		if err != nil {
			r.log.Debug("client: the daemon of the avatar's map is out of reach", "addr", f.To, "err", err)
			return
		}

		context.AfterFunc(ctx, func() { _ = conn.Close(0, "") })
		if _, err := conn.Write(frame); err == nil {
			_, _ = io.Copy(io.Discard, conn) // until the agent has read the frame, and closes the connection
		}
	})
}

func (r *Repository) endVisit() {
	if r.visiting != nil {
		r.visiting()
	}
}
