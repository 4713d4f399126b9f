//go:build unix

package demo

import (
	"context"
	"errors"

	"github.com/otpd/otpd/internal/rig/testpg"
)

// startDatabase starts a PostgreSQL that is removed at the end.
func startDatabase(ctx context.Context) (url string, stop func() error, err error) {
	server, err := testpg.Start(ctx)
	if errors.Is(err, testpg.ErrNoPostgres) {
		return "", nil, errNoDatabase
	}
	if err != nil {
		return "", nil, err
	}
	return server.URL(), server.Stop, nil
}
