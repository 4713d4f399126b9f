package player

import (
	"context"
	"net/netip"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/cmd/libotpd/internal/mailbox"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/daemon"
	"github.com/otpd/otpd/internal/rig/relay"
	"github.com/otpd/otpd/wire"
)

// behindRelay has later games connect through a relay. After cut, nothing of theirs reaches the server.
func (w *world) behindRelay() (cut func()) {
	port, err := relay.Listen(netip.MustParseAddr("127.0.0.1"), 0)
	require.NoError(w.t, err)
	r := relay.New(port, relay.Path{To: w.address})
	w.t.Cleanup(r.Close)

	w.address = r.Addr()
	return func() { r.Change(func(p *relay.Path) { p.ToServer = true }) }
}

func TestRequestsAreBoundedInAnOutage(t *testing.T) {
	w := newWorld(t)
	cut := w.behindRelay()
	g := w.enter(&w.hero.Object)
	cut()
	require.True(t, g.ask(`"do":"call","id":"Door","field":"Enter","timeout":50`).Error.Unknown)

	const say = `"do":"send","id":"#3","field":"Say"`
	for range maxOpen {
		g.Send([]byte("{" + say + "}"))
	}
	g.fails(say, wire.CodeOverload, "unanswered")
	g.next(`"value":false`) // or Close would wait for the server
}

func TestLoginEndsWithItsSession(t *testing.T) {
	w := newWorld(t)
	g := w.open(mailbox.Options{Login: true})
	g.Send([]byte(`{"n":7,"login":1,"do":"call","id":"Door","field":"Enter"}`))
	require.JSONEq(t, `{"n":7,"login":1,"ok":true}`, g.next(`"n":7`))

	var session do.Channel
	w.do(func(context.Context) error { session = w.session; return nil })
	w.enterDraining()
	w.daemon.Drain(daemon.Drain{For: time.Hour}) // so no other session begins
	w.do(func(context.Context) error { return w.ai.Session(session).Eject(348, "try again") })
	g.next(`"value":false`)
	g.fails(`"login":1,"do":"ready"`, wire.CodeLinkLost, "login 1 is over")
}

func (w *world) enterDraining() *game {
	g := w.open(mailbox.Options{Draining: true})
	g.ok(`"do":"call","id":"Door","field":"Enter"`)
	return g
}

func TestGameMayAskToHearOfADrain(t *testing.T) {
	w := newWorld(t)
	g := w.enterDraining()
	w.daemon.Drain(daemon.Drain{For: time.Hour})

	report := parse[struct{ Until int64 }](t, g.next("draining"))
	require.WithinDuration(t, time.Now().Add(time.Hour), time.Unix(report.Until, 0), 10*time.Minute)
}
