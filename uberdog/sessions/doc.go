// Package sessions tells a game of the sessions of its clients, and asks it who may come in.
//
// The game registers the UberDOG Sessions, and serves it with a type that embeds it. Each method is called for all clients:
//
//	// DoorUD stands at the door.
//	type DoorUD struct{ sessions.Sessions }
//
//	// OnConnect runs before a client is let in. An error refuses it. What it returns is kept on the session.
//	func (d *DoorUD) OnConnect(_ context.Context, c sessions.Client) (map[string]string, error) {
//		if build, _ := strconv.Atoi(c.Version); build < 140 {
//			return nil, sessions.Refuse(501, "please update to build 140")
//		}
//		return map[string]string{"platform": c.Meta}, nil
//	}
//
//	// OnEnd runs after the session has ended.
//	func (d *DoorUD) OnEnd(ctx context.Context, e sessions.Ended) error { ... }
//
//	err := errors.Join(sessions.Register(registry), registry.Behave(func() *DoorUD { return &DoorUD{} }))
//	...
//	err = uberdog.Serve(repo, sessions.ID(), &DoorUD{})
//
// [ai.CallerOf] has the session's channel, with which [ai.Repository.Session] controls the session.
// If a daemon dies within moments of a session's end, OnEnd may run twice, or not at all: [ai.Session.Presence] fails for a session that is over.
//
// Once a schema has Sessions, no client comes in without it: while no process serves it, clients are refused with reason 126, and
// try again. Clients register it, too, so that their schema equals the cluster's.
package sessions
