package layout

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

const module = "github.com/otpd/otpd"

// importMap says what each package may import of this module: package, colon, what it may import, and after # why.
// The first line that fits a package holds for it. "a/..." is a and everything below it; "*" is everything.
// A package may always import what is below it, and packages that fall under the line "internal/..." here; those
// can carry nothing past the map, since they know only what that line allows.
// Files of tests are exempt.
//
//nolint:lll // a rule is one line
const importMap = `
fields              :                                   # value types are vocabulary for everybody
do/internal/lex     : fields                            # tokens, for both parsers of schemas
do/internal/shadow  :                                   # copies of Go values, to find changes
do                  : do/internal/lex do/internal/shadow fields            # ids, channels, classes, schema: no message, no role
do/dc               : do do/internal/lex fields         # reads .dc files into a schema, and writes its Go
wire                : do fields                         # the protocol in one place, for both ends
internal/repository/aicore : internal/repository wire do fields     # the AI's pure core
internal/repository/clientcore : internal/repository wire do fields # the client's pure core
internal/repository : wire do fields                    # the object repository that ai and client share: a pure core, no transport, no role
internal/link       : wire do fields                    # the client link's Conn: frames, no session
link                : internal/link wire                # the same listeners and connections, for servers of one's own
internal/rig/leanlink   : internal/link wire fields         # a QUIC client for load generators
internal/rig/floor      : internal/link wire do fields      # the barest server for them
bench/...           : *                                 # the comparison with Colyseus
internal/messagedirector : internal/messagedirector/registry wire do fields          # routes by channel: knows no game and no role
messagedirector     : internal/messagedirector wire do  # its public names, and the NATS server
internal/web/routes     : internal/messagedirector wire do  # HTTP requests between daemons and AI processes
stateserver/...     : internal/messagedirector wire do fields    # siblings meet on channels, never by import
clientagent/...     : internal/messagedirector internal/link wire do do/dc fields            # siblings meet on channels, never by import
database/databasetest : database internal/rig/testpg do fields wire                     # the suite over all backends
database/...        : internal/messagedirector internal/stored/migration wire do fields    # siblings meet on channels, never by import
ai                  : internal/repository internal/repository/aicore internal/messagedirector internal/web/routes wire do fields # joins the cluster's bus; no server role
tracing             : ai internal/repository wire do    # OpenTelemetry, for otpd and the games that import it
ai/jobs             : ai internal/repository wire do fields # durable jobs; the repository says what a run has done
ai/groups           : ai do                             # groups of accounts, as a game could have written them
client              : internal/repository internal/repository/clientcore internal/link wire do fields              # a game client carries no bus and no server
uberdog/...         : ai internal/operator/belongings internal/repository internal/messagedirector wire do fields         # global objects, served by an AI process
clients/godot       :                                   # carries files
clients/typescript  :                                   # carries a file
examples/...        : link server do migrate ai ai/jobs ai/groups client clients/typescript uberdog/...  # a game needs only what games import
internal/rig/cluster    : stateserver clientagent database internal/messagedirector wire do # a daemon's cores in one goroutine, for tests
migrate             : internal/stored/migration do             # a game's steps: links no database
internal/operator/rollout    : database internal/stored/migration do    # what a deployment needs, from the code that decides it
otpdtest            : ai client database stateserver internal/rig/cluster internal/operator/rollout internal/web/routes internal/repository/... wire do fields # a world in a game's test: every role
internal/rig/testpg     :                                   # starts a PostgreSQL for tests and the demo: exempt, no role's dependency
internal/rig/testpg/cmd/... : internal/rig/testpg               # runs a command beside one
internal/test/sim/...    : *                                 # simulates the whole cluster in one goroutine
internal/test/games :                                   # generates game code; it has only tests
internal/test/waking :                                  # plays games at the edge of what is awake; it has only tests
internal/test/economy : ai do                            # the game of the page on messages
internal/test/coretest : internal/repository do fields  # the game that the tests of both cores share
internal/test/testcluster : *                                # every role in one process, for tests alone: nobody's dependency
internal/test/compat/game : ai ai/jobs client uberdog/... wire do fields              # a game as its author wrote it for the released commit
internal/test/compat/places : ai do server               # a game with persistent objects, which compiles with 0.4.0
internal/test/compat/manor : ai ai/jobs client uberdog/... do server # a game that compiles with 0.5.0
internal/test/compat/roles : ai clientagent database/... messagedirector stateserver wire do fields # a cluster made of the public packages alone
server              : internal/daemon/... internal/repository ai messagedirector do # a game's main, and the daemon in its process
internal/operator/api  : do                                # the JSON shapes, for daemon and commands
internal/operator/belongings : internal/operator/api wire do fields # one account's rows, and their export
internal/admin/...  : internal/operator/belongings internal/link stateserver clientagent database/... internal/messagedirector uberdog/auth wire do do/dc fields # the admin API looks into every role
internal/daemon/... : *                                 # the only place where roles are wired together
internal/...        : wire do fields                    # what several roles share; no role
cmd/otpd/internal/scaffold/templates/... : do ai server uberdog/... # a game needs only what games import
cmd/...             : *                                 # the commands
`

// externalMap says which packages may import a module from outside: what is not named here is free.
const externalMap = `
github.com/nats-io/nats-server : messagedirector                                       # whoever imports it links the whole server
github.com/nats-io        : messagedirector internal/messagedirector internal/daemon/... cmd/... internal/test/sim/... # one carrier between processes
github.com/quic-go        : internal/rig/leanlink internal/link/... clientagent/... client/... internal/daemon/... cmd/... internal/test/sim/... # the client link only
github.com/jackc/pgx      : database/... internal/rig/testpg internal/daemon/... cmd/...                       # SQL stays behind database.Backend
modernc.org/sqlite        : database/... internal/daemon/... cmd/...                                       # SQL stays behind database.Backend
github.com/alecthomas/kong : server internal/daemon/... cmd/...                                                   # flags are the command's
go.opentelemetry.io       : tracing                                                                        # with gRPC and protobuf: nobody else links them
github.com/coreos/go-oidc : uberdog/auth/oidc # only games with OpenID Connect link it
github.com/prometheus     : internal/daemon/... cmd/... internal/metrics/...                               # cores count in plain integers
`

// allowedOutside lists, for the packages at the bottom, all that they may import from outside the standard library.
const allowedOutside = `
fields : github.com/vmihailenco/msgpack                 # imports only the standard library and msgpack
do     : github.com/google/uuid                         # the DoID is a UUID
wire   :                                                # nothing between the bytes and us
`

// never lists what no change of importMap may bring about, over any number of steps.
const never = `
client              : internal/messagedirector                 # a game client carries no bus
ai                  : stateserver clientagent database  # an AI needs no server role
client              : stateserver clientagent database internal/repository/aicore
ai                  : internal/repository/clientcore
internal/repository : stateserver clientagent database internal/messagedirector internal/link
stateserver         : clientagent database ai client uberdog
clientagent         : stateserver database ai client uberdog
database            : stateserver clientagent ai client uberdog
messagedirector     : stateserver clientagent database ai client uberdog internal/repository
server              : uberdog/auth/oidc
wire                : internal/messagedirector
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
			broken = append(broken, path+": not in the import map; add a line with a reason")
			continue
		}
		for _, to := range packages[path].inside {
			if !mayImport(rules, r, path, to) {
				broken = append(broken, path+" imports "+to+", but may import only ["+strings.Join(r.names, " ")+"]: "+r.reason)
			}
		}
	}
	return broken
}

func mayImport(rules []rule, r rule, path, to string) bool {
	if strings.HasPrefix(to, path+"/") {
		return true
	}
	root := strings.TrimSuffix(r.pattern, "/...")
	if root != "internal" && root != "examples" && root != "cmd" && (to == root || strings.HasPrefix(to, root+"/")) {
		return true
	}
	if root == "examples" && strings.HasPrefix(to, "examples/") {
		return true
	}
	if target, ok := ruleFor(rules, to); ok && target.pattern == "internal/..." {
		return true
	}
	return slices.ContainsFunc(r.names, func(name string) bool { return fits(name, to) })
}

func brokenExternals(free, closed []rule, packages map[string]*pkg) (broken []string) {
	for _, path := range sortedPaths(packages) {
		for _, to := range packages[path].outside {
			for _, r := range free {
				if strings.HasPrefix(to, r.pattern) && !slices.ContainsFunc(r.names, func(n string) bool { return fits(n, path) }) {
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
	for _, r := range rules {
		got := reach(packages, r.pattern)
		for _, name := range r.names {
			if got[name] {
				broken = append(broken, r.pattern+" reaches "+name+": "+r.reason)
			}
		}
	}
	return broken
}

func TestImportsFollowTheMap(t *testing.T) {
	packages := readPackages(t)
	require.Empty(t, brokenImports(parseRules(t, importMap), packages))
	require.Empty(t, brokenExternals(parseRules(t, externalMap), parseRules(t, allowedOutside), packages))
	require.Empty(t, brokenNever(parseRules(t, never), packages))
}

func TestMapRefusesWhatItShould(t *testing.T) {
	rules := parseRules(t, importMap)
	for _, c := range []struct {
		path, to string
		ok       bool
	}{
		{"stateserver", "clientagent", false},
		{"stateserver", "database", false},
		{"stateserver", "internal/messagedirector", true},
		{"client", "messagedirector", false},
		{"client", "internal/link", true},
		{"client", "internal/repository", true},
		{"client", "internal/repository/aicore", false},
		{"internal/repository/clientcore", "internal/repository/aicore", false},
		{"ai", "stateserver", false},
		{"ai", "internal/messagedirector", true},
		{"ai", "messagedirector", false},
		{"uberdog", "ai", true},
		{"messagedirector", "ai", false},
		{"fields", "do", false},
		{"do", "wire", false},
		{"do", "fields", true},
		{"wire", "internal/test/scenario", true},
		{"internal/test/scenario", "stateserver", false},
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
		broken := brokenImports(rules, map[string]*pkg{c.path: {inside: []string{c.to}}})
		require.Equal(t, c.ok, len(broken) == 0, "%s imports %s: %v", c.path, c.to, broken)
	}
	over := map[string]*pkg{"client": {inside: []string{"internal/x"}}, "internal/x": {inside: []string{"internal/messagedirector"}}}
	require.Len(t, brokenNever(parseRules(t, never), over), 1)
	outside := map[string]*pkg{"fields": {outside: []string{"github.com/google/uuid"}}, "ai": {outside: []string{"github.com/nats-io/nats.go"}}}
	require.Len(t, brokenExternals(parseRules(t, externalMap), parseRules(t, allowedOutside), outside), 2)
}
