package compat

import (
	"crypto/sha256"
	"fmt"
	"io/fs"
	"maps"
	"math/bits"
	"os"
	"path"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/rig/tier"
	"github.com/otpd/otpd/internal/test/frozen"
	"github.com/otpd/otpd/wire"
)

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

// frozenLate has the SHA-256 of the files of level 6 that were made from the code of 0.7.0 after its release. In the
// release's own tree, they are incomplete or missing.
var frozenLate = map[string]string{
	"6/messages.txt":  "6ff883f8914c71694b1f70e333025be18fe86e5b43ff225243baa5b33ede4505",
	"6/required.txt":  "2ca981cce4d8ec422e011637996cee5b97b97c3b7edd060534dff7f5ce5ba8ab",
	"6/constants.txt": "5cd56e18856a71c4bb5066f393d995f158775964c8993dce95390dd0937ffdcf",
}

// A level that was released is frozen for good, and the next release still speaks it.
func TestReleasedLevelsStayAsTheyAre(t *testing.T) {
	tier.Integration(t)
	released := digestsOfLevels(t, must(t, releasedTree))
	maps.Copy(released, frozenLate)
	now := digestsOfLevels(t, "../../..")

	var newest wire.Level
	for file := range released {
		newest = max(newest, levelOf(t, file))
	}
	require.True(t, wire.Spoken().Has(newest), "this release has to speak level %d", newest)

	ofOtherLevel := func(file, _ string) bool { return levelOf(t, file) != newest }
	maps.DeleteFunc(released, ofOtherLevel)
	maps.DeleteFunc(now, ofOtherLevel)
	require.Equal(t, released, now, "level %d was released: add the next one", newest)
}

// digestsOfLevels returns the SHA-256 of each frozen file of a source tree, by names such as 6/messages.txt.
func digestsOfLevels(t *testing.T, src string) map[string]string {
	folder := os.DirFS(filepath.Join(src, frozen.Folder))
	files, err := fs.Glob(folder, "*/*.txt")
	require.NoError(t, err)

	digests := map[string]string{}
	for _, file := range files {
		text, err := fs.ReadFile(folder, file)
		require.NoError(t, err)
		digests[file] = fmt.Sprintf("%x", sha256.Sum256(text))
	}
	return digests
}

func levelOf(t *testing.T, file string) wire.Level {
	level, err := strconv.ParseUint(path.Dir(file), 10, 64)
	require.NoError(t, err)
	return wire.Level(level)
}
