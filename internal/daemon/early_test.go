package daemon

import (
	"context"
	"log/slog"
	"testing"
	"time"

	"github.com/coder/websocket"
	"github.com/coder/websocket/wsjson"
	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/uberdog"
)

// SlowDoorUD gives an avatar at the first knock, and establishes the session at the second.
type SlowDoorUD struct {
	Door
	repo   *ai.Repository
	avatar *AvatarAI
}

func (d *SlowDoorUD) OnKnock(ctx context.Context, _ string) (do.ID, error) {
	session := uberdog.CallerOf(ctx).Channel
	if d.avatar != nil {
		d.avatar.Gold = 100
		if err := d.avatar.Save(); err != nil {
			return do.ID{}, err
		}
		return d.avatar.ID(), d.repo.Session(session).Establish(ctx)
	}

	d.avatar = do.New[AvatarAI]()
	if err := d.repo.CreateAs(d.avatar, ai.Place{Owner: session}); err != nil {
		return do.ID{}, err
	}
	return d.avatar.ID(), d.repo.Await(ctx, &d.avatar.Object)
}

func TestEarlyCallOfAJSONClientRunsAfterItsLogin(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	cfg := Config{
		Listen: "127.0.0.1:0", Bus: "127.0.0.1:0", Admin: "127.0.0.1:0", Data: t.TempDir(), Dev: true,
		Partitions: 16, Shards: 1, Agents: 1, Heartbeat: time.Minute,
	}
	d, err := Start(ctx, cfg, slog.New(slog.DiscardHandler))
	require.NoError(t, err)
	defer func() { require.NoError(t, d.Stop()) }()

	door := &SlowDoorUD{}
	classes := registry(t, func() *AvatarAI { return &AvatarAI{} }, func() *SlowDoorUD { return door })
	door.repo, err = ai.Connect(ctx, ai.Config{Director: d.Director(), Registry: classes, Name: "test"})
	require.NoError(t, err)
	require.NoError(t, uberdog.Serve(door.repo, do.WellKnown(4670), door))
	stopped := make(chan error, 1)
	go func() { stopped <- door.repo.Run(ctx) }()
	defer func() { cancel(); <-stopped }()
	require.NoError(t, door.repo.DoWait(ctx, func(ctx context.Context) error {
		_, err := door.repo.IsActive(ctx, do.WellKnown(4670)) // an answer proves that calls arrive
		return err
	}))
	require.Eventually(t, func() bool { return d.Ready() == nil }, time.Minute, time.Millisecond)

	conn, _, err := websocket.Dial(ctx, "ws://"+d.Addrs()[0].String()+"/json", nil)
	require.NoError(t, err)
	defer func() { _ = conn.CloseNow() }()
	send := func(method string, message any) {
		require.NoError(t, wsjson.Write(ctx, conn, map[string]any{"method": method, "message": message, "id": method}))
	}
	next := func(method string) any {
		for {
			var m map[string]any
			require.NoError(t, wsjson.Read(ctx, conn, &m))
			require.Nil(t, m["error"])
			if m["method"] == method {
				return m["message"]
			}
		}
	}

	send("Door.Knock", "ann")
	me := next("EnterOwner").(map[string]any)["do"].(string)
	send(me+".Pay", 3)
	send("Door.Knock", "ann")
	require.EqualValues(t, 97, next(me+".Pay"))
}
