package main

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/rig/testpg"
)

func TestCopySaysThatADatabaseMustBeUTF8(t *testing.T) {
	t.Parallel()
	s := serve(t, t.TempDir())
	s.kill()

	command := start(t, nil, otpd(t), "db", "copy", s.data, testpg.Latin1URL(t))
	require.NotZero(t, command.wait())
	require.Contains(t, command.errs.String(), "the database must be UTF-8, and its connection has the encoding LATIN1")
}
