package version

import (
	"os"
	"regexp"
	"runtime/debug"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/mod/semver"
)

func TestChangelogAndPackagesHaveTheSameNumber(t *testing.T) {
	const inJSON = `(?m)^  "version": "(.*)"`
	for file, pattern := range map[string]string{
		"CHANGELOG.md":                         `(?m)^## (\S+)`,
		"clients/csharp/Otpd.csproj":           `<Version>(.*)</Version>`,
		"clients/csharp/package/package.json":  inJSON,
		"clients/python/pyproject.toml":        `(?m)^version = "(.*)"`,
		"clients/typescript/package.json":      inJSON,
		"clients/typescript/package-lock.json": inJSON,
	} {
		text, err := os.ReadFile("../../../" + file)
		require.NoError(t, err)

		first := regexp.MustCompile(pattern).FindSubmatch(text)
		require.NotNil(t, first, "%s has no version", file)
		assert.Equal(t, Number, string(first[1]), file)
	}
}

func TestDescribeNamesTheReleaseAndTheBuild(t *testing.T) {
	const tag = "v" + Number
	const pseudo = "v0.4.1-0.20270101000000-0123456789ab"
	commit := []debug.BuildSetting{{Key: "vcs", Value: "git"}, {Key: "vcs.revision", Value: "0123abc"}}

	assert.Equal(t, tag, Describe(nil))
	assert.Equal(t, tag, Describe(&debug.BuildInfo{Main: debug.Module{Version: "(devel)"}}))
	assert.Equal(t, tag, Describe(&debug.BuildInfo{Main: debug.Module{Version: tag}}))
	assert.Equal(t, tag+" "+pseudo, Describe(&debug.BuildInfo{Main: debug.Module{Version: pseudo}}))
	assert.Equal(t, tag+" 0123abc", Describe(&debug.BuildInfo{Main: debug.Module{Version: pseudo}, Settings: commit}))
}

// Git merges the changelog by union, which keeps both forms of a heading that was changed, and reports no conflict.
func TestChangelogHasOneNumberedHeadingForEachRelease(t *testing.T) {
	text, err := os.ReadFile("../../../CHANGELOG.md")
	require.NoError(t, err)

	newer := ""
	for _, heading := range regexp.MustCompile(`(?m)^## (\S+).*`).FindAllStringSubmatch(string(text), -1) {
		tag := "v" + heading[1]
		require.Equal(t, tag, semver.Canonical(tag), "%q does not begin with a release's number", heading[0])
		if newer != "" {
			require.Negative(t, semver.Compare(tag, newer), "%q follows %s", heading[0], newer)
		}
		newer = tag
	}
	require.Equal(t, "v0.7.0", newer)
}
