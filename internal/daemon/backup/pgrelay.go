package backup

import (
	"context"
	"crypto/rand"
	"crypto/subtle"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"
)

// The game connects with pgx, and PostgreSQL's programs with libpq. The two read an address differently: they trust
// other certificates, look for other files, and know other options. So pgx makes the connection for the programs, too,
// and a relay hands it over.

// relay lets one program use a connection to the server. It listens on loopback, which all systems have and which
// needs no writable folder. Other users of the machine can reach that port, but lack the password: it is random, and
// only in the environment of the program.
type relay struct {
	// Set by startRelay, then read-only.
	server   *pgconn.HijackedConn
	listener net.Listener
	password string
	cancel   context.CancelFunc

	taken   atomic.Bool // a client has the connection
	running sync.WaitGroup
}

// startRelay takes over an idle connection. The caller calls stop.
func startRelay(ctx context.Context, conn *pgconn.PgConn) (*relay, error) {
	if err := conn.SyncConn(ctx); err != nil {
		return nil, err
	}
	server, err := conn.Hijack()
	if err != nil {
		return nil, err
	}

	listener, err := new(net.ListenConfig).Listen(ctx, "tcp4", "127.0.0.1:0")
	if err != nil {
		return nil, errors.Join(err, server.Conn.Close())
	}

	r := &relay{server: server, listener: listener, password: rand.Text()}
	ctx, r.cancel = context.WithCancel(ctx)
	r.running.Go(func() { r.accept(ctx) })
	return r, nil
}

// stop closes all connections. Their errors are the program's to report.
func (r *relay) stop() {
	r.cancel()
	_ = r.listener.Close()
	_ = r.server.Conn.Close()
	r.running.Wait()
}

// address returns the connection string for the program.
func (r *relay) address() string {
	const format = "host=127.0.0.1 port=%d user=otpd dbname=otpd sslmode=disable gssencmode=disable"
	return fmt.Sprintf(format, r.listener.Addr().(*net.TCPAddr).Port)
}

// environ returns the environment for the program. pgx has applied the variables of libpq already.
func (r *relay) environ() []string {
	isOfLibpq := func(variable string) bool { return strings.HasPrefix(strings.ToUpper(variable), "PG") }
	return append(slices.DeleteFunc(os.Environ(), isOfLibpq), "PGPASSWORD="+r.password)
}

// accept serves each client apart, so that a stranger who stays silent does not hold up the program.
func (r *relay) accept(ctx context.Context) {
	defer func() { _ = r.listener.Close() }() // after an error, the program must not wait for an answer

	for {
		client, err := r.listener.Accept()
		if err != nil {
			return
		}

		r.running.Go(func() {
			hangUp := func() { _ = client.Close() }
			defer hangUp()
			defer context.AfterFunc(ctx, hangUp)()

			if r.admit(client) {
				r.pass(client)
			}
		})
	}
}

// maxPasswordMessage limits the bytes that a client can make the relay hold before it is admitted.
const maxPasswordMessage = 1000

// admit asks a client for the password, and then greets it as the server has greeted pgx.
func (r *relay) admit(client net.Conn) bool {
	backend := pgproto3.NewBackend(client, client)
	backend.SetMaxBodyLen(maxPasswordMessage)
	if _, err := backend.ReceiveStartupMessage(); err != nil {
		return false
	}

	backend.Send(&pgproto3.AuthenticationCleartextPassword{})
	if err := backend.Flush(); err != nil {
		return false
	}
	message, _ := backend.Receive() // nil after an error
	given, ok := message.(*pgproto3.PasswordMessage)
	if !ok || subtle.ConstantTimeCompare([]byte(given.Password), []byte(r.password)) != 1 {
		return false
	}
	if r.taken.Swap(true) {
		return false
	}

	backend.Send(&pgproto3.AuthenticationOk{})
	for name, value := range r.server.ParameterStatuses {
		backend.Send(&pgproto3.ParameterStatus{Name: name, Value: value})
	}
	backend.Send(&pgproto3.ReadyForQuery{TxStatus: r.server.TxStatus})
	return backend.Flush() == nil
}

// pass copies bytes in both directions until the server's connection ends, which stop sees to.
func (r *relay) pass(client net.Conn) {
	r.running.Go(func() { _, _ = io.Copy(r.server.Conn, client) })
	_, _ = io.Copy(client, r.server.Conn)
}
