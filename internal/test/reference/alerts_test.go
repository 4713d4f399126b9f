package reference

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func readText(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile("../../../" + path)
	require.NoError(t, err)
	return string(text)
}

// TestMetrics holds the generated tables to what a daemon serves. promtool would accept any name.
func TestAlertsAndDashboardNameOnlyMetricsThatExist(t *testing.T) {
	const page = "operations/metrics.md"
	tables := open(t, page, "daemon").old + open(t, page, "game").old
	for _, file := range []string{"deploy/alerts.yaml", "deploy/dashboard.json"} {
		names := regexp.MustCompile(`\botpd_\w+`).FindAllString(readText(t, file), -1)
		require.NotEmpty(t, names, file)
		for _, name := range names {
			row := "| `" + name + "` |"
			if histogram, ok := strings.CutSuffix(name, "_bucket"); ok {
				row = "| `" + histogram + "` | histogram |"
			}
			assert.True(t, strings.Contains(tables, row), "%s names %s, which no daemon serves", file, name)
		}
	}
}

func TestEachAlertIsTestedAndDocumented(t *testing.T) {
	tests, page := readText(t, "deploy/alerts_test.yaml"), readText(t, "docs/operations/monitoring.md")
	alerts := regexp.MustCompile(`- alert: (\w+)`).FindAllStringSubmatch(readText(t, "deploy/alerts.yaml"), -1)
	require.NotEmpty(t, alerts)
	for _, alert := range alerts {
		assert.True(t, strings.Contains(tests, "alertname: "+alert[1]+"\n"), "%s has no test", alert[1])
		assert.True(t, strings.Contains(page, "`"+alert[1]+"`"), "%s is not in the manual", alert[1])
	}
}
