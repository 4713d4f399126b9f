package compat

import (
	"cmp"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/rig/tier"
)

// AI processes of the latest release join today's daemons. So what they send and receive only grows, and BusProtocol rises when it does.
// It also rises with what only daemons exchange, for which frozen_test.go has the rules.
func TestBusProtocolRisesWithItsMessages(t *testing.T) {
	tier.Integration(t)
	require.NoError(t, fits(protocolOf(t, must(t, latest().source)), protocolOf(t, "../../..")))
}

func protocolOf(t *testing.T, src string) string {
	t.Helper()
	page, err := os.ReadFile(firstOf(t, src, "docs/games/protocol.md", "docs/protocol.md"))
	require.NoError(t, err)
	return string(page)
}

// amongDaemons are the messages that never reach an AI process, not even by a channel that it shares or in a will. Those that are in
// a world file must stay readable there (world_test.go).
var amongDaemons = strings.Fields(`
	LocationAck Probe Probed AskAIEntered ChildrenHere ChildrenKnown AskChildren Replica LogRecord LogAck Order TakeSessions MoveSessions SendSessions TickEnd
	AdoptSession OfferHeir CutOff ClaimSession Mute Maintenance
	Handover LocalAIs OlderAIs AgentSynced Ejected
	Freeze Frozen Thaw Thawed PrepareBundle BundlePrepared DecideBundle BundleApplied AskBundle BundleHeard
	Prepare Vote Decision DecisionDone AskDecision DecisionHeard DBCommit DBCommitted OpenTransaction
	DBWriteAll DBWritten DBWentBack DBHeld DBWorked DBSchemaIs AskParts PartsSent DBGrid`)

func isAmongDaemons(heading string) bool {
	_, name, _ := strings.Cut(heading, " ")
	return slices.Contains(amongDaemons, name)
}

// The library of the latest release names none of those messages.
func TestAIsKnowNothingOfWhatIsAmongDaemons(t *testing.T) {
	tier.Integration(t)
	named, files := regexp.MustCompile(`\bwire\.(`+strings.Join(amongDaemons, "|")+`)\b`), 0
	for _, dir := range []string{"ai", "uberdog", "internal/repository"} {
		require.NoError(t, filepath.WalkDir(filepath.Join(must(t, latest().source), dir), func(path string, _ fs.DirEntry, err error) error {
			if err != nil || filepath.Ext(path) != ".go" || strings.HasSuffix(path, "_test.go") {
				return err
			}
			text, err := os.ReadFile(path)
			require.Empty(t, string(named.Find(text)), path)
			files++
			return err
		}))
	}
	require.Greater(t, files, 50)
}

// fits compares the protocols of two releases, by their docs/protocol.md, which is made from the code.
func fits(old, now string) error {
	before, after, ofAIs := busLayouts(old, true), busLayouts(now, true), busLayouts(old, false)
	var broken, grown, internal []string
	for _, name := range slices.Sorted(maps.Keys(before)) {
		change := fmt.Sprintf("%s: was %s, is %s", name, before[name], cmp.Or(after[name], "gone"))
		switch {
		case after[name] == before[name]:
		case ofAIs[name] == "":
			internal = append(internal, change)
		case strings.HasPrefix(after[name], strings.TrimSuffix(before[name], "]")+", "), before[name] == "[]" && after[name] != "":
			grown = append(grown, change)
		default:
			broken = append(broken, change)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(after)) {
		switch _, had := before[name]; {
		case !had && isAmongDaemons(name):
			internal = append(internal, name+": new")
		case !had:
			grown = append(grown, name+": new")
		}
	}
	if len(broken) > 0 { // nothing translates between versions, so a higher BusProtocol does not help
		return fmt.Errorf("AI processes of the release would be misunderstood: keep their messages and numbers, and add members only at the end, "+
			"as optional ones:\n%s", strings.Join(broken, "\n"))
	}
	return rises("BusProtocol", old, now, slices.Concat(grown, internal))
}

// rises checks that a version is one more than in the release if there are changes, and never more than that.
func rises(protocol, old, now string, changes []string) error {
	switch was, is := versionOf(protocol, old), versionOf(protocol, now); {
	case is < was || is > was+1:
		return fmt.Errorf("%s (wire/level.go) is %d, and was %d in the release: it rises by one at most",
			protocol, is, was)
	case is == was && len(changes) > 0:
		return fmt.Errorf("messages are not those of the release: set %s (wire/level.go) to %d, "+
			"and see that both releases understand each other (FROM=%s make chaos):\n%s",
			protocol, was+1, latest(), strings.Join(changes, "\n"))
	}
	return nil
}

func versionInPage(protocol string) *regexp.Regexp {
	return regexp.MustCompile("`" + protocol + "` is (\\d+)")
}

// versionOf is 0 for a release that had none.
func versionOf(protocol, page string) int {
	m := versionInPage(protocol).FindStringSubmatch(page)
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

// busLayouts lists what is sent between processes: messages, packets and the structs inside of them, each with its members, and numbers with
// their meaning. What passes between an agent and its clients, or stays within a process, is left out, and so is
// what is among daemons, unless it is asked for.
func busLayouts(page string, daemons bool) map[string]string {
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
			} else if daemons || !isAmongDaemons(name) {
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
	require.Greater(t, len(busLayouts(now, true)), 200)
	require.NoError(t, fits(now, now))
	for _, c := range []struct {
		was, is, noticed string
		allowedBy        string // the version that allows it by rising
	}{
		{"\n### 2044 GetLocation\n", "\n### 2045 GetLocation\n", "2044 GetLocation: was ", ""},
		{"ask bool, again bool", "again bool, ask bool", "7 BusBeat: was [source Source, ask bool, again bool", ""},
		{"seq uint64, taken uint64", "seq uint64, taken uint32", "Source: was ", ""},
		{"| 1 | NoObject |", "| 1 | NoSuchObject |", "1 | NoObject: was Codes, is gone", ""},
		{"ask bool, again bool]", "ask bool, again bool, more bool]", "7 BusBeat: was ", "BusProtocol"},
		{"\n### 2044 GetLocation\n", "\n### 9999 New\n\n    [do id]\n\n### 2044 GetLocation\n", "9999 New: new", "BusProtocol"},
		{"| 1 | NoObject |", "| 999 | New | new |\n| 1 | NoObject |", "999 | New: new", "BusProtocol"},
		{"\n### 5016 Probe\n", "\n### 9999 Probe\n", "5016 Probe: was ", "BusProtocol"},
		{"### 5 ClientHeartbeat", "### 6 ClientHeartbeat", "", ""},
	} {
		require.Contains(t, now, c.was)
		changed := strings.Replace(now, c.was, c.is, 1)
		if c.noticed == "" {
			require.NoError(t, fits(now, changed))
			continue
		}
		require.ErrorContains(t, fits(now, changed), c.noticed, c.was)
		risen := func(by int) string {
			p := cmp.Or(c.allowedBy, "BusProtocol")
			return versionInPage(p).ReplaceAllLiteralString(changed, fmt.Sprintf("`%s` is %d", p, versionOf(p, now)+by))
		}
		if c.allowedBy == "" {
			require.ErrorContains(t, fits(now, risen(1)), c.noticed)
			continue
		}
		require.NoError(t, fits(now, risen(1)))
		require.ErrorContains(t, fits(now, risen(2)), "it rises by one at most")
	}
}
