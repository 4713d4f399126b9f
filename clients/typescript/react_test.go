package typescript

import (
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/rig/tier"
	"github.com/otpd/otpd/wire"
)

// bundleHooks returns the path of a module with test/hooks.ts, the compiled hooks, and React's development build.
func bundleHooks(t *testing.T) string {
	tier.Integration(t)
	dir := t.TempDir()
	require.NoError(t, os.CopyFS(dir, Package))

	for _, name := range []string{"package-lock.json", "test/hooks.ts"} {
		text, err := os.ReadFile(name)
		require.NoError(t, err)
		require.NoError(t, os.WriteFile(filepath.Join(dir, filepath.Base(name)), text, 0o600))
	}

	build := exec.CommandContext(t.Context(), "sh", "-ec", `
		npm ci --silent --no-audit --no-fund --prefer-offline
		node_modules/.bin/esbuild --bundle --format=esm --outfile=hooks.mjs`)
	build.Dir = dir
	build.Stdin = strings.NewReader(`export * from './hooks.ts'; export { createRoot } from 'react-dom/client'`)

	out, err := build.CombinedOutput()
	require.NoError(t, err, "%s", out)
	return filepath.Join(dir, "hooks.mjs")
}

func TestHooksRenderOncePerChange(t *testing.T) {
	t.Parallel()
	version := do.Version{Inc: 1}
	frames := map[string]wire.Frame{
		"walk":        &wire.ClientUpdate{Alias: 1, Field: 0, Value: []byte{7}},
		"earn":        &wire.ClientUpdate{Alias: 1, Field: 2, Value: []byte{4}},
		"other comes": &wire.ClientEnter{Alias: 2, DO: do.WellKnown(2), Version: version, Fields: fields.EmptyMap()},
		"other walks": &wire.ClientUpdate{Alias: 2, Field: 0, Value: []byte{8}},
		"other jumps": &wire.ClientUpdate{Alias: 2, Field: 0, Value: []byte{99}},
		"own leaves":  &wire.ClientLeaveOwner{Alias: 1},
		"other is given": &wire.ClientEnterOwner{
			Alias: 2, DO: do.WellKnown(2), Version: version, Fields: fields.Map{0x82, 0, 99, 2, 5},
		},
	}

	var got []string
	scripted(t, frames, `
globalThis.navigator ??= { userAgent: '' }
const { probes, createRoot } = await import(`+strconv.Quote(bundleHooks(t))+`)

// The components draw nothing, so React needs only this much of a page.
globalThis.window = { HTMLIFrameElement: class {} }
const root = createRoot({ nodeType: 1, tagName: 'DIV', addEventListener() {}, ownerDocument: null })

const renders = [], got = []
console.error = warning => renders.push(String(warning))
async function note(step) {
  for (let i = 0; i < 10; i++) await turn()
  got.push([step + ':', ...renders.splice(0).sort()].join(' '))
}

root.render(probes(world, render => renders.push(render)))
await note('mount')
for (const step of ['walk', 'earn', 'other comes', 'other walks', 'other jumps', 'own leaves', 'other is given']) {
  await say(step)
  await note(step)
}
root.unmount()
return got`, &got)

	require.Equal(t, []string{
		`mount: count=1 high=[] object=3 own={"mine":[3]} unconnected=[null,[],null] whole=1`,
		`walk: whole=7`,
		`earn: object=4 own={"mine":[4]} whole=7`,
		`other comes: count=2`,
		`other walks:`,
		`other jumps: high=["#2"]`,
		`own leaves: count=1 object=undefined own=undefined whole=undefined`,
		`other is given: own={"mine":[5]} whole=99`,
	}, got)
}
