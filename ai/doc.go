// Package ai is the library of AI processes, which run a game's logic and serve its UberDOGs.
//
// An AI process is a privileged client of the cluster. It creates, owns, moves and deletes objects, and answers what clients set and
// call. [Connect] joins the cluster, offers the game's schema and returns a [Repository], which has the objects that the process runs,
// owns or watches:
//
//	registry := do.NewRegistry()
//	registry.Behave(func() *AvatarAI { return &AvatarAI{} })
//	r, err := ai.Connect(ctx, ai.Config{URL: url, Registry: registry, Name: "tavern"})
//	...
//	err = r.Run(ctx) // or r.Poll() in each frame of the game's own loop
//
// # The loop
//
// All game code runs on the repository's loop, one handler at a time: the On methods of behaviours, timers, and functions given to Do
// and DoWait. Objects are used nowhere else.
//
// Dev mode (Config.Dev) reports mistakes that otherwise have no visible effect. Save or Send on another goroutine fails with both
// stacks, and DoWait fails if nothing calls Run. Code that compiles but would do nothing is an error (do.ErrOverlooked): a call that no
// method answers, or an object below a parent that does not exist. A handler that blocks the loop for seconds is logged with its stack.
// Without dev mode, each of these is one warning. Tests with package otpdtest always use dev mode.
//
// # The game loop
//
// [Repository.Tick] runs a function at a fixed rate, to move creatures and players. [In] and [Near] find the objects for it. Unlike every
// other handler, a tick is no transaction:
//
//		repo.Tick(50*time.Millisecond, func(ctx context.Context, dt time.Duration) error {
//			for _, rat := range ai.In[Rat](repo, street) {
//				rat.Pos.X += rat.Speed * dt.Seconds()
//			}
//			return nil
//		})
//
//	  - Each object's changes are applied by themselves. An object that went meanwhile is skipped. If a value is refused, that object's changes
//	    are undone, and the log has class, id and field, at most once in 10 s for each field. The rest of the tick counts, also if it returns
//	    an error or panics. A tick never runs again.
//	  - A tick cannot make gold. It changes db fields that are not latest, and inserts or removes rows,
//	    only inside [Atomic], which is all or nothing. That is where loot
//	    and rewards go. Anywhere else in a tick such a change is refused with [ErrTick].
//	  - A tick cannot wait. It starts what has to wait with [Repository.Do].
//	  - No backlog grows. Missed ticks are not made up for: the next one has a larger dt. If a state server has not answered a tick for
//	    250 ms, later changes of that object are held and merged, so that a newer value replaces one that was not sent yet. So are changes of
//	    an object that waits for the outcome of a transaction. Events and moves keep their order, and are not dropped. While the cluster is
//	    away, a tick's changes of fields are undone.
//	  - A tick that begins a whole period late is counted in [Repository.Metrics]. If that goes on for 3 s, the log has a warning, at most
//	    once a minute.
//
// A tick finds or names what it changes, like any handler. A [Timer] can be tied to an object, so that it ends with that: a creature's
// respawn, or the game loop of one dungeon.
//
// # Several AIs
//
// Each object has one AI. [Repository.TakeZones] makes a process the AI of everything that is in a zone or comes there, and
// [Repository.TakeOver] of one object. A process also has the objects that it only owns or watches; [Repository.Runs] tells them apart.
//
// Calls and events are not lost when an object changes its AI. If the former AI has not handled one yet, or its handler's changes come too
// late, it is passed on, and the handler runs in the next AI. It can then come after later ones, and [Again] is false there. What the
// handler did to Go variables of the former process is not undone.
//
// # When the cluster is away
//
// A process that is cut off, or whose daemon died, does not end. It joins again, at any of its addresses, after pauses that grow to 5 s.
// Open requests fail with wire.CodeLinkLost: they may have been done or not. Objects stay, but their handlers wait, and they cannot be
// saved until their States have said what they have. Objects that are gone get OnDelete, or OnDisable if the database has them. Then
// [Config].Restore can create them again. After 3 s the other nodes declare the process dead, and delete the objects that it ran unless
// Config.Keep is set. It then comes back as a new node.
//
// # The next process
//
// By default, a process's objects are deleted when it exits. With [Config].Role they stay, with their values, for the next
// process of that role, which may have newer code. Connect returns when this process has the role and all of its objects. So the game
// finds what is there, and creates the rest. A second process of a role waits in Connect, and takes over when the first one ends.
// Meanwhile calls and events wait. If no process comes within Config.Grace, the objects are deleted. See docs/games/updates.md.
//
// # Handlers are atomic
//
// What a handler does between two waits happens as a whole or not at all: everything that it sets, creates, moves and deletes, the rows
// that it inserts and removes ([Insert], [Remove]), the messages that it sends,
// and the answer to its caller. This holds for On methods, tasks, After and Every, for any number of objects,
// and wherever these are. The answer follows the effects.
//
//   - A wait (a call, a question, Await, Commit, Sleep) first sends what came before it, and begins when that is done. Other handlers run
//     meanwhile. An error undoes what came since the last wait. If a wait's own changes are refused, it returns that error.
//   - The library finds changes by comparing. At the end of a handler it compares the handler's own object, and those that it found
//     ([Find], [FindAll]), made or named ([Repository.Change]). An object that a handler has kept in a Go variable must be named
//     before the handler sets its fields: see "Changes of objects that were not named".
//   - An object that a handler deletes is gone for this process at once, with all below it: Find returns nil. So is what is below an
//     object that somebody else has deleted. If a handler's changes are refused because one of its objects went meanwhile, as with a
//     logout, it runs again, unless it has waited or the object was its own.
//   - A process has the present values of the objects that it runs: it is told everything that others set, except latest fields. If
//     somebody else sets a field at the same moment as a handler, nothing of the handler is done, and it runs again with the new values.
//     It runs at most three times, and only if it has not waited yet. Otherwise its caller gets [CodeConflict]. Changes of other Go
//     values are not undone; [Again] tells a handler that it is repeated.
//   - What a handler sets in the database is written as a whole, too, within the limits below. Commit waits until it is on disk. Without
//     Commit, a crash loses the changes that were not written yet, although their callers have had an answer.
//
// Changes of objects in one shard cost one message, and by default the world is one shard. For objects in several shards the state
// servers agree first. If the handler changes rows in several shards, or inserts or removes any,
// it also waits for the database, even without Commit, and its objects
// wait with it. It fails with wire.CodeAway while the database is away, and fails as a whole if the database refuses one of its values.
// [Repository.Transact] is for stored objects that other AIs run, or none.
//
// Other handlers' changes can reach the database in part in these cases:
//
//   - A unique value is written before the rest, with what the handler sets of the same object, because the database may refuse it.
//   - A value that the database never accepts, because of a constraint on the table for example, is left out.
//
// # Handlers keep their order
//
// A handler sees at once what earlier handlers of its process did, and does not wait until the state server has accepted that. With any
// number of shards:
//
//   - No handler builds on one that was refused. If the changes of an object that a handler has found or named are refused, the handler is
//     undone, too, even if it has only read the object or has returned an error. It runs again, and that is not one of its three runs.
//     Its messages, calls and answer leave only when what it has used is accepted.
//   - No handler overtakes an earlier one that concerns it. Its changes follow those of earlier handlers that used the same object, and
//     those above or below an object that either of them moves or deletes. The process must have the objects in between. Other handlers
//     may pass, so one slow object does not stall the process.
//   - No handler starves. It follows only handlers that ran before it, so one that reads many busy objects ends after one run.
//
// Within a shard, the changes of dependent handlers are sent one right after the other. Between shards each waits for the answer to the
// one before, so an object that trades with other shards takes one such change per round trip. When 16,384 changes wait, further
// handlers that change something fail with wire.CodeOverload.
//
// A handler that cannot run again, because it has sent something before a wait, gets [CodeConflict] if it changes something on the
// basis of a refused change. If it only answers, its answer stands. Nothing depends on the values that a tick sets outside of [Atomic].
// With a daemon of the previous release, handlers within one partition are only refused for the fields that they overwrite.
//
// # Changes of objects that were not named
//
// A change of an object that the handler has neither found nor named is a mistake. Dev mode compares up to 128 other objects after each
// handler, sends such a change with the rest, and logs it. Outside of dev mode a handler's cost does not depend on other objects, so the
// change is found later, by a comparison in the background:
//
//   - It covers about 128 KiB of values or 2,000 objects a second, whichever is less. A change that it finds is sent by itself, unless a
//     handler has returned an error or panicked since the object was last compared. Then the change is undone, whichever handler made it.
//   - So a failed handler's change is not sent. It is undone before the object's next handler starts, and when a handler finds or names
//     the object. Until then, code that reads the object through a Go variable can see it. A running handler that finds or names the
//     object runs again, since the change may have been its own.
//   - There is one exception. Code that cannot run again (a handler that has waited or is in its third run, OnDisable, OnDelete, and code
//     outside of handlers) keeps the change if it names or saves the object without finding it first.
//   - After the first such change, all objects of that class are compared after each failed handler, which undoes their changes at once,
//     and within a second after any other handler. A failed handler then costs as much as comparing them. Setting a field of a kept object
//     and naming or saving it afterwards counts as such a change if a handler has failed since the object was last compared. Dev mode, and
//     a process with at most 16 objects, compare all objects after each failed handler.
package ai
