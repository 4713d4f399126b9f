package compat

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/test/tier"
)

// AI processes and daemons of the latest release can be in one cluster with today's. So what they say keeps its meaning, and
// BusProtocol tells them apart if there is more.
func TestBusProtocolRisesWithItsMessages(t *testing.T) {
	tier.Integration(t)
	require.NoError(t, fits(protocolOf(t, must(t, latest().source)), protocolOf(t, "../../..")))
}

func protocolOf(t *testing.T, src string) string {
	t.Helper()
	page, err := os.ReadFile(filepath.Join(src, "docs/protocol.md"))
	require.NoError(t, err)
	return string(page)
}

// fits compares the bus protocol of two releases, by their docs/protocol.md, which is made from the code.
func fits(old, now string) error {
	was, is := busVersion(old), busVersion(now)
	before, after := busLayouts(old), busLayouts(now)
	var broken, added []string
	for _, name := range slices.Sorted(maps.Keys(before)) {
		change := fmt.Sprintf("%s: was %s, is %s", name, before[name], cmp.Or(after[name], "gone"))
		switch {
		case after[name] == before[name]:
		case strings.HasPrefix(after[name], strings.TrimSuffix(before[name], "]")+", "), before[name] == "[]" && after[name] != "":
			added = append(added, change)
		default:
			broken = append(broken, change)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(after)) {
		if _, had := before[name]; !had {
			added = append(added, name+": new")
		}
	}
	switch {
	case len(broken) > 0: // nothing translates between versions, so a higher BusProtocol does not help
		return fmt.Errorf("processes of the release would be misunderstood: keep their messages and numbers, and add members only at the end, "+
			"as optional ones:\n%s", strings.Join(broken, "\n"))
	case is < was || is > was+1:
		return fmt.Errorf("BusProtocol (wire/bus.go) is %d, and was %d in the release: it rises by one at most", is, was)
	case is == was && len(added) > 0:
		return fmt.Errorf("daemons say more to each other than in the release: set BusProtocol (wire/bus.go) to %d, "+
			"and see that both releases understand each other (FROM=%s make chaos):\n%s", was+1, latest(), strings.Join(added, "\n"))
	}
	return nil
}

var busVersionInPage = regexp.MustCompile("`BusProtocol` is (\\d+)")

// busVersion is 0 for the first release, which had none.
func busVersion(page string) int {
	m := busVersionInPage.FindStringSubmatch(page)
	if m == nil {
		return 0
	}
	n, _ := strconv.Atoi(m[1]) // digits
	return n
}

var (
	layoutInPage = regexp.MustCompile(`(?m)^### (.+)$|^    (\[.*\])$`)
	numberInPage = regexp.MustCompile(`(?m)^\| ([^|]+ \| [^|]+) \|`)
	wordOfLayout = regexp.MustCompile(`\b[A-Z]\w+`)
)

// busLayouts lists what is sent between daemons: messages, packets and the structs inside of them, each with its members, and numbers with
// their meaning. What passes between an agent and its clients, or stays within a process, is left out.
func busLayouts(page string) map[string]string {
	all, parts := map[string]string{}, map[string]string{}
	for _, chapter := range strings.Split(page, "\n# ") {
		into := all
		switch title, _, _ := strings.Cut(chapter, "\n"); title {
		case "Messages":
			chapter, _, _ = strings.Cut(chapter, "\n## inputs\n")
		case "Packets between directors":
		case "Parts":
			into = parts
		case "Codes", "Small numbers":
			for _, m := range numberInPage.FindAllStringSubmatch(chapter, -1) {
				all[m[1]] = title
			}
			continue
		default:
			continue
		}
		name := ""
		for _, m := range layoutInPage.FindAllStringSubmatch(chapter, -1) {
			if m[1] != "" {
				name = m[1]
			} else {
				into[name] = m[2]
			}
		}
	}
	for layouts := slices.Collect(maps.Values(all)); len(layouts) > 0; layouts = layouts[1:] {
		for _, name := range wordOfLayout.FindAllString(layouts[0], -1) {
			if part, ok := parts[name]; ok && all[name] == "" {
				all[name] = part
				layouts = append(layouts, part)
			}
		}
	}
	return all
}

// The comparison notices each kind of change, and none of what clients are told.
func TestChangedBusMessageIsNoticed(t *testing.T) {
	now := protocolOf(t, "../../..")
	require.Greater(t, len(busLayouts(now)), 200)
	require.NoError(t, fits(now, now))
	for _, c := range []struct {
		was, is, noticed string
		addition         bool // which a higher BusProtocol allows
	}{
		{"\n### 2044 GetLocation\n", "\n### 2045 GetLocation\n", "2044 GetLocation: was ", false},
		{"ask bool, again bool", "again bool, ask bool", "7 BusBeat: was [source Source, ask bool, again bool", false},
		{"seq uint64, taken uint64", "seq uint64, taken uint32", "Source: was ", false},
		{"| 1 | NoObject |", "| 1 | NoSuchObject |", "1 | NoObject: was Codes, is gone", false},
		{"ask bool, again bool]", "ask bool, again bool, more bool]", "7 BusBeat: was ", true},
		{"\n### 2044 GetLocation\n", "\n### 9999 New\n\n    [do id]\n\n### 2044 GetLocation\n", "9999 New: new", true},
		{"| 1 | NoObject |", "| 999 | New | new |\n| 1 | NoObject |", "999 | New: new", true},
		{"### 5 ClientHeartbeat", "### 6 ClientHeartbeat", "", false},
	} {
		require.Contains(t, now, c.was)
		changed := strings.Replace(now, c.was, c.is, 1)
		if c.noticed == "" {
			require.NoError(t, fits(now, changed))
			continue
		}
		require.ErrorContains(t, fits(now, changed), c.noticed, c.was)
		risen := func(by int) string {
			return busVersionInPage.ReplaceAllLiteralString(changed, fmt.Sprintf("`BusProtocol` is %d", busVersion(now)+by))
		}
		if !c.addition {
			require.ErrorContains(t, fits(now, risen(1)), c.noticed)
			continue
		}
		require.NoError(t, fits(now, risen(1)))
		require.ErrorContains(t, fits(now, risen(2)), "it rises by one at most")
	}
}
