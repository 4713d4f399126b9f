// Package backup writes and reads the backups of a world. It needs no daemon, and does not hold up one that runs.
//
// A backup is one file: the database, followed by a zip archive. The database is an SQLite file or a dump in pg_dump's
// custom format. The programs that read these ignore what follows, and unzip ignores what comes before, so all of them
// open a backup as it is. The archive has:
//
//	backup.json   the Manifest, with the size and the checksum of the database
//	data/...      keys and certificates of the data directory
//	settings/...  the configuration file, and the files that it names
//
// A file gets its name only when it is complete, checked and on disk.
//
// Regular backups, which a daemon makes, thin out by age (thin.go), and give way when their disk is short of room
// (room.go). Package bucket takes backups off the machine.
package backup
