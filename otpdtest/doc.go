// Package otpdtest runs a whole cluster inside a test of a game, within a few milliseconds and with a clock of its own.
//
//	w := otpdtest.New(t, registry)
//	w.AI("game", build)                       // func build(ctx context.Context, r *ai.Repository) error
//	flippy := w.Client("flippy", login, look) // func login(ctx context.Context, c *client.Repository) error
//	w.Client("duke", login, look)
//
//	bell := client.FindAll[Bell](flippy)[0]
//	require.NoError(t, bell.Ring.Send("Flippy"))
//	require.Equal(t, "Bell.Ring \"Flippy\"\nBell.Rings 0 -> 1\n", w.Saw("duke"))
//
// AI returns a real *ai.Repository and Client a real *client.Repository, so a test can use the functions with which the real
// programs set up the game and log players in. The server roles are the real ones, too. Only the network and the clock are
// simulated. No port is opened, no goroutine is left behind, and tests can run in parallel.
//
// The guide is https://github.com/otpd/otpd/blob/main/docs/games/testing-games.md.
//
// # Time
//
// Nothing happens by itself. Settle delivers and handles all messages. Advance also moves the clock and runs the timers. Calls
// that wait (DoWait, Connect, Dial, and the methods of [World]) do both until they are done, so a handler that sleeps for an
// hour takes only a moment. Between these calls a test may read and change objects like a handler.
//
// [StartAt] chooses the date, and [World.Skip] jumps over days at once.
//
// time.Now and time.Sleep do not use this clock. Games should use the methods of their repository: Now, Sleep, After, Every and Tick.
//
// # Latency and loss
//
// By default messages take no time, and none is lost. [World.SetLink] gives a client or an AI a real network.
// [World.SetDatabaseLink] makes the database slow, or stalls it.
//
// # What fails a test
//
// A warning or an error in the log of a repository fails the test, unless [World.Expect] has announced it. Examples are a refused
// set, or an error or panic in a handler that nobody waits for. An error that is returned to a caller does not fail the test.
// Warnings about code that may be intended are only logged: a query that lacks an index, for example.
// A failed test logs what all AIs and clients heard.
//
// # Random players and faults
//
// Package [github.com/otpd/otpd/otpdtest/chaos] plays a whole game in such worlds, and checks that its goods add up.
//
// # The next release
//
// [World.Upgrade] takes a world that the old release has filled to a new one, with the code that converts data in production.
// [CheckDeployment] says what a deployment needs.
//
// # Whole programs
//
// [World.Start] runs a whole program like its main function does. With a [World.Context], ai.Connect and client.Dial join the
// world.
package otpdtest
