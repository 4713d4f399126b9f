package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestCompletionInBash(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]string{
		"sch":                "schema",
		"compl":              "completion",
		"config ":            "default check show",
		"run --log-f":        "--log-format",
		"run --log-level w":  "warn",
		"run --dev --data ":  "",
		"completion ":        "bash zsh fish",
		"repl --file x --se": "--server",
	} {
		words := append([]string{`source <(otpd completion bash); COMP_WORDS=("$@"); COMP_CWORD=$(($# - 1)); _otpd otpd "${@: -1}"; echo "${COMPREPLY[*]}"`, "bash", "otpd"},
			strings.Split(line, " ")...)
		dir := t.TempDir()
		require.NoError(t, os.Symlink(otpd(t), filepath.Join(dir, "otpd")))
		bash := exec.Command("bash", append([]string{"-c"}, words...)...)
		bash.Env = append(os.Environ(), "PATH="+dir+":"+os.Getenv("PATH"))
		out, err := bash.CombinedOutput()
		require.NoError(t, err, "%s", out)
		require.Equal(t, want, strings.TrimSpace(string(out)), line)
	}
}
