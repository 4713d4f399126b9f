package backup

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"
)

// The tests cannot build an image, so they read what the Dockerfiles install.
func TestTheImagesHaveProgramsForTheUsualServers(t *testing.T) {
	files, err := filepath.Glob("../../../cmd/otpd/internal/scaffold/templates/*/Dockerfile")
	require.NoError(t, err)
	require.NotEmpty(t, files)
	client := regexp.MustCompile(` postgresql(\d+)-client`)

	for _, file := range append(files, "../../../deploy/Dockerfile") {
		text, err := os.ReadFile(file)
		require.NoError(t, err)

		installed := map[int]programs{}
		for _, match := range client.FindAllStringSubmatch(string(text), -1) {
			major, err := strconv.Atoi(match[1])
			require.NoError(t, err)

			dir := "/usr/libexec/postgresql" + match[1] // where Alpine's package puts the programs
			require.True(t, slices.ContainsFunc(versionFolders, func(pattern string) bool {
				found, _ := filepath.Match(pattern, dir)
				return found
			}), dir)
			installed[major] = programs{dir, major}
		}

		for server := 13; server <= 18; server++ {
			_, err := programsToDump(installed, server)
			require.NoError(t, err, file)
		}
	}
}
