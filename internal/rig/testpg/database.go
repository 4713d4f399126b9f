package testpg

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/otpd/otpd/internal/rig/tier"
)

// test is what this package needs of a testing.TB. Programs that start a Server do not import that.
type test interface {
	Helper()
	Cleanup(end func())
	Error(args ...any)
	Fatal(args ...any)
	Fatalf(format string, args ...any)
	Skip(args ...any)
}

// startLimit limits the time for starting the shared server and making a database together.
const startLimit = time.Minute

// NewDatabase makes an empty database with a name and returns its address.
func (s *Server) NewDatabase(ctx context.Context, name string) (string, error) {
	return s.newDatabase(ctx, name, "")
}

func (s *Server) newDatabase(ctx context.Context, name, options string) (string, error) {
	if err := s.exec(ctx, "CREATE DATABASE "+pgx.Identifier{name}.Sanitize()+options); err != nil {
		return "", fmt.Errorf("testpg: new database %s: %w", name, err)
	}
	return s.urlOf(name), nil
}

// DropDatabase removes a database and closes open connections to it.
func (s *Server) DropDatabase(ctx context.Context, name string) error {
	if err := s.exec(ctx, "DROP DATABASE IF EXISTS "+pgx.Identifier{name}.Sanitize()+" WITH (FORCE)"); err != nil {
		return fmt.Errorf("testpg: drop database %s: %w", name, err)
	}
	return nil
}

// Connections returns how many connections have an application_name.
func (s *Server) Connections(ctx context.Context, application string) (n int64, err error) {
	conn, err := pgx.Connect(ctx, s.URL())
	if err != nil {
		return 0, err
	}
	defer conn.Close(ctx)

	err = conn.QueryRow(ctx, "SELECT count(*) FROM pg_stat_activity WHERE application_name = $1", application).Scan(&n)
	return n, err
}

func (s *Server) exec(ctx context.Context, statement string) error {
	conn, err := pgx.Connect(ctx, s.URL())
	if err != nil {
		return err
	}
	defer conn.Close(ctx)
	_, err = conn.Exec(ctx, statement)
	return err
}

// sharedServer is the server of a test binary.
type sharedServer struct {
	mu sync.Mutex
	// Guarded by mu.
	server *Server
	err    error
	made   int // databases made so far, for the next name
}

// shared is the package's only variable. TestMain and the tests of a binary have no other way to share the server.
var shared sharedServer

// Main runs the tests of a binary and then stops the server that URL may have started. It returns the exit code:
//
//	func TestMain(m *testing.M) { os.Exit(testpg.Main(m)) }
//
// Without it, the watchdog stops the server.
func Main(m interface{ Run() int }) int {
	code := m.Run()
	if err := shared.stop(); err != nil {
		fmt.Println(err)
		return max(code, 1)
	}
	return code
}

// URL returns the address of a new, empty database that is dropped when the test ends. All tests of the binary share one server,
// which the first call starts. If it does not start, the test fails.
func URL(t test) string {
	t.Helper()
	return urlWith(t, "")
}

// EnglishURL is URL for a database that sorts texts as English does, like most servers. It needs PostgreSQL 15 with ICU.
func EnglishURL(t test) string {
	t.Helper()
	return urlWith(t, " TEMPLATE template0 LOCALE_PROVIDER icu ICU_LOCALE 'en-US'")
}

// Latin1URL is URL for a database that is not UTF-8.
func Latin1URL(t test) string {
	t.Helper()
	return urlWith(t, " TEMPLATE template0 ENCODING 'LATIN1' LOCALE 'C'")
}

func urlWith(t test, options string) string {
	t.Helper()
	tier.Integration(t)
	ctx, cancel := context.WithTimeout(context.Background(), startLimit)
	defer cancel()
	server, name, err := shared.next(ctx)
	if err != nil {
		t.Fatal(err)
	}
	url, err := server.newDatabase(ctx, name, options)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), startLimit)
		defer cancel()
		if err := server.DropDatabase(ctx, name); err != nil {
			t.Error(err)
		}
	})
	return url
}

// Own returns a server that the test may kill. It ends with the test.
func Own(t test, options ...Option) *Server {
	t.Helper()
	tier.Integration(t)
	ctx, cancel := context.WithTimeout(context.Background(), startLimit)
	defer cancel()
	s, err := Start(ctx, options...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := s.Stop(); err != nil {
			t.Error(err)
		}
	})
	return s
}

// next returns the server, which it starts if necessary, and an unused name for a database.
func (s *sharedServer) next(ctx context.Context) (*Server, string, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.server == nil && s.err == nil {
		s.server, s.err = Start(ctx)
	}
	s.made++
	return s.server, fmt.Sprintf("test%d", s.made), s.err
}

func (s *sharedServer) stop() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.server == nil {
		return nil
	}
	return s.server.Stop()
}
