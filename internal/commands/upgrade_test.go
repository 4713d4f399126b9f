package commands

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/daemon"
	"github.com/otpd/otpd/wire"
)

func TestStatusNamesTheProgramsThatAreBehindTheWorld(t *testing.T) {
	printedAt := func(level wire.Level) string {
		var out strings.Builder
		printUpgrade(&out, &daemon.Status{
			Daemons: []daemon.DaemonStatus{{Level: level, Speaks: wire.Levels{Oldest: 6, Newest: level}}},
			Processes: []daemon.Process{
				{Name: "caves", Level: 6},
				{Name: "caves", Level: 6},
				{Name: "joining"},
				{Name: "office", Level: 6},
				{Name: "shop", Level: 7},
			},
		})
		return out.String()
	}

	require.Empty(t, printedAt(6))
	require.Equal(t, "upgrade: before the next upgrade, rebuild these AI programs with this release: caves, office\n",
		printedAt(7))
}
