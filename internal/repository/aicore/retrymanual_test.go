package aicore

import (
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestManualListsEachCauseOfARetry(t *testing.T) {
	page, err := os.ReadFile("../../../docs/games/handlers-in-depth.md")
	require.NoError(t, err)
	_, section, _ := strings.Cut(string(page), "## Why a handler runs again\n")
	section, _, _ = strings.Cut(section, "\n## ")

	var documented []retryRule
	for line := range strings.SplitSeq(section, "\n") {
		if cells := strings.Split(line, " | "); strings.HasPrefix(line, "| `") {
			rule := retryRule{name: strings.Trim(cells[0], "| `"), counts: cells[2] == "yes"}
			documented = append(documented, rule)
		}
	}

	var known []retryRule
	for _, rule := range retryRules {
		require.NotEmpty(t, rule.why, "a cause has no row in retryRules")
		known = append(known, retryRule{name: rule.name, counts: rule.counts})
	}
	require.Equal(t, known, documented)
}
