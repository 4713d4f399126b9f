package admin

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/database/sqldb"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/messagedirector"
)

const testKey, testPassword = "the-key", "correct horse battery"

// The tests play on the whole API, whose packages import this one. So whole_test.go sets these from outside.
var (
	NewWhole    func(Config) *Server
	AllSubjects []Subject
)

// emptyServer is the API of a daemon without a world. Requests reach it without a network.
type emptyServer struct {
	*Server
	t *testing.T
}

func newEmptyServer(t *testing.T) emptyServer {
	db, err := sqldb.Open(t.Context(), "sqlite:"+filepath.Join(t.TempDir(), "db"))
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, db.Close()) })
	return newEmptyServerOn(t, db)
}

// newEmptyServerOn is for daemons that share a database. A server reads that in the background from its start.
func newEmptyServerOn(t *testing.T, db *sqldb.Backend) emptyServer {
	log := slog.New(slog.DiscardHandler)
	director, err := messagedirector.New(messagedirector.Config{Log: log})
	require.NoError(t, err)
	access := Access{
		Proxies: []netip.Prefix{netip.MustParsePrefix("10.0.0.0/24")}, Hosts: []string{"admin.example"}, Certified: func(host string) bool { return host == "play.example" },
	}
	s := NewWhole(Config{
		Log: log, Key: testKey, Database: db, Director: director, Patience: time.Minute,
		States: func() []State { return nil }, Access: access,
	})
	t.Cleanup(s.Close)
	return emptyServer{s, t}
}

// ask sends a request from loopback, unless change says otherwise.
func (s emptyServer) ask(token, method, path string, body any, change ...func(*http.Request)) *httptest.ResponseRecorder {
	text, ok := body.([]byte)
	if !ok {
		text, _ = json.Marshal(body)
	}
	r, w := httptest.NewRequest(method, "http://127.0.0.1:7180"+api.Prefix+path, bytes.NewReader(text)), httptest.NewRecorder()
	r.RemoteAddr = "127.0.0.1:4000"
	r.Header.Set("Authorization", "Bearer "+token)
	for _, f := range change {
		f(r)
	}
	s.ServeHTTP(w, r)
	return w
}

func (s emptyServer) add(name string, role api.Role) {
	w := s.ask(testKey, "POST", "/operators", api.OperatorChange{Name: name, Role: role, Password: testPassword})
	require.Equal(s.t, http.StatusOK, w.Code, w.Body)
}

func (s emptyServer) logIn(name string) (token string) {
	w := s.ask("", "POST", "/login", api.Login{Name: name, Password: testPassword})
	require.Equal(s.t, http.StatusOK, w.Code, w.Body)
	var in api.LoggedIn
	require.NoError(s.t, json.Unmarshal(w.Body.Bytes(), &in))
	return in.Token
}

func TestEveryRouteNeedsItsRole(t *testing.T) {
	t.Parallel()
	s, tokens := newEmptyServer(t), map[api.Role]string{}
	for _, role := range []api.Role{api.RoleViewer, api.RoleModerator, api.RoleDesigner} {
		s.add(string(role), role)
		tokens[role] = s.logIn(string(role))
	}
	for _, subject := range AllSubjects {
		for _, route := range subject.Routes {
			if route.Path == "/login" {
				continue
			}
			name, path := route.Method+" "+route.Path, regexp.MustCompile(`\{.*?\}`).ReplaceAllString(route.Path, "1")
			for _, token := range []string{"", "the-ke", loginPrefix + "guess"} {
				from := func(r *http.Request) { r.RemoteAddr = fmt.Sprintf("127.0.0.%d:4000", 2+len(name)) } // below the limit for bad tokens
				require.Equal(t, http.StatusUnauthorized, s.ask(token, route.Method, path, nil, from).Code, name)
			}
			for role, token := range tokens {
				if !role.Includes(route.Role) {
					require.Equal(t, http.StatusForbidden, s.ask(token, route.Method, path, nil).Code, name)
				}
			}
			if route.Path != "/me" && route.Path != "/logout" {
				ofTables := strings.HasPrefix(route.Path, "/tables")
				require.Equal(t, ofTables, api.RoleDesigner.Includes(route.Role), name)
				require.False(t, ofTables && api.RoleSupport.Includes(route.Role), name)
			}
			if route.Method != "GET" && route.Path != "/logout" {
				require.NotEqual(t, api.RoleViewer, route.Role, "a viewer changes nothing: %s", name)
			}
		}
	}
}

func TestWhoMayComeWhichWay(t *testing.T) {
	t.Parallel()
	s := newEmptyServer(t)
	s.add("ada", api.RoleViewer)
	login, link := s.logIn("ada"), linkToken(testKey)
	const here, there, proxy = "127.0.0.1:4000", "192.0.2.1:4000", "10.0.0.5:4000"
	const proxied = "X-Forwarded-For: 192.0.2.1, X-Forwarded-Proto: https"
	for _, c := range []struct {
		name, token, peer, url, headers string
		want                            int
	}{
		{"the link", link, here, "http://localhost:7180", "", 200},
		{"the console itself", link, here, "http://127.0.0.1:7180", "Origin: http://127.0.0.1:7180", 200},
		{"a command, at the machine's own address", testKey, "192.0.2.9:4000", "http://192.0.2.9:7180", "", 200},
		{"the game's page", link, here, "http://127.0.0.1:7180", "Origin: http://127.0.0.1:7198", 403},
		{"a sandboxed page", link, here, "http://127.0.0.1:7180", "Origin: null", 403},
		{"a name that points here", link, here, "http://rebound.example:7180", "Origin: http://rebound.example:7180", 421},
		{"a proxy that is not trusted", login, here, "http://127.0.0.1:7180", proxied, 403},
		{"another machine without TLS", login, there, "http://192.0.2.9:7180", "", 403},
		{"and that claims to be a proxy", login, there, "http://admin.example", proxied, 403},
		{"TLS by address", login, there, "https://192.0.2.9:7180", "", 200},
		{"TLS by the certificate's name", login, there, "https://play.example:7180", "Origin: https://play.example:7180", 200},
		{"TLS by another name", login, there, "https://other.example:7180", "", 421},
		{"TLS from another page", login, there, "https://play.example:7180", "Origin: https://play.example", 403},
		{"the link from another machine", link, there, "https://localhost:7180", "", 401},
		{"the key from another machine", testKey, there, "https://play.example:7180", "", 401},
		{"a trusted proxy", login, proxy, "http://admin.example", proxied + ", Origin: https://admin.example", 200},
		{"which replaces Host", login, proxy, "http://192.0.2.9:7180", proxied + ", Origin: https://admin.example", 200},
		{"for another page", login, proxy, "http://192.0.2.9:7180", proxied + ", Origin: https://other.example", 403},
		{"which drops the port", login, proxy, "http://admin.example", proxied + ", Origin: https://admin.example:8443, Sec-Fetch-Site: same-origin", 200},
		{"for a page at another port", login, proxy, "http://admin.example", proxied + ", Origin: https://admin.example:7198, Sec-Fetch-Site: same-site", 403},
		{"for plain HTTP", login, proxy, "http://admin.example", "X-Forwarded-For: 192.0.2.1, X-Forwarded-Proto: http", 403},
		{"without headers", login, proxy, "http://admin.example", "", 403},
		{"with the link", link, proxy, "http://localhost", "X-Forwarded-For: 127.0.0.1, X-Forwarded-Proto: https", 401},
	} {
		w := s.ask(c.token, "GET", "/me", nil, func(r *http.Request) {
			scheme, host, _ := strings.Cut(c.url, "://")
			if r.RemoteAddr, r.Host = c.peer, host; scheme == "https" {
				r.TLS = new(tls.ConnectionState)
			}
			for header := range strings.SplitSeq(c.headers, ", ") {
				if name, value, ok := strings.Cut(header, ": "); ok {
					r.Header.Set(name, value)
				}
			}
			*r = *r.WithContext(context.WithValue(r.Context(), http.LocalAddrContextKey, net.TCPAddrFromAddrPort(netip.MustParseAddrPort("192.0.2.9:7180"))))
		})
		require.Equal(t, c.want, w.Code, "%s: %s", c.name, w.Body)
		require.Contains(t, w.Header().Get("Content-Security-Policy"), "default-src 'none'")
	}
}

func TestRedirectsKeepThePrefixOfAProxy(t *testing.T) {
	t.Parallel()
	s := newEmptyServer(t)
	for _, path := range []string{"/", "/console"} {
		to, err := (&url.URL{Path: "/otpd" + path}).Parse(s.ask("", "GET", "", nil, func(r *http.Request) { r.URL.Path = path }).Header().Get("Location"))
		require.NoError(t, err)
		require.Equal(t, "/otpd/console/", to.Path)
	}
}

func TestALoginEnds(t *testing.T) {
	t.Parallel()
	s := newEmptyServer(t)
	for name, end := range map[string]func(name, token string){
		"logout": func(_, token string) { s.ask(token, "POST", "/logout", nil) },
		"password": func(name, _ string) {
			s.ask(testKey, "PATCH", "/operators/"+name, api.OperatorChange{Password: testPassword})
		},
		"namesake": func(name, _ string) {
			s.ask(testKey, "DELETE", "/operators/"+name, nil)
			s.add(name, api.RoleDeveloper)
		},
	} {
		s.add(name, api.RoleViewer)
		token := s.logIn(name)
		require.Equal(t, http.StatusOK, s.ask(token, "GET", "/me", nil).Code, name)
		_, err := s.loggedIn(s.Background(t.Context()), Digest(token), time.Now().Add(loginLife))
		require.ErrorContains(t, err, "this login has ended")
		end(name, token)
		require.Equal(t, http.StatusUnauthorized, s.ask(token, "GET", "/me", nil).Code, name)
	}
}

func TestGuessingIsLimited(t *testing.T) {
	t.Parallel()
	s := newEmptyServer(t)
	s.logins.byName.Burst, s.logins.byName.Interval = 2, time.Hour
	s.logins.byAddress.Burst, s.logins.byAddress.Interval = 3, time.Hour
	s.logins.badTokens.Burst, s.logins.badTokens.Interval = 1, time.Hour
	s.add("ada", api.RoleViewer)
	try := func(peer, name, password string) int {
		return s.ask("", "POST", "/login", api.Login{Name: name, Password: password}, func(r *http.Request) { r.RemoteAddr, r.TLS = peer, new(tls.ConnectionState) }).Code
	}
	token := s.logIn("ada")
	for range 3 {
		require.Equal(t, 200, try("192.0.2.1:1", "ada", testPassword), "successes do not count")
	}
	require.Equal(t, []int{401, 401, 429}, []int{try("192.0.2.1:1", "ada", "a"), try("192.0.2.2:1", "ada", "b"), try("192.0.2.3:1", "ada", testPassword)})
	require.Equal(t, []int{401, 401, 401, 429}, []int{
		try("[2001:db8::1]:1", "a", "x"), try("[2001:db8::2]:1", "b", "x"), try("[2001:db8::3]:1", "c", "x"), try("[2001:db8::4]:1", "d", "x"),
	})
	me := func(token string) int { return s.ask(token, "GET", "/me", nil).Code }
	require.Equal(t, []int{200, 401, 429, 200, 200}, []int{me(token), me(loginPrefix + "a"), me(loginPrefix + "b"), me(token), me(testKey)})
}

func TestBadRequestsAreToldWhatIsWrong(t *testing.T) {
	t.Parallel()
	s := newEmptyServer(t)
	for _, c := range []struct {
		method, path, body string
		status             int
		text               string
	}{
		{"POST", "/operators", `{"name": "ada"`, 400, "unexpected EOF"},
		{"POST", "/operators", `{"nmae": "ada"}`, 400, `unknown field \"nmae\"`},
		{"POST", "/operators", `{} {}`, 400, "more follows"},
		{"POST", "/operators", `{"name": "ada", "role": "anybody", "password": "long enough, surely"}`, 400, "is not a role"},
		{"POST", "/login", `{"name": "` + strings.Repeat("a", 10*maxLoginBody) + `"}`, 413, "longer than 4096 bytes"},
		{"PATCH", "/operators/%00", `{"role": "viewer"}`, 404, "there is no operator"},
		{"GET", "/objects", ``, 503, "the world has no classes yet"},
		{"GET", "/nothing", ``, 404, "no route GET /api/v1/nothing"},
	} {
		w := s.ask(testKey, c.method, c.path, []byte(c.body))
		require.Equal(t, c.status, w.Code, "%s: %s", c.path, w.Body)
		require.Contains(t, w.Body.String(), c.text)
	}
}

// unread is the connection of a browser that reads nothing: a write ends only at its deadline.
type unread struct {
	*httptest.ResponseRecorder
	deadline time.Time
	bounded  bool
}

func (u *unread) SetWriteDeadline(at time.Time) error {
	u.deadline = at
	return nil
}

func (u *unread) Write([]byte) (int, error) {
	u.bounded = !u.deadline.IsZero() && time.Until(u.deadline) <= writeTime
	return 0, os.ErrDeadlineExceeded
}

func TestABrowserThatReadsNothingIsGivenUp(t *testing.T) {
	t.Parallel()
	s := newEmptyServer(t)
	for _, token := range []string{testKey, "wrong"} {
		r, w := httptest.NewRequest("GET", "http://127.0.0.1:7180"+api.Prefix+"/me", nil), &unread{ResponseRecorder: httptest.NewRecorder()}
		r.RemoteAddr = "127.0.0.1:4000"
		r.Header.Set("Authorization", "Bearer "+token)
		s.ServeHTTP(w, r)
		require.True(t, w.bounded, "status %d", w.Code)
	}
}

func TestAChangeIsLoggedBeforeItIsMade(t *testing.T) {
	t.Parallel()
	s := newEmptyServer(t)
	newest := func() sqldb.AuditEntry {
		all, _, err := s.Database.Audit(t.Context(), sqldb.AuditFilter{Limit: 1})
		require.NoError(t, err)
		return all[0]
	}
	for want, err := range map[string]error{"done": nil, "refused": Errorf(409, "no"), "unknown": context.DeadlineExceeded} {
		require.Equal(t, err, s.Background(t.Context()).Audit(Change{Action: want, New: 2}, func(c *Change) error {
			e := newest()
			require.Equal(t, []string{want, "", "2", "unknown"}, []string{e.Action, e.Old, e.New, e.Outcome})
			c.Old = 1
			return err
		}))
		e := newest()
		require.Equal(t, []string{"1", want}, []string{e.Old, e.Outcome})
	}

	s.backlog.entries, s.backlog.err = make([]sqldb.AuditEntry, backlogEntries), errors.New("away")
	err := s.Background(t.Context()).Audit(Change{}, func(*Change) error { panic("it must not be made") })
	require.ErrorContains(t, err, "nothing was changed, because the audit log cannot be written")
}

// pair is a cluster in which the second daemon may be of another release, and the third does not answer.
type pair struct{ second *Server }

func (pair) Daemons() []Daemon {
	return []Daemon{{ID: do.WellKnown(1), Name: "first"}, {ID: do.WellKnown(2), Name: "second"}, {ID: do.WellKnown(3), Name: "third"}}
}

func (p pair) Ask(_ context.Context, daemon do.ID, request []byte) ([]byte, error) {
	if daemon != do.WellKnown(2) {
		return nil, context.DeadlineExceeded
	}
	return p.second.Answer(request), nil
}

func TestASilentDaemonGivesAPartialAnswer(t *testing.T) {
	t.Parallel()
	first, second := newEmptyServer(t), newEmptyServer(t)
	first.Cluster = pair{second.Server}
	q := Question[int, string]{"repeat"}
	first.questions[q.Name] = q.AnsweredBy(func(_ context.Context, role api.Role, n int) (string, error) {
		if n < 0 {
			return "", Errorf(http.StatusGone, "negative")
		}
		return strings.Repeat(string(role), n), nil
	})
	r := first.Background(t.Context())
	answers, silent := q.AskAll(r, 1)
	require.Len(t, answers, 1)
	require.Len(t, silent, 2)
	require.Contains(t, silent[0].Reason, "cannot answer this yet")

	second.questions[q.Name] = first.questions[q.Name]
	answers, silent = q.AskAll(r, maxPart/4)
	require.True(t, len(answers) == 2 && answers[0].Value == answers[1].Value && len(answers[1].Value) > 2*maxPart)
	require.Equal(t, "third", silent[0].Name)
	_, err := q.Ask(r, do.WellKnown(2), -1)
	require.Equal(t, &Error{Status: http.StatusGone, Text: "negative"}, err)
}

func TestAnswersHaveNoNullLists(t *testing.T) {
	shared := &api.Schema{Classes: []api.Class{{Fields: []api.ClassField{{Type: &api.Type{}}}}}}
	text, err := json.Marshal(WithoutNulls(shared))
	require.NoError(t, err)
	require.Equal(t, 1, strings.Count(string(text), "null"), "only the missing zero value: %s", text)
	require.Nil(t, shared.Classes[0].Fields[0].Keywords, "the original is unchanged")
}

var update = flag.Bool("update", false, "rewrite the table of routes in the manual")

func TestOnlyRestoresTakeLargeBodies(t *testing.T) {
	t.Parallel()
	s := newEmptyServer(t)
	body := append(bytes.Repeat([]byte(" "), maxBody), "[]"...)

	require.Equal(t, http.StatusRequestEntityTooLarge, s.ask(testKey, "POST", "/kick", body).Code)
	for _, path := range []string{"/accounts/ann/restore", "/things/restore"} {
		require.Contains(t, s.ask(testKey, "POST", path, body).Body.String(), "cannot unmarshal array", path)
	}
}

func TestReferenceListsAllRoutes(t *testing.T) {
	const path, heading = "../../docs/operations/admin-api.md", "<!-- The rest is generated by go test ./internal/admin -run TestReference -update. -->\n"
	page, err := os.ReadFile(path)
	require.NoError(t, err)
	prose, _, ok := strings.Cut(string(page), heading)
	require.True(t, ok)
	want := prose + heading
	for _, subject := range AllSubjects {
		want += fmt.Sprintf("\n### %s\n\n| route | level | what it does |\n|---|---|---|\n", subject.Title)
		for _, r := range subject.Routes {
			want += fmt.Sprintf("| `%s %s` | %s | %s |\n", r.Method, r.Path, r.Role, strings.ReplaceAll(r.Summary, "|", `\|`))
		}
	}
	if *update {
		require.NoError(t, os.WriteFile(path, []byte(want), 0o644))
		return
	}
	require.Equal(t, want, string(page), "run this test with -update")
}
