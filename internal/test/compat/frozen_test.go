package compat

import (
	"fmt"
	"io/fs"
	"math/bits"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/rig/tier"
	"github.com/otpd/otpd/internal/test/frozen"
	"github.com/otpd/otpd/wire"
)

func TestMessagesAreThoseOfTheLevel(t *testing.T) {
	frozen.Check(t, "messages", busLayouts(protocolOf(t, "../../.."), true))
}

func TestKeywordsAreThoseOfTheLevel(t *testing.T) {
	keywordsOf := func(level wire.Level) frozen.Forms {
		forms := frozen.Forms{}
		for name := range strings.FieldsSeq(level.Keywords().String()) {
			forms[name] = fmt.Sprint("bit ", bits.TrailingZeros64(uint64(fields.WordOf(name))))
		}
		return forms
	}
	frozen.Check(t, "keywords", keywordsOf(wire.NewestLevel))

	oldest, err := os.ReadFile(filepath.Join("../../..", frozen.Folder, fmt.Sprint(wire.OldestLevel), "keywords.txt"))
	require.NoError(t, err)
	require.Equal(t, string(oldest), keywordsOf(wire.OldestLevel).String(), "list a new keyword in wire/level.go")
}

// A level that was released is frozen for good, and the next release still speaks it.
func TestReleasedLevelsStayAsTheyAre(t *testing.T) {
	tier.Integration(t)
	released := filepath.Join(must(t, latest().source), frozen.Folder)
	levels, _ := filepath.Glob(filepath.Join(released, "*"))
	if len(levels) == 0 {
		require.Len(t, releases, firstWithMessages+1, "every release after 0.6.0 has levels")
		return
	}

	newest := wire.Level(versionOf("BusProtocol", protocolOf(t, must(t, latest().source))))
	require.True(t, wire.Spoken().Has(newest), "this release has to speak level %d", newest)

	name := fmt.Sprint(newest)
	files := os.DirFS(filepath.Join(released, name))
	kinds, err := fs.Glob(files, "*.txt")
	require.NoError(t, err)
	require.NotEmpty(t, kinds)
	for _, kind := range kinds {
		was, err := fs.ReadFile(files, kind)
		require.NoError(t, err)
		is, err := os.ReadFile(filepath.Join("../../..", frozen.Folder, name, kind))
		require.NoError(t, err)
		require.Equal(t, string(was), string(is), "level %d was released: add the next one", newest)
	}
}
