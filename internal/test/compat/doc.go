// Package compat checks that what was released keeps working. Its tests compare the checkout with each commit in released.txt:
//
//   - The exported API of every public package has everything that it had (api_test.go), but for what was marked as otpd's own.
//   - So have the command line, the configuration, the HTTP routes and the metrics (surface_test.go).
//   - A released client binary plays on today's daemon, with databases that the released daemon wrote. The world is run by an AI
//     that was written against the released API and is built with today's packages (world_test.go). The program is package game.
//   - An AI binary of each release but the first joins today's daemon, which opens the world file of that release.
//   - A released cluster is stopped, and today's daemons go on with its world (cluster_test.go).
//   - Persistent objects and sleeping zones outlive the upgrade (places_test.go). The program is package places.
//   - A database with a ledger, linked logins, waiting jobs and pruned zones opens whole, and without a migration
//     (manor_test.go). The program is package manor.
//   - Waiting and failed messages take effect once, and the instances of a pool pass between builds (post_test.go).
//     Couriers of two releases work side by side. The program is package post.
//   - Players' records and bans hold (records_test.go).
//   - After a start or a migration that is refused, the release goes on with its world (refused_test.go).
//   - A game with a new keyword is served by no daemon that does not know it (keywords_test.go).
//   - Recordings of a released daemon print.
//   - Messages and keywords are those of their level, and a released level stays as it is (frozen_test.go).
//
// The released client libraries play their own conformance suite on today's daemon: see cmd/otpd/internal/conform/released_test.go.
//
// The checkout is also upgraded to a made-up next release, testdata/next.patch: a single daemon in level_test.go, and a
// cluster under play in rolling_test.go. The program of that cluster is package quarry.
//
// It also checks that HEAD could be released: it can be fetched as a module, and makes a game (install_test.go).
//
// Additions are free. Where a test fails, fix the change: keep the old name as an alias, the old key, the old column.
//
// Each release is built from the git history, once for all tests. Its source stays in the user's cache directory, so that
// the next run finds it compiled. After a release, append its commit to released.txt.
// Tests that build a release are in the long tier, except for the latest release.
package compat
