// Package failover simulates one shard with its standbys, in a few milliseconds for each seed. It runs the real State, stateserver.Log and
// stateserver.LogReader, and on each node a real routing table and the director's filter for repeats. Clients, the database and the shard's
// row are small models.
//
// Any message may be late for any time, and is lost if its node dies. Records and acknowledgements are repeated, and a record may be
// missing. A standby may claim the shard from an owner that is still alive. world.go has what must hold.
package failover
