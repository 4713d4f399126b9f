package main

import (
	"debug/elf"
	"encoding/binary"
	"io"
	"net"
	"net/netip"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/rig/relay"
	"github.com/otpd/otpd/internal/rig/tier"
)

func csharpPage(t *testing.T) string {
	page, err := os.ReadFile("../../docs/games/csharp.md")
	require.NoError(t, err)
	return string(page)
}

func TestCSharpPageShowsItsExample(t *testing.T) {
	example, err := os.ReadFile("../../clients/csharp/example/Player.cs")
	require.NoError(t, err)
	require.Contains(t, csharpPage(t), string(example))
}

// The page's commands pack the library, and build a client from that package. Players then see each other walk:
// without the native library, with it, without UDP, and with a library that does not load. The Unity sample plays, too.
func TestCSharpPage(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	find := exec.Command("bash", "../../scripts/csharp.sh", "dotnet")
	find.Stderr = os.Stderr
	out, err := find.Output()
	require.NoError(t, err)
	dotnet := strings.TrimSpace(string(out))
	blocks := regexp.MustCompile("(?s)```sh\n(.*?)```").FindAllStringSubmatch(csharpPage(t), -1)
	require.Len(t, blocks, 3)

	p := newProject(t, "world")
	p.develop("otpd dev")
	checkout := t.TempDir() // packing writes bin and obj
	require.NoError(t, os.CopyFS(filepath.Join(checkout, "clients/csharp"), os.DirFS("../../clients/csharp")))
	config := `<configuration><packageSources><clear/></packageSources></configuration>`
	for _, dir := range []string{checkout, p.dir} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, "nuget.config"), []byte(config), 0o666))
	}
	build := exec.CommandContext(t.Context(), "bash", "-ec", blocks[1][1]+buildUnitySample)
	build.Dir = p.dir
	build.Env = append(os.Environ(), "OTPD="+checkout, "NUGET_PACKAGES="+t.TempDir(),
		"PATH="+strings.Join([]string{filepath.Dir(dotnet), filepath.Dir(otpd(t)), os.Getenv("PATH")}, string(filepath.ListSeparator)),
		"DOTNET_CLI_TELEMETRY_OPTOUT=1", "DOTNET_CLI_WORKLOAD_UPDATE_NOTIFY_DISABLE=true", "DOTNET_GENERATE_ASPNET_CERTIFICATE=false",
		"DOTNET_SYSTEM_GLOBALIZATION_INVARIANT=1", "MSBUILDDISABLENODEREUSE=1", "UseSharedCompilation=false", "TreatWarningsAsErrors=true")
	out, err = build.CombinedOutput()
	require.NoError(t, err, "%s", out)

	env := []string{"DOTNET_SYSTEM_GLOBALIZATION_INVARIANT=1"}
	start(t, env, dotnet, filepath.Join(checkout, "sample/Otpd.Unity.Tests.dll"), p.url).succeeds()

	dll := filepath.Join(p.dir, strings.Fields(blocks[2][1])[1])
	join := func(address, carrier string) *process {
		player := start(t, env, dotnet, dll, address)
		player.until(func() bool { return strings.Contains(player.out.String(), "I am") }, "its own avatar")
		require.Contains(t, player.out.String(), "Connected by "+carrier)
		return player
	}
	players := []*process{join(p.url, "websocket")}

	out, err = exec.CommandContext(t.Context(), "bash", "../../scripts/native.sh", filepath.Dir(dll)).CombinedOutput()
	require.NoError(t, err, "%s", out)
	for _, carrier := range []string{"quic", "websocket"} {
		players = append(players, join(onlyByCarrier(t, p.url, carrier), carrier))
	}

	makeForeign(t, filepath.Join(filepath.Dir(dll), "libotpd.so"))
	players = append(players, join(p.url, "websocket"))

	walks := regexp.MustCompile(`I see guest#\w+ at x=[1-9]`)
	for _, player := range players {
		player.until(func() bool { return walks.MatchString(player.out.String()) }, "%v", walks)
	}
	p.interrupt()
}

// buildUnitySample follows the page's commands, which have generated Game.cs.
const buildUnitySample = `
cp client/Game.cs "$OTPD/clients/csharp/unity"
dotnet build "$OTPD/clients/csharp/unity" --output "$OTPD/sample"
`

// onlyByCarrier returns an address that leads to a server, and at which the other carrier gets no answer.
func onlyByCarrier(t *testing.T, server, carrier string) string {
	to, err := url.Parse(server)
	require.NoError(t, err)
	port, err := relay.Listen(netip.MustParseAddr("127.0.0.1"), 0)
	require.NoError(t, err)

	r := relay.New(port, relay.Path{
		To:     "127.0.0.1:" + to.Port(),
		Divert: func(relay.Fault, bool, []byte, func()) bool { return carrier != "quic" },
		Intercept: func(near net.Conn) bool {
			if carrier == "quic" {
				_, _ = io.Copy(io.Discard, near) // until the client gives up
			}
			return carrier == "quic"
		},
	})
	t.Cleanup(r.Close)
	return port.Addr()
}

// makeForeign replaces an ELF library by one that claims to be for another processor.
func makeForeign(t *testing.T, library string) {
	const machineOffset = 18

	file, err := os.ReadFile(library)
	require.NoError(t, err)
	binary.LittleEndian.PutUint16(file[machineOffset:], uint16(elf.EM_SPARC))

	require.NoError(t, os.Remove(library)) // players have mapped it
	require.NoError(t, os.WriteFile(library, file, 0o666))
}
