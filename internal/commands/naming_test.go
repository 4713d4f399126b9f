package commands

import (
	"strings"
	"testing"
	"text/tabwriter"

	"github.com/stretchr/testify/require"
)

func TestOnlyHintsNameTheGame(t *testing.T) {
	game := Program{Invocation: "./game"}
	require.Equal(t, `./game map lists "x" (./game audit, too)`, game.Reword(`otpd map lists "x" (otpd audit, too)`))

	for _, kept := range []string{
		`nobody is called "use otpd status"`, `"a \" otpd status"`, `cut off: "otpd status`,
		"use otpd gen", "otpd expands variables", "in /var/lib/otpd status",
	} {
		require.Equal(t, kept, game.Reword(kept))
	}
}

func TestPrinterKeepsWhatPlayersWrote(t *testing.T) {
	Program{Invocation: "./100%game"}.Adopt()
	defer adopter.Store(nil)

	var out strings.Builder
	p := &Printer{tabwriter.NewWriter(&out, 0, 0, 2, ' ', 0)}
	p.Linef("%s: see otpd audit", "use otpd status")
	p.Row("use otpd status")
	require.NoError(t, p.out.Flush())
	require.Equal(t, "use otpd status: see ./100%game audit\nuse otpd status\n", out.String())
}
