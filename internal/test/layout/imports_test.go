package layout

import (
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

const module = "github.com/otpd/otpd"

// importMap says what each folder may import of this module: folder, colon, what it may import, and after # why.
// The first line that fits a package holds for it. "a/..." is a and everything below it; "*" is everything.
// The packages of one line may import each other, and what is below them. Files of tests are exempt.
//
//nolint:lll // a rule is one line
const importMap = `
# The folders of internal, from the bottom up. ARCHITECTURE.md says what belongs into each.
internal/sys/...             :                          # knows nothing of otpd
internal/messagekind/...     :                          # package do imports it
internal/class/...           : internal/messagekind do fields # the machinery around package do, which imports a part of it
internal/tiledmap/...        : tiles                    # reads maps with the standard library
internal/rules/...           : internal/class/... internal/sys/... wire do fields # what several roles agree on, and no role
internal/stored/...          : internal/rules/... internal/messagekind internal/class/... internal/sys/... wire do fields # the meaning of rows, in any database
internal/transport/...       : internal/sys/... wire do fields # frames, no session
internal/web/...             : messagedirector internal/rules/... internal/sys/... wire do # HTTP, also between daemons and AI processes
internal/repository/...      : internal/stored/... internal/rules/... internal/messagekind internal/class/... internal/sys/... wire do fields # pure cores: no transport, no role
internal/operator/...        : database internal/stored/... internal/rules/... internal/class/... internal/sys/... wire do fields # works without a daemon
internal/admin/...           : stateserver clientagent database/... uberdog/auth internal/operator/... internal/transport messagedirector internal/stored/... internal/rules/... internal/class/... internal/sys/... wire do do/dc fields # looks into every role
internal/daemon/...          : stateserver clientagent database/... ai clients/typescript internal/admin/... internal/operator/... internal/repository/... internal/web/... internal/transport/... messagedirector/... internal/stored/... internal/rules/... internal/class/... internal/sys/... wire do do/dc fields # wires the roles together
internal/commands/...        : database/... internal/daemon/... internal/admin internal/operator/... internal/transport internal/stored/... internal/sys/... wire do # commands of otpd and of a game's program
internal/rig/...             : stateserver clientagent database internal/transport messagedirector internal/stored/... internal/sys/... wire do fields # needs neither a daemon nor a game
internal/test/...            : *                        # tests may look anywhere

# The public packages.
fields              :                                   # value types are vocabulary for everybody
do/internal/lex     : internal/class/decl fields        # tokens, for both parsers of schemas
do                  : internal/class/bridge internal/class/tracking internal/class/shadow internal/class/decl internal/messagekind fields # ids, channels, classes, schema: no message, no role
do/dc               : internal/class/... do do/internal/lex fields         # reads .dc files into a schema, and writes its Go
wire                : internal/class/... do fields                         # the protocol in one place, for both ends
link                : internal/transport/... wire            # the same listeners and connections, for servers of one's own
messagedirector/... : internal/rules/... internal/sys/... wire do fields # routes by channel: knows no game and no role
stateserver/...     : messagedirector internal/stored/... internal/rules/... internal/class/... internal/sys/... wire do fields # siblings meet on channels, never by import
clientagent/...     : messagedirector internal/transport internal/rules/... internal/class/... internal/sys/... wire do do/dc fields # the same
database/...        : messagedirector internal/stored/... internal/rules/... internal/class/... internal/sys/... wire do fields # the same
ai                  : internal/repository/... internal/web/... messagedirector internal/stored/... internal/class/... internal/sys/... wire do fields # joins the cluster's bus; no server role
ai/jobs             : ai internal/repository/... internal/stored/crashes internal/class/... internal/sys/... wire do fields # durable jobs; the repository says what a run has done
ai/boards           : ai internal/repository/aicore internal/repository/aicore/scorekeeper internal/stored/scores do # leaderboards; operators share the code of their rows
ai/groups           : ai do                             # groups of accounts, as a game could have written them
ai/matchmaking      :                                   # one pure function
tracing             : ai internal/repository/aicore internal/rules/... wire do # OpenTelemetry, for otpd and the games that import it
client              : internal/repository/... internal/transport internal/class/... internal/sys/... wire do fields # a game client carries no bus and no server
uberdog/...         : ai internal/operator/... internal/repository internal/repository/aicore internal/repository/loop internal/stored/... internal/class/... internal/sys/... wire do fields # global objects, served by an AI process
tables              : ai client internal/operator/... internal/repository/... internal/web/devlink internal/class/... wire do # a game's data from spreadsheets; operators share the code of its files and rows
calendar            :                                   # dates, for a game's classes and its server
tiles               :                                   # geometry, for a game's server and its Go clients
tiles/tiled         : internal/tiledmap tiles           # what games need of a map
migrate             : internal/stored/... do            # a game's steps: links no database
server              : ai messagedirector internal/operator/tablestore internal/commands internal/daemon/... internal/repository internal/web/... internal/stored/... internal/sys/... do # a game's main, and the daemon in its process
otpdtest/internal/... : internal/repository/loop wire do # what chaos needs of a world
otpdtest/chaos      : otpdtest/... server ai ai/jobs client database uberdog/auth internal/operator/when internal/rules/secret internal/rig/shrink internal/repository/... internal/stored/... internal/messagekind internal/class/... wire do fields # apart from otpdtest, which must not link the server
otpdtest/steptest   : clients/typescript internal/rig/tier do do/dc fields # runs a client's step beside the server's
otpdtest            : uberdog/auth ai client clientagent database stateserver internal/rig/... internal/operator/... internal/repository/... internal/web/... internal/stored/... internal/class/... internal/sys/... wire do fields # a world in a game's test: every role
clients/...         :                                   # carry files

# The programs.
examples/...        : link server calendar tables do migrate tiles/... ai ai/boards ai/jobs ai/groups client clients/typescript uberdog/...  # a game needs only what games import
cmd/otpd/internal/scaffold/templates/... : calendar tables do ai ai/boards ai/matchmaking server tiles/... uberdog/... wire # a game needs only what games import
cmd/...             : *                                 # the commands
bench/...           : *                                 # the comparison with Colyseus
`

// usersCode narrows the rule of internal/test for the packages that stand for what users write.
const usersCode = `
internal/test/economy      : ai do
internal/test/compat/...   : ai ai/boards ai/jobs client server uberdog/... wire do fields
`

// externalMap says which packages may import a module from outside: what is not named here is free.
//
//nolint:lll // a rule is one line
const externalMap = `
github.com/nats-io/nats-server : messagedirector/natsserver                            # whoever imports it links the whole server
github.com/nats-io        : messagedirector/... internal/daemon/... cmd/... internal/test/sim/... # one carrier between processes
github.com/quic-go        : internal/rig/leanlink internal/transport/... clientagent/... client/... internal/daemon/... cmd/... internal/test/sim/... # the client link only
github.com/jackc/pgx      : database/... internal/rig/testpg internal/daemon/... cmd/...                       # SQL stays behind database.Backend
modernc.org/sqlite        : database/... internal/daemon/... cmd/...                                       # SQL stays behind database.Backend
modernc.org/libc          : database/sqldb                                                                 # only to call what the driver does not offer
github.com/alecthomas/kong : server internal/commands/... internal/daemon/... cmd/...                              # flags are the command's
go.opentelemetry.io       : tracing                                                                        # with gRPC and protobuf: nobody else links them
github.com/coreos/go-oidc : uberdog/auth/oidc # only games with OpenID Connect link it
github.com/minio          : internal/daemon/backup/bucket internal/rig/tests3 # clients never reach a bucket
filippo.io/age            : internal/daemon/backup/bucket # the same
github.com/prometheus     : internal/daemon/... cmd/...                                                    # cores count in plain integers
`

// allowedOutside lists, for the packages at the bottom, all that they may import from outside the standard library.
const allowedOutside = `
fields : github.com/vmihailenco/msgpack                 # imports only the standard library and msgpack
do     : github.com/google/uuid                         # the DoID is a UUID
wire   :                                                # nothing between the bytes and us
`

// never lists what no change of importMap may bring about, over any number of steps.
const never = `
client              : messagedirector                 # a game client carries no bus
ai                  : stateserver clientagent database messagedirector/natsserver # an AI needs no server role
client              : stateserver clientagent database
ai                  : internal/repository/clientcore
client              : internal/repository/aicore/... internal/stored/...
cmd/libotpd/...     : internal/repository/aicore/... internal/stored/...
internal/repository : internal/repository/aicore internal/repository/clientcore internal/stored/...
internal/repository/... : stateserver clientagent database messagedirector internal/transport
internal/repository/loop       : internal/repository internal/stored/... internal/rules/... # the loop knows no objects
internal/repository/aicore     : internal/repository/clientcore
internal/repository/clientcore : internal/repository/aicore
uberdog/...         : stateserver clientagent database
migrate             : database
stateserver         : clientagent database ai client uberdog
clientagent         : stateserver database ai client uberdog
database            : stateserver clientagent ai client uberdog
messagedirector/... : stateserver clientagent database ai client uberdog internal/repository
server              : uberdog/auth/oidc internal/rig/...
cmd/...             : internal/test/...
bench/...           : internal/test/...
wire                : messagedirector
do                  : wire
fields              : do
`

// rule is one line of the texts above.
type rule struct {
	pattern string
	names   []string
	reason  string
}

func parseRules(t *testing.T, text string) []rule {
	t.Helper()
	var rules []rule
	for line := range strings.Lines(text) {
		line, reason, _ := strings.Cut(strings.TrimSpace(line), "#")
		pattern, names, ok := strings.Cut(line, ":")
		if strings.TrimSpace(line) == "" {
			continue
		}
		require.True(t, ok, "rule without a colon: %s", line)
		rules = append(rules, rule{strings.TrimSpace(pattern), strings.Fields(names), strings.TrimSpace(reason)})
	}
	return rules
}

// fits tells whether a package, by its path below the module, is meant by a pattern.
func fits(pattern, path string) bool {
	if pattern == "*" {
		return true
	}
	if root, ok := strings.CutSuffix(pattern, "/..."); ok {
		return path == root || strings.HasPrefix(path, root+"/")
	}
	return path == pattern
}

func ruleFor(rules []rule, path string) (rule, bool) {
	i := slices.IndexFunc(rules, func(r rule) bool { return fits(r.pattern, path) })
	if i < 0 {
		return rule{}, false
	}
	return rules[i], true
}

// brokenImports returns a line for each import within the module that the map does not allow.
func brokenImports(rules []rule, packages map[string]*pkg) (broken []string) {
	for _, path := range sortedPaths(packages) {
		r, ok := ruleFor(rules, path)
		if !ok {
			broken = append(broken, path+": not in the import map; ARCHITECTURE.md says where a package belongs")
			continue
		}
		for _, to := range packages[path].inside {
			if !mayImport(r, path, to) {
				broken = append(broken, path+" imports "+to+", but may import only ["+strings.Join(r.names, " ")+"]: "+r.reason)
			}
		}
	}
	return broken
}

func mayImport(r rule, path, to string) bool {
	return fits(path+"/...", to) || fits(r.pattern, to) || r.lists(to)
}

// lists tells whether one of the patterns after the colon means a package.
func (r rule) lists(path string) bool {
	return slices.ContainsFunc(r.names, func(name string) bool { return fits(name, path) })
}

func brokenExternals(free, closed []rule, packages map[string]*pkg) (broken []string) {
	for _, path := range sortedPaths(packages) {
		for _, to := range packages[path].outside {
			for _, r := range free {
				if strings.HasPrefix(to, r.pattern) && !r.lists(path) {
					broken = append(broken, path+" imports "+to+", which is for ["+strings.Join(r.names, " ")+"]: "+r.reason)
				}
			}
			r, ok := ruleFor(closed, path)
			if ok && !slices.ContainsFunc(r.names, func(n string) bool { return strings.HasPrefix(to, n) }) {
				broken = append(broken, path+" imports "+to+", but may import only ["+strings.Join(r.names, " ")+"] from outside: "+r.reason)
			}
		}
	}
	return broken
}

// reach returns the packages of the module that path imports, over any number of steps.
func reach(packages map[string]*pkg, path string) map[string]bool {
	seen := map[string]bool{}
	todo := []string{path}
	for len(todo) > 0 {
		p := packages[todo[0]]
		todo = todo[1:]
		if p == nil {
			continue
		}
		for _, to := range p.inside {
			if !seen[to] {
				seen[to] = true
				todo = append(todo, to)
			}
		}
	}
	return seen
}

func brokenNever(rules []rule, packages map[string]*pkg) (broken []string) {
	for _, path := range sortedPaths(packages) {
		for _, to := range slices.Sorted(maps.Keys(reach(packages, path))) {
			for _, r := range rules {
				if fits(r.pattern, path) && r.lists(to) {
					broken = append(broken, path+" reaches "+to+": "+r.reason)
				}
			}
		}
	}
	return broken
}

func TestImportsFollowTheMap(t *testing.T) {
	packages := readPackages(t)
	require.Empty(t, brokenImports(parseRules(t, usersCode+importMap), packages))
	require.Empty(t, brokenExternals(parseRules(t, externalMap), parseRules(t, allowedOutside), packages))
	require.Empty(t, brokenNever(parseRules(t, never), packages))
}

// Only do and the packages around it may know what do hides.
func TestBridgeToDoStaysInItsFolder(t *testing.T) {
	for path, p := range readPackages(t) {
		if path != "do" && !fits("internal/class/...", path) {
			require.NotContains(t, p.inside, "internal/class/bridge", path)
		}
	}
}

var folderRow = regexp.MustCompile("(?m)^\\| `(internal/\\w+)` \\|")

func TestArchitectureListsFoldersAboveWhatTheyImport(t *testing.T) {
	var listed []string
	for _, row := range folderRow.FindAllStringSubmatch(textOf(t, "ARCHITECTURE.md"), -1) {
		listed = append(listed, row[1]+"/...")
	}

	var ruled []string
	for _, r := range slices.Backward(parseRules(t, importMap)) {
		if strings.HasPrefix(r.pattern, "internal/") {
			ruled = append(ruled, r.pattern)
		}
	}
	require.Equal(t, ruled, listed, "each folder has one rule, and one row in ARCHITECTURE.md")

	packages := readPackages(t)
	for i, folder := range listed {
		above := rule{folder, listed[:i], "that is above it in ARCHITECTURE.md"}
		require.Empty(t, brokenNever([]rule{above}, packages))
	}
}

func TestMapRefusesWhatItShould(t *testing.T) {
	rules := parseRules(t, usersCode+importMap)
	for _, c := range []struct {
		path, to string
		ok       bool
	}{
		{"stateserver", "clientagent", false},
		{"stateserver", "database", false},
		{"stateserver", "messagedirector", true},
		{"client", "messagedirector", false},
		{"client", "internal/transport", true},
		{"client", "internal/repository", true},
		{"client", "internal/repository/aicore", false},
		{"internal/repository/clientcore", "internal/repository/aicore", false},
		{"internal/repository/aicore", "internal/repository/clientcore", false},
		{"internal/sys/sleep", "do", false},
		{"internal/rules/secret", "internal/stored/ledger", false},
		{"internal/stored/ledger", "internal/rules/secret", true},
		{"internal/stored/ledger", "internal/stored/record", true},
		{"internal/daemon", "internal/rig/relay", false},
		{"internal/homeless", "do", false},
		{"internal/test/compat/game", "internal/sys/sleep", false},
		{"examples/tavern", "internal/sys/sleep", false},
		{"cmd/otpd", "internal/test/sim", false},
		{"ai", "stateserver", false},
		{"ai", "messagedirector", true},
		{"ai", "messagedirector/natsserver", false},
		{"uberdog", "ai", true},
		{"messagedirector", "ai", false},
		{"fields", "do", false},
		{"do", "wire", false},
		{"do", "fields", true},
		{"wire", "internal/test/scenario", false},
		{"internal/repository", "messagedirector", false},
		{"internal/test/sim", "stateserver", true},
		{"cmd/otpd", "stateserver", true},
		{"examples/tavern", "stateserver", false},
		{"examples/tavern", "wire", false},
		{"examples/tavern/ai", "examples/tavern", true},
		{"examples/tavern", "uberdog", true},
		{"examples/tavern", "uberdog/auth", true},
		{"database", "database/sql", true},
		{"database/databasetest", "database", true},
		{"stateserver", "internal/repository", false},
		{"elsewhere", "do", false},
	} {
		packages := map[string]*pkg{c.path: {inside: []string{c.to}}}
		broken := append(brokenImports(rules, packages), brokenNever(parseRules(t, never), packages)...)
		require.Equal(t, c.ok, len(broken) == 0, "%s imports %s: %v", c.path, c.to, broken)
	}
	over := map[string]*pkg{
		"client": {inside: []string{"internal/x"}}, "internal/x": {inside: []string{"messagedirector"}},
	}
	require.Len(t, brokenNever(parseRules(t, never), over), 1)
	outside := map[string]*pkg{"fields": {outside: []string{"github.com/google/uuid"}}, "ai": {outside: []string{"github.com/nats-io/nats.go"}}}
	require.Len(t, brokenExternals(parseRules(t, externalMap), parseRules(t, allowedOutside), outside), 2)
}
