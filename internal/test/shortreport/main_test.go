package main

import (
	"bytes"
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestReportOfARealRun(t *testing.T) {
	const passes = "github.com/otpd/otpd/internal/test/shortreport/testdata/passes"

	for range 2 { // the second result comes from the cache
		out, err := exec.Command("go", "test", "-short", "-json", "-vet=off", passes, "./testdata/fails").Output()
		require.Error(t, err)

		var results, left strings.Builder
		require.NoError(t, newReport(&results, &left).read(bytes.NewReader(out)))

		require.Equal(t, passes+" TestWhole\n"+passes+" TestPart\n", left.String())
		for _, text := range []string{"ok  \t" + passes, "--- FAIL: TestWrong", "the gold is gone", "last words"} {
			require.Contains(t, results.String(), text)
		}
		require.NotContains(t, results.String(), "chatter")
	}
}
