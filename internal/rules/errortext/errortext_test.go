package errortext

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/url"
	"os"
	"runtime/debug"
	"strconv"
	"syscall"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"
)

func public(err error) string { return Public(err, func(error) bool { return false }) }

// soldOut is an error type of the game.
type soldOut struct{ cause error }

func (e soldOut) Error() string { return fmt.Sprintf("sold out (%v)", e.cause) }
func (e soldOut) Unwrap() error { return e.cause }

func TestErrorsOfLibrariesAreReplacedHoweverTheyAreWrapped(t *testing.T) {
	_, missing := os.Open("/srv/secret dir/prices.json")
	_, relative := os.ReadFile("secret")
	_, number := strconv.Atoi("secret")
	for _, err := range []error{
		missing, relative, number,
		&fs.PathError{Op: "open", Path: "data/secret.db", Err: syscall.EACCES},
		&fs.PathError{Op: "open", Path: `C:\secret\prices.json`, Err: errors.New("Access is denied.")},
		&os.LinkError{Op: "rename", Old: "/srv/secret", New: "/srv/b", Err: syscall.EXDEV},
		&net.OpError{
			Op: "dial", Net: "tcp", Err: syscall.ECONNREFUSED,
			Addr: &net.TCPAddr{IP: net.IPv4(192, 0, 2, 1), Port: 5432},
		},
		&net.DNSError{Name: "secret.internal", Server: "192.0.2.53:53", Err: "no such host"},
		&url.Error{Op: "Get", URL: "https://shop.example/?key=secret", Err: io.EOF},
		&pgconn.PgError{Severity: "ERROR", Message: `relation "secret" does not exist`, Code: "42P01"},
		json.Unmarshal([]byte(`{"Secret":"x"}`), new(struct{ Secret int })),
		json.Unmarshal([]byte(`secret`), new(int)),
	} {
		require.Equal(t, "internal error", public(err))
		require.Equal(t, "buy: internal error, sorry", public(fmt.Errorf("buy: %w, sorry", err)))
		require.Equal(t, "internal error\nclosed", public(errors.Join(err, errors.New("closed"))))
		require.Equal(t, "a: sold out (internal error)", public(fmt.Errorf("a: %w", soldOut{err})))
		require.Equal(t, "buy: internal error", public(errors.New("buy: "+err.Error())), err)
		require.Equal(t, "buy: internal error", Cut("buy: "+err.Error()), err)
	}

	for _, err := range []error{io.EOF, context.Canceled, context.DeadlineExceeded, syscall.ENOSPC} {
		require.Equal(t, "buy: internal error", public(fmt.Errorf("buy: %w", err)))
	}
}

func TestPathsAndAddressesAreHiddenInTheGamesText(t *testing.T) {
	_, err := os.Open("data/prices.json")
	require.Equal(t, "load (hidden): internal error", public(fmt.Errorf("load %s: %w", "data/prices.json", err)))

	for text, want := range map[string]string{
		"no map in /srv/game/maps":       "no map in (hidden)",
		`no map in "C:\game\maps"`:       `no map in "(hidden)"`,
		"cache 192.0.2.1:6379 is down":   "cache (hidden) is down",
		"cache [2001:db8::1]:80 is down": "cache (hidden) is down",

		"cannot use postgres://otpd:hunter2@db/game now": "cannot use (hidden) now",
		"cannot use redis://192.0.2.1:6379/0":            "cannot use (hidden)",
		"no answer from db.internal:5432":                "no answer from (hidden)",
	} {
		require.Equal(t, want, public(errors.New(text)))
	}
}

func TestTheGamesOwnTextsStay(t *testing.T) {
	for _, text := range []string{
		"open the door: it is locked", "open 24/7: come back with gold", "open chest: permission denied",
		"type /help", "3/4 done, back at 12:30", "see https://game.example/rules/trading", "update to 1.2.3.4",
		"lookup failed: no such player", "invalid character name", "this repository: of wisdom is closed",
		"bad name: invalid character '$' in your name", "you have 1.5:20 odds", "item.sword:3 is sold out",
	} {
		require.Equal(t, text, public(errors.New(text)))
		require.Equal(t, "sold out ("+text+")", public(&soldOut{errors.New(text)}))
	}
}

func TestWhichPackagesAreLibraries(t *testing.T) {
	info := &debug.BuildInfo{Main: debug.Module{Path: "game"}, Deps: []*debug.Module{
		{Path: "example.com/lib", Version: "v1.0.0"},
		{Path: "example.com/fork", Version: "v1.0.0", Replace: &debug.Module{Path: "example.com/f", Version: "v1.0.1"}},
		{Path: "example.com/shared", Version: "v0.0.0", Replace: &debug.Module{Path: "../shared"}},
		{Path: "example.com/workspace", Version: "(devel)"},
	}}
	for pkg, want := range map[string]bool{
		"main": false, "game": false, "game/shop": false, "game_test": false, "example.com/shared/x": false,
		"example.com/workspace": false, "github.com/otpd/otpd/wire": false,
		"net": true, "encoding/json": true, "example.com/lib/x": true, "example.com/fork": true,
	} {
		require.Equal(t, want, isLibrary(pkg, info), pkg)
	}
}
