package main

import (
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/rig/linktest"
	"github.com/otpd/otpd/internal/rig/testpg"
	"github.com/otpd/otpd/internal/sys/authority"
)

// hostedPostgres is a server that demands TLS on its port, with a password of guarded or a certificate of certified.
type hostedPostgres struct {
	*testpg.Server
	addr      string
	cert, key string // for both the server and the client
}

func newHostedPostgres(t *testing.T) hostedPostgres {
	h := hostedPostgres{addr: linktest.FreeAddr(t)}
	_, port, err := net.SplitHostPort(h.addr)
	require.NoError(t, err)
	h.Server = testpg.Own(t, testpg.WithPort(port))

	cert, err := authority.SelfSigned(time.Now(), time.Hour, "127.0.0.1")
	require.NoError(t, err)
	key, err := x509.MarshalPKCS8PrivateKey(cert.PrivateKey)
	require.NoError(t, err)

	data := askPostgres(t, h.URL(), "SHOW data_directory")
	write := func(name string, contents []byte) string {
		path := filepath.Join(data, name)
		require.NoError(t, os.WriteFile(path, contents, 0o600))
		require.NoError(t, h.Own(path))
		return path
	}
	h.cert = write("server.crt", pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert.Certificate[0]}))
	h.key = write("server.key", pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}))
	write("pg_hba.conf", []byte("local all all trust\n"+
		"hostssl all guarded 127.0.0.1/32 scram-sha-256\n"+
		"hostssl all certified 127.0.0.1/32 trust clientcert=verify-ca\n"))

	askPostgres(t, h.URL(), "CREATE ROLE guarded LOGIN CREATEDB PASSWORD 'top +secret'",
		"CREATE ROLE certified LOGIN CREATEDB IN ROLE guarded", "CREATE DATABASE game OWNER guarded",
		"ALTER SYSTEM SET ssl = on", "ALTER SYSTEM SET ssl_ca_file = 'server.crt'", "SELECT pg_reload_conf()")
	hasTLS := func() bool { return askPostgres(t, h.URL(), "SHOW ssl") == "on" }
	require.Eventually(t, hasTLS, patience, time.Millisecond)
	return h
}

func TestWhateverPostgreSQLTheGameReachesIsBackedUpAndRestored(t *testing.T) {
	t.Parallel()
	pg, home := newHostedPostgres(t), t.TempDir()
	host, port, _ := strings.Cut(pg.addr, ":")
	inHome := func(name, format string, args ...any) string {
		path := filepath.Join(home, name)
		require.NoError(t, os.WriteFile(path, fmt.Appendf(nil, format, args...), 0o600))
		return path
	}
	const login = "postgres://guarded:top%20%2Bsecret@"
	game := login + pg.addr + "/game"

	s := serve(t, t.TempDir(), "--db", game)
	runCastle(t, s)
	playSquire(t, s, "anna")
	s.signal(syscall.SIGINT).succeeds()

	for name, env := range map[string][]string{
		// libpq fails on any error but a missing file, as it does under systemd's ProtectHome.
		"a home that cannot be searched": {"OTPD_DB=" + game + "?sslmode=require", "HOME=/" + strings.Repeat("x", 300)},
		"the system's roots":             {"OTPD_DB=" + game + "?sslmode=verify-full", "SSL_CERT_FILE=" + pg.cert},
		"options of newer versions": {
			"OTPD_DB=" + game + "?sslrootcert=system&sslnegotiation=postgres&channel_binding=require",
			"SSL_CERT_FILE=" + pg.cert,
		},
		"a client certificate, and several hosts": {
			"OTPD_DB=postgres://certified@" + linktest.FreeAddr(t) + "," + pg.addr + "/game?role=guarded" +
				"&sslmode=verify-full&sslrootcert=" + pg.cert + "&sslcert=" + pg.cert + "&sslkey=" + pg.key,
		},
		"variables and a password file": {
			"OTPD_DB=postgres://", "PGHOST=" + host, "PGPORT=" + port, "PGUSER=guarded", "PGDATABASE=game",
			"PGSSLMODE=verify-full", "PGCHANNELBINDING=require", "SSL_CERT_FILE=" + pg.cert,
			"PGPASSFILE=" + inHome("pgpass", "*:*:game:guarded:top +secret\n"),
		},
		"a service file": {
			"OTPD_DB=postgres://", "PGSERVICE=game", "PGSERVICEFILE=" + inHome("services",
				"[game]\nhost=%s\nport=%s\nuser=guarded\npassword=top +secret\ndbname=game\n", host, port),
		},
	} {
		t.Run(name, func(t *testing.T) {
			env = append(env, pathWithPostgres(t), "OTPD_DATA="+t.TempDir())
			file := filepath.Join(t.TempDir(), "night")
			start(t, env, otpd(t), "backup", file).succeeds()

			askPostgres(t, game, `DELETE FROM "Squire"`)
			start(t, env, otpd(t), "restore", file, "--yes").succeeds()
			require.Equal(t, "anna", askPostgres(t, game, `SELECT "Name" FROM "Squire"`))
		})
	}
}

func TestBehindAPoolerBackupAndRestoreTakeTheDirectAddress(t *testing.T) {
	t.Parallel()
	pg, data, file := testpg.Own(t), t.TempDir(), filepath.Join(t.TempDir(), "night")
	direct, err := pg.NewDatabase(t.Context(), "game")
	require.NoError(t, err)
	pooled := testpg.Pooled(t, direct)

	s := serve(t, data, "--db", pooled)
	runCastle(t, s)
	playSquire(t, s, "anna")
	onWorld(t, data, pooled, "backup", file).failsWith("set db_direct")
	onWorld(t, data, pooled, "backup", file, "--db-direct", testpg.Pooled(t, direct)).failsWith("leads to a pooler")
	onWorld(t, t.TempDir(), "", "backup", file, "--db-direct", direct).failsWith("db_direct is set, but db is not")
	onWorld(t, data, pooled, "backup", file, "--db-direct", direct).succeeds()
	playSquire(t, s, "bert")
	s.signal(syscall.SIGINT).succeeds()

	// A copy has the same world, and is the wrong database all the same.
	copied, err := pg.NewDatabase(t.Context(), "copied")
	require.NoError(t, err)
	onWorld(t, t.TempDir(), testpg.Pooled(t, copied), "restore", file, "--yes", "--db-direct", copied).succeeds()
	onWorld(t, data, pooled, "backup", "--db-direct", copied).failsWith("another database than db")
	onWorld(t, data, pooled, "restore", file, "--yes", "--db-direct", copied).failsWith("another database than db")

	// The pooler still has the game's sessions.
	const squires = `SELECT string_agg("Name", ' ' ORDER BY "Name") FROM "Squire"`
	onWorld(t, data, pooled, "restore", file, "--yes").failsWith("set db_direct")
	require.Equal(t, "anna bert", askPostgres(t, pooled, squires))
	onWorld(t, data, pooled, "restore", file, "--yes", "--db-direct", direct).succeeds()
	require.Equal(t, "anna", askPostgres(t, pooled, squires))

	s = serve(t, data, "--db", pooled)
	runCastle(t, s)
	playSquire(t, s, "cora")
	s.signal(syscall.SIGINT).succeeds()
	onWorld(t, data, pooled, "restore", pooled, "--yes", "--db-direct", direct).succeeds()
}
