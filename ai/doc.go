// Package ai is the library for a game's server code. An "AI" is a process that runs the game's rules, not a computer-controlled creature.
//
// Most games need only these names:
//
//   - Objects: [Repository.Create], [Repository.CreateWait], [Place], [Repository.Change], [Repository.SetOwner].
//   - Finding them: [Find], [FindAll], [In], [Near], [Remote].
//   - Rows: [Repository.CreateStored], [Insert], [Remove], [Load], [Query], [Select], [Where], [Activate], [Repository.Unload].
//   - Time: [TickEach], [Repository.After], [Repository.Every], [Repository.Now].
//   - Players and services: [CallerOf], [Session], [Repository.Serve], [UberDOG], [Repository.Do].
//
// An AI creates, moves and deletes objects, and handles what clients send. Its [Repository] holds the objects that it runs, owns or
// watches. Most games get one from server.Main. A program with its own main function calls [Connect]:
//
//	registry := do.NewRegistry()
//	registry.Behave(func() *AvatarAI { return &AvatarAI{} })
//	r, err := ai.Connect(ctx, ai.Config{URL: url, Registry: registry, Name: "tavern"})
//	...
//	err = r.Run(ctx) // or r.Poll() in each frame of the game's own loop
//
// # Which do I use?
//
//   - To create an object, use [Repository.Create]. If it should be stored, give its class the keyword persistent.
//     For a row that is not in the world, use [Insert].
//   - To run something later, use [Repository.After] if a restart may forget it. If a player would lose something,
//     send a durable message with [do.Message.SendAt].
//   - To change an object that your process runs, get it with [Find] and assign to its fields. If it may be offline or
//     on another map, send it a message through [To].
//
// The guide [Which do I use?] compares these calls with the less common ones.
//
// # Handlers
//
// Game code runs in handlers: the On methods of behaviours, timers, and functions passed to Do and DoWait.
//
//   - Handlers run one at a time, on the repository's loop. Do not use objects anywhere else.
//   - A handler is a transaction. Assign to fields, and the changes are sent when it returns. An error undoes all of them.
//   - A wait, such as a call, a query or Sleep, is a save point: it ends that transaction, and other handlers run
//     meanwhile. A handler that has changed something stored can only wait to commit it.
//   - Timers and functions for Do begin when the transaction that has started them is applied.
//   - A handler may run again after a conflict. Keep state in fields, since Go variables are not undone.
//   - A handler may change its own object, and those that it creates or gets from [Find], [FindAll], [In] or [Near]. Pass any other object
//     to [Repository.Change] first.
//   - A call succeeds when its stored changes are on disk, and so does [Repository.DoWait]. Only the answer waits.
//   - [TickEach] is the game loop. Each of its visits is a transaction, and cannot wait.
//
// The guide [Handlers and transactions] explains these rules.
//
// [Which do I use?]: https://github.com/otpd/otpd/blob/main/docs/games/choosing.md
// [Handlers and transactions]: https://github.com/otpd/otpd/blob/main/docs/games/handlers.md
package ai
