package layout

import (
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// The modules that games link, by what they import. Adding one makes every game larger: say why in docs/development/dependencies.md.
var (
	busModules = []string{
		"github.com/google/uuid", "github.com/klauspost/compress", "github.com/nats-io/nats.go", "github.com/nats-io/nkeys",
		"github.com/nats-io/nuid", "golang.org/x/crypto", "golang.org/x/sys",
	}
	clientModules = []string{
		"github.com/dunglas/httpsfv", "github.com/google/uuid", "github.com/quic-go/qpack", "github.com/quic-go/quic-go",
		"github.com/quic-go/webtransport-go", "golang.org/x/crypto", "golang.org/x/net", "golang.org/x/sys", "golang.org/x/text",
	}
	accountModules = []string{"github.com/mtibben/confusables", "golang.org/x/text"}
	openIDModules  = []string{"github.com/coreos/go-oidc/v3", "github.com/go-jose/go-jose/v4", "golang.org/x/oauth2"}
)

func TestGamesLinkOnlyTheirModules(t *testing.T) {
	for imports, allowed := range map[string][]string{
		"./ai/... ./uberdog ./uberdog/auth ./uberdog/sessions": busModules,
		"./uberdog/auth/accounts ./uberdog/auth/steam":         slices.Concat(busModules, accountModules),

		"./uberdog/...": slices.Concat(busModules, accountModules, openIDModules),
		"./client":      clientModules,
		"./otpdtest":    slices.Concat(busModules, clientModules, accountModules),
	} {
		list := exec.Command("go", "list", "-deps", "-f", "{{with .Module}}{{if not .Main}}{{.Path}}{{end}}{{end}}")
		list.Args, list.Dir = append(list.Args, strings.Fields(imports)...), root(t)
		out, err := list.Output()
		require.NoError(t, err)
		linked := slices.Compact(slices.Sorted(strings.FieldsSeq(string(out))))
		require.Contains(t, linked, "github.com/google/uuid")
		require.Subset(t, allowed, linked, "%s links a module that it did not need before", imports)
	}
}
