// Package client is the library of game clients: bots, tools, and games written in Go.
//
// A client sees the objects in the zones that it has interests in, but not the parent of these zones. It sets the fields that their
// keywords permit, calls AIs and UberDOGs, and answers calls to the objects that it owns. Behaviours handle everything that happens:
//
//	registry := do.NewRegistry()
//	registry.Behave(func() *DistributedAvatar { return &DistributedAvatar{} })
//	r, err := client.Dial(ctx, "play.example.com:7198", client.Config{Registry: registry, Version: "1.0"})
//	...
//	go r.Run(ctx) // or r.Poll() in each frame of the game's own loop
//	err = r.DoWait(ctx, func(ctx context.Context) error {
//		auth, err := client.UberDOG[Auth](r, AuthID)
//		if err != nil {
//			return err
//		}
//		if _, err = auth.Login.Call(ctx, LoginRequest{Name: "flippy", Password: "..."}); err != nil {
//			return err
//		}
//		me, err = client.AwaitOwn[DistributedAvatar](ctx, r)
//		return err
//	})
//
// A development server has a certificate of its own: see [Pinned].
//
// How players log in is up to an UberDOG: see [github.com/otpd/otpd/uberdog/auth]. Zones, interests and owners are
// explained in https://github.com/otpd/otpd/blob/main/docs/games/concepts.md.
//
// Connections are made by QUIC. Where a network blocks UDP, the client connects by WebSocket instead, which takes a second the first time.
// A session can change between them ([Config].Carrier, [Repository.Carrier]).
//
// The package compiles for js/wasm, but cannot connect there. In a browser, use the TypeScript client.
//
// A process with many sessions gives each the same [Dialer], so that they share sockets.
//
// # The loop
//
// All game code runs on the repository's loop, one handler at a time: the On methods of behaviours, and functions given to Do and
// DoWait. Objects are used nowhere else. A handler may wait, for a call or an interest, while others run. When a client's handler
// returns nil, its changes are sent object by object. The State and the game's AI accept or refuse those of one object
// together. A set is not echoed; if it is refused, its fields get their present values again. A panic in a handler is
// not caught.
//
// In a game engine, call Poll in each frame. Handlers start on the thread that polls, so they may draw. Dial, Poll and
// Close may be called on different goroutines, one after the other. But a handler that has started on a locked thread
// (runtime.LockOSThread) can continue only there. Keep that thread locked while the handler waits. If another goroutine
// polls when the wait is over, the handler fails. And a handler that has started on an ordinary goroutine never moves
// to a locked thread.
//
// # When nothing arrives
//
// A game that does not Poll for a minute or two, because it loads a level, keeps its session. It then gets the present view instead of
// everything that happened meanwhile, and [Config].CaughtUp tells how many events it missed.
//
// If the server has not answered for 5 s, [Repository.Silence] returns for how long, so that a game can show it. The session continues if
// the server answers within 30 s.
//
// If the server is about to end, [Config].Draining tells until when the player can finish, and where to go on.
//
// # The life of an object
//
// When an object enters, it first gets its required fields, then OnGenerate runs, and then the other fields follow. An update applies all
// its parts before it runs the On methods of their fields. On methods also run when a value has changed while it was not received;
// [Missed] tells the two apart. A method such as OnItemsEntry hears of single entries of a map or list: see [do.EntryChange].
// When an object leaves the view, OnDisable runs, and when it is gone from the world, OnDelete: always
// exactly one of them. An owned object may be out of view, and has an owner view if the game has a type for that (FindOwner). A
// [Cacheable] behaviour keeps its Go object until the object comes back. [Deferrable] ones enter one by one. Related waits for several
// objects.
//
// # Moving
//
// Follow opens an interest that follows an owned object over grids and through doors, without further messages from the client. Walk
// sends the object's position, and its cell when that changes. A [Smoother] interpolates the positions of others.
package client
