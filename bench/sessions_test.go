//go:build linux

package main

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAnEarlierServerGetsItsOwnClient(t *testing.T) {
	l := &lab{options: &options{work: "work"}}
	today, earlier := &trial{lab: l}, &trial{lab: l, row: row{commit: "a"}}

	require.Equal(t, "work/lobby", today.clients()[0])
	require.Equal(t, "work/a/lobby", earlier.clients()[0])
}
