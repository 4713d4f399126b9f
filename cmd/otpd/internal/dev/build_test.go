package dev

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"
)

// A teammate's go.mod names a folder on another machine.
func TestAMissingCloneIsExplained(t *testing.T) {
	t.Chdir(t.TempDir())
	t.Setenv("GOPROXY", "off")

	buildWithout := func(module string) string {
		mod := "module fun\ngo 1.26\nrequire " + module + " v0.0.0\nreplace " + module + " => \"./ann's code\"\n"
		require.NoError(t, os.WriteFile("go.mod", []byte(mod), 0o666))
		require.NoError(t, os.WriteFile("main.go", []byte(`package main; import _ "`+module+`/do"`), 0o666))

		err := goBuild(t.Context(), ".", "fun", false)
		require.ErrorContains(t, err, "ann's code")
		return err.Error()
	}

	require.Contains(t, buildWithout("github.com/otpd/otpd"), "go mod edit -replace github.com/otpd/otpd=")
	require.NotContains(t, buildWithout("example.com/dice"), "go mod edit")
}
