//go:build linux

package main

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/bench/load"
)

func TestCapacityIsTheLargestSizeThatWasServedWell(t *testing.T) {
	all := results{}
	require.Nil(t, all.capacity())

	for _, r := range allRows() {
		all[r.name()] = []load.Result{{Came: 1, P99: float64(r.players) / 6}}
	}
	all["grid-colyseus-500"][0].Came = 0.8

	text := all.capacity().String()
	require.Contains(t, text, "| grid | otpd | **500** | 300: 50; 500: 83; 700: 117 |")
	require.Contains(t, text, "| grid | Colyseus | **400** |")
	require.NotContains(t, text, "floor")
}
