// Package tending lists, resets and prunes the zones of a paged parent without waking them. AIs and the admin API share
// it. It only sends requests and waits for their answers, so nothing is left to clean up if its process dies.
//
// Nobody records the changes of a zone. Instead, the id of the zone's mark is made from a [Digest] of the rows that
// were generated, and the zone is unchanged if its rows still have that digest. So it does not matter who has changed
// them: a handler, an operator, a migration, or an SQL statement.
//
// docs/development/consistency.md has the steps of a reset.
package tending
