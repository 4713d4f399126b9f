package do_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/do/dc"
)

// internal/test/compat has the same with a build that knows a guarded keyword, and with released programs.
func TestUnknownKeywordIsSkippedUnlessTheGuardNamesIt(t *testing.T) {
	const class = "dclass Hero {\n  int32 Gold required /*4 unheard */;\n};\n"
	for name, parse := range map[string]func(text string) error{
		"schema": func(text string) error {
			_, err := do.ParseSchema([]byte(text))
			return err
		},
		"file": func(text string) error {
			_, err := dc.Read(dc.Source{Name: "game.dc", Text: []byte(text)})
			return err
		},
	} {
		require.NoError(t, parse(class), name)
		require.NoError(t, parse(class+"//! needs an otpd that knows the keywords: nocase;\n"), name)

		err := parse(class + "//! needs an otpd that knows the keywords: nocase unheard;\n")
		require.ErrorContains(t, err, "4:1: ", name)
		require.ErrorContains(t, err, "needs an otpd that knows the keywords: unheard. Update otpd first", name)
	}
}
