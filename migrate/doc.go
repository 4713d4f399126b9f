// Package migrate converts a game's data in Go, for changes that otpd cannot work out from two schemas: splitting a field, turning names
// into ids, clamping values to a new limit.
//
//	func classes(r *do.Registry) error {
//		return errors.Join(r.Class(Hero{}), migrate.Register(r,
//			migrate.Step{Number: 1, Class: "Hero", Run: splitName},
//		))
//	}
//
// The rules:
//
//   - Each step runs once for each object of its class, stored or in the world file. The database remembers the number of the last one.
//   - Steps run while no daemon does: by "mygame migrate up --replace", or by themselves in dev mode. A game with steps that have not run
//     is refused.
//   - A migration is all or nothing. If a step returns an error or panics, nothing is changed.
//   - A step may be called for objects whose changes are then discarded, as by "mygame migrate plan". So it must change only its [Row].
//   - A database that has skipped releases runs their steps in turn. Only then are the values fitted to the present classes.
//   - A class with rows becomes persistent only if a step gives each row its location: see [Row.SetLocation].
//   - A grid with stored cells changes its geometry only by a step: see [Regrid].
//   - A new database counts all steps as done.
//
// Package server gives a game's program the command migrate. A game that calls ai.Connect itself passes its Classes to server.Main in a
// second program. https://github.com/otpd/otpd/blob/main/docs/games/migrations.md has the whole procedure.
package migrate
