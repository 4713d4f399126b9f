// Package compat checks two promises: programs of the last release keep working, and what any release has stored still
// opens, whole.
//
// # Programs
//
// released.txt has the commit of the last release. That is built from the git history, once for all tests. Its source
// stays in the user's cache directory, so that the next run finds it compiled.
//
//   - The Go names that the release documents are still there (api_test.go, documented_test.go), and so are its
//     commands, flags, settings, routes and metrics (surface_test.go). An intended break is a line in breaks.txt.
//   - Its clients and AI binaries run on today's daemon, and today's on its daemon (world_test.go, places_test.go).
//   - Its cluster rolls to today's daemons and back (cluster_test.go).
//   - Couriers of both builds work side by side, and the instances of a pool pass between them (post_test.go).
//   - A game with a new keyword is served by no daemon that does not know it (keywords_test.go).
//   - Its recordings print (world_test.go), and its level stays as it is (frozen_test.go).
//
// The released client libraries play their own conformance suite in cmd/otpd/internal/conform/released_test.go.
//
// # Data
//
// testdata/stored has the databases, saved worlds, exports and backups that each release wrote, with what that release
// showed of them. Its README lists them. stored_test.go unpacks them, and write_test.go writes those of a new release.
// Each kind of world is a scene, whose file has both the play that writes it and the tests that open it. Refused
// starts and migrations leave these worlds as they are (refused_test.go).
//
// # The next release
//
// The checkout is also upgraded to a made-up next release, testdata/next.patch: a single daemon in level_test.go, and a
// cluster under play in rolling_test.go. The program of that cluster is package quarry. install_test.go checks that
// HEAD can be fetched as a module, and makes a game.
package compat
