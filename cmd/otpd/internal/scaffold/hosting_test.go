package scaffold

import (
	"path"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestTemplatesAreReadyForHosting(t *testing.T) {
	const fromRoot = `location\.origin|(from |import\(|fetch\(|src=|href=)['"]/`

	for _, template := range Names() {
		files, err := templateFiles(template)
		require.NoError(t, err)
		files = renamed(files, template, "example.com/ann/fun/v2")

		require.Contains(t, string(files["fun.service"]), "ExecStart=/opt/fun/fun\n", template)
		require.Contains(t, string(files["otpd.yaml"]), "\n# backup_to: s3://my-bucket/fun\n", template)
		require.Regexp(t, `type=cache,target=\S+go-build \\\n.* go build`, string(files["Dockerfile"]), template)

		for name, text := range files {
			if slices.Contains([]string{".html", ".js", ".ts", ".tsx"}, path.Ext(name)) {
				require.NotRegexp(t, fromRoot, string(text), "%s: %s would fail below a path", template, name)
			}
		}
	}
}
