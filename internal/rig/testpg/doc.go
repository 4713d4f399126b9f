// Package testpg runs a throw-away PostgreSQL for tests, and for otpd demo --cluster.
//
// A [Server] lives in a temporary directory and by default listens only on a Unix socket there.
// It trusts everybody who can reach that socket, except the role [Guarded], which needs a password.
// Server and directory are removed when it is stopped, or when the
// process that started it ends in any way: a watchdog shell holds a pipe from that process and cleans up when the pipe closes.
// Starting takes about a second, nearly all of it for initdb.
//
// Most tests only need an empty database:
//
//	func TestMain(m *testing.M) { os.Exit(testpg.Main(m)) }
//
//	func TestRows(t *testing.T) {
//		db := open(testpg.URL(t)) // a new, empty database on the one server of this test binary
//	}
//
// A test that kills its database has its own by [Own], and uses [Server.Kill] and [Server.Restart].
//
// The server's programs are searched for in $OTPD_PG_BIN, in /usr/lib/postgresql/*/bin (newest first) and in PATH. If they are
// missing, tests fail and say what to install; they are never skipped. PostgreSQL refuses to run as root. Then it runs as the
// user postgres, or else as nobody.
package testpg
