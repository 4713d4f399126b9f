package admin

import (
	"cmp"
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"maps"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/crypto/bcrypt"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/database/sqldb"
	"github.com/otpd/otpd/internal/admin/console"
	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/internal/sys/attempts"
	"github.com/otpd/otpd/internal/transport"
)

const (
	loginLife = 12 * time.Hour
	// loginPrefix starts the token of a login, so that other tokens do not reach the database.
	loginPrefix = "otpd-login-"
	// idleLogin is how long after its last use a login is still accepted while the database cannot confirm it.
	idleLogin = time.Minute
	// maxLoginBody is the most that is read from somebody who has not logged in.
	maxLoginBody = 4 << 10
)

// Link returns the address at which the console opens without a login, on the daemon's own machine. The token is in the fragment,
// which browsers do not send. It is not the key, because a link is more likely to be seen.
func Link(address, key string) string {
	return "http://" + address + console.Path + "#token=" + linkToken(key)
}

func linkToken(key string) string {
	mac := hmac.New(sha256.New, []byte(key))
	mac.Write([]byte("console"))
	return hex.EncodeToString(mac.Sum(nil)[:16])
}

// Digest stands for a secret where that is stored.
func Digest(secret string) string {
	sum := sha256.Sum256([]byte(secret))
	return hex.EncodeToString(sum[:])
}

// logins limits guessing, and remembers the logins that are in use.
type logins struct {
	byName, byAddress, badTokens attempts.Limiter
	hashing                      chan struct{} // one password is hashed at a time, so that guessing cannot take the processors

	mu    sync.Mutex
	inUse map[string]usedLogin // by digest. Guarded by mu.
}

type usedLogin struct {
	sqldb.Login
	used time.Time
}

func newLogins() *logins {
	return &logins{
		byName:    attempts.Limiter{Burst: 10, Interval: 30 * time.Second, Strict: true},
		byAddress: attempts.Limiter{Burst: 30, Interval: 10 * time.Second, Strict: true},
		badTokens: attempts.Limiter{Burst: 100, Interval: time.Second, Strict: true},
		hashing:   make(chan struct{}, 1),
		inUse:     map[string]usedLogin{},
	}
}

// recent returns a login that was used within idleLogin, and forgets the others.
func (l *logins) recent(token string, now time.Time) (sqldb.Login, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	maps.DeleteFunc(l.inUse, func(_ string, u usedLogin) bool { return now.Sub(u.used) > idleLogin })
	u, ok := l.inUse[token]
	return u.Login, ok
}

// use notes when a login was last accepted; the zero time says that it has ended.
func (l *logins) use(login sqldb.Login, at time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.inUse[login.Token] = usedLogin{login, at}
}

// forgetQuestion makes a daemon forget the logins of an operator who has changed. Otherwise it would accept them as they were, if its
// database did not answer at their next use.
var forgetQuestion = Question[string, struct{}]{Name: "forget logins"}

func (s *Server) forgetLogins(_ context.Context, _ api.Role, operator string) (struct{}, error) {
	s.logins.mu.Lock()
	defer s.logins.mu.Unlock()
	maps.DeleteFunc(s.logins.inUse, func(_ string, u usedLogin) bool { return u.Operator.Name == operator })
	return struct{}{}, nil
}

func (r *Request) token() string {
	token, _ := strings.CutPrefix(r.Header.Get("Authorization"), "Bearer ")
	return token
}

// identify returns who has sent a request.
func (s *Server) identify(r *Request) (api.Operator, error) {
	token := r.token()
	for name, own := range map[string]string{"(key)": s.Key, "(link)": linkToken(s.Key)} {
		if !hmac.Equal([]byte(token), []byte(own)) {
			continue
		}
		if !r.visit.local {
			return api.Operator{}, Errorf(http.StatusUnauthorized, "the key and the link only work on the daemon's machine: log in as an operator")
		}
		return api.Operator{Name: name, Role: api.RoleDeveloper}, nil
	}
	if !strings.HasPrefix(token, loginPrefix) {
		return api.Operator{}, Errorf(http.StatusUnauthorized, "log in, or open the link that otpd console prints")
	}
	return s.loggedIn(r, Digest(token), s.Director.Now())
}

// loggedIn asks the database at every request, so that a removal or a new role holds at all daemons at once.
func (s *Server) loggedIn(r *Request, token string, now time.Time) (api.Operator, error) {
	known, inUse := s.logins.recent(token, now)
	if !inUse && s.logins.badTokens.Take(r.visit.network(), now) > 0 {
		return api.Operator{}, errTooMany()
	}
	ctx, cancel := context.WithTimeout(r.Context(), s.Patience)
	defer cancel()
	login, err := s.Database.Login(ctx, token)
	switch {
	case err == nil, errors.Is(err, database.ErrNotFound):
	case inUse: // an outage is when operators need the console most
		login = known
	default:
		return api.Operator{}, errNoLogins(s, err)
	}
	if !now.Before(login.Expires) || login.Stamp != Digest(login.Operator.Hash) {
		if inUse {
			s.logins.use(known, time.Time{})
		}
		return api.Operator{}, Errorf(http.StatusUnauthorized, "this login has ended: log in again")
	}
	if !inUse {
		s.logins.badTokens.GiveBack(r.visit.network())
	}
	s.logins.use(login, now)
	return showOperator(login.Operator), nil
}

func errTooMany() error {
	return Errorf(http.StatusTooManyRequests, "too many failed attempts: wait a minute")
}

// errNoLogins keeps the database's error, which may name hosts and users, from somebody who has not logged in.
func errNoLogins(s *Server, err error) error {
	s.Log.Warn("cannot check an operator's login", "err", err)
	return Errorf(http.StatusServiceUnavailable, "logins cannot be checked at the moment: the daemon's log says why")
}

// nobodysHash is compared for unknown names, so that the time of an answer does not tell which names exist.
var nobodysHash = sync.OnceValue(func() string {
	hash, _ := bcrypt.GenerateFromPassword([]byte(rand.Text()), bcrypt.DefaultCost) // it is short enough
	return string(hash)
})

func (s *Server) login(r *Request) (any, error) {
	var asked api.Login
	r.Body = http.MaxBytesReader(nil, r.Body, maxLoginBody)
	if err := r.Decode(&asked); err != nil {
		return nil, err
	}
	l, now, network := s.logins, s.Director.Now(), r.visit.network()
	wrong := Errorf(http.StatusUnauthorized, "wrong name or password")
	if !operatorName.MatchString(asked.Name) || len(asked.Password) > maxPassword {
		return nil, wrong
	}
	if l.byAddress.Take(network, now) > 0 || l.byName.Take(asked.Name, now) > 0 {
		return nil, errTooMany()
	}
	succeeded := func() {
		l.byAddress.GiveBack(network)
		l.byName.GiveBack(asked.Name)
	}
	o, err := s.Database.Operator(r.Context(), asked.Name)
	if err != nil && !errors.Is(err, database.ErrNotFound) {
		l.byName.GiveBack(asked.Name) // it was no guess
		return nil, errNoLogins(s, err)
	}
	select {
	case l.hashing <- struct{}{}:
	case <-r.Context().Done():
		return nil, errTooMany()
	}
	err = bcrypt.CompareHashAndPassword([]byte(cmp.Or(o.Hash, nobodysHash())), []byte(asked.Password))
	<-l.hashing
	if err != nil || o.Name == "" {
		s.Log.Warn("an operator's login failed", "operator", o.Name, "addr", r.visit.address) // an unknown name may be a password
		return nil, wrong
	}
	succeeded()
	out := api.LoggedIn{Token: loginPrefix + rand.Text(), Expires: now.Add(loginLife).UTC().Truncate(time.Second), Operator: showOperator(o)}
	stored := sqldb.Login{Token: Digest(out.Token), Operator: o, Stamp: Digest(o.Hash), Expires: out.Expires}
	if err := s.Database.AddLogin(r.Context(), stored, now); err != nil {
		return nil, err
	}
	s.Log.Info("an operator has logged in", "operator", o.Name, "addr", r.visit.address)
	return out, nil
}

func (s *Server) logout(r *Request) (any, error) {
	if !strings.HasPrefix(r.token(), loginPrefix) {
		return nil, nil
	}
	token := Digest(r.token())
	s.logins.use(sqldb.Login{Token: token}, time.Time{})
	return nil, s.Database.RemoveLogin(r.Context(), token)
}

// Access says how the API may be reached from other machines.
type Access struct {
	Proxies []netip.Prefix // may pass on requests that they have received by HTTPS
	Hosts   []string       // names by which operators reach the port
	// Certified reports whether the port's certificate is valid for a name.
	Certified func(host string) bool
}

// contentPolicy lets the console load its own files and ask the API, and nothing else. No text can become a script.
const contentPolicy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; font-src 'self'; connect-src 'self'; " +
	"base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'"

// visit is where a request comes from.
type visit struct {
	address string // IP address
	local   bool   // it has not left the daemon's machine
}

type visitKey struct{}

// network is what limits count for: an IPv4 address, or the /64 that one host of IPv6 usually has.
func (v visit) network() string {
	if ip, err := netip.ParseAddr(v.address); err == nil && ip.Is6() {
		return netip.PrefixFrom(ip, 64).Masked().String()
	}
	return v.address
}

// ServeHTTP serves the API and the console to those who come a safe way.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	for name, value := range map[string]string{
		"Content-Security-Policy": contentPolicy, "X-Content-Type-Options": "nosniff", "Referrer-Policy": "same-origin",
		"Cross-Origin-Opener-Policy": "same-origin", "Cross-Origin-Resource-Policy": "same-origin",
	} {
		w.Header().Set(name, value)
	}
	v, err := s.Access.admit(r)
	if err != nil {
		writeError(w, err)
		return
	}
	s.mux.ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), visitKey{}, v)))
}

// admit refuses a request whose credentials others could read on the way, and one that a foreign page has caused.
func (a *Access) admit(r *http.Request) (visit, error) {
	peer, host := addressOf(r.RemoteAddr), strings.ToLower((&url.URL{Host: r.Host}).Hostname())
	_, noIP := netip.ParseAddr(host)
	// A page can point its own name at this machine, but it cannot have one of these as its name.
	fixed := noIP == nil || host == "localhost"
	own, _ := r.Context().Value(http.LocalAddrContextKey).(net.Addr)
	v := visit{address: peer.String(), local: fixed && !Forwarded(r) && (peer.IsLoopback() || own != nil && addressOf(own.String()) == peer)}
	scheme := "https"
	switch proxied := slices.ContainsFunc(a.Proxies, func(p netip.Prefix) bool { return p.Contains(peer) }); {
	case !fixed && !slices.Contains(a.Hosts, host) && (r.TLS == nil || !a.Certified(host)):
		return v, Errorf(http.StatusMisdirectedRequest, "this daemon does not know the name %.100q: add it to the setting admin_hosts", host)
	case proxied && Forwarded(r):
		client, err := transport.ForwardedFor(r.Header.Values("X-Forwarded-For"), a.Proxies)
		if err != nil || !slices.Equal(r.Header.Values("X-Forwarded-Proto"), []string{"https"}) {
			return v, Errorf(http.StatusForbidden, "the proxy must take requests by HTTPS, and send X-Forwarded-For and X-Forwarded-Proto: https")
		}
		v.address = client.Addr().String()
		// nginx's $host lacks the port, so only the browser knows whether Origin is the page's own. No page can set this header.
		if r.Header.Get("Sec-Fetch-Site") == "same-origin" {
			return v, nil
		}
	case r.TLS != nil:
	case v.local:
		scheme = "http"
	default:
		return v, Errorf(http.StatusForbidden, "from another machine, use https:// on this port, or a proxy that is in the setting admin_proxies")
	}
	if origin := r.Header.Get("Origin"); origin != "" && !strings.EqualFold(origin, scheme+"://"+r.Host) {
		// A proxy may have replaced Host.
		if u, err := url.Parse(origin); err != nil || !fixed || v.local || u.Scheme != "https" || !slices.Contains(a.Hosts, u.Hostname()) {
			return v, Errorf(http.StatusForbidden, "pages of %.100q may not use the admin API", origin)
		}
	}
	return v, nil
}

func addressOf(hostPort string) netip.Addr {
	at, _ := netip.ParseAddrPort(hostPort) // the zero address is in no network
	return at.Addr().Unmap().WithZone("")
}

// Forwarded reports whether a request shows signs of a proxy. By default nginx adds no header and rewrites Host, but it speaks HTTP/1.0.
func Forwarded(r *http.Request) bool {
	return !r.ProtoAtLeast(1, 1) || slices.ContainsFunc([]string{"Forwarded", "X-Forwarded-For", "X-Real-Ip"}, func(h string) bool { return r.Header.Get(h) != "" })
}

func (s *Server) operatorSubject() Subject {
	return Subject{Title: "Operators", Routes: []Route{
		{
			Method: "POST", Path: "/login", Role: api.RoleAnybody, Handle: s.login,
			Summary: "Takes `name` and `password`, and returns a token that all daemons accept for 12 hours.",
		},
		{
			Method: "POST", Path: "/logout", Role: api.RoleOperator, Handle: s.logout,
			Summary: "Ends the login whose token is sent.",
		},
		{
			Method: "GET", Path: "/me", Role: api.RoleOperator, Handle: s.me,
			Summary: "The name and role of the operator who asks.",
		},
		{
			Method: "GET", Path: "/operators", Role: api.RoleDeveloper, Handle: s.operators,
			Summary: "All operators.",
		},
		{
			Method: "POST", Path: "/operators", Role: api.RoleDeveloper, Handle: s.addOperator,
			Summary: "Adds an operator with `name`, `role` and `password`.",
		},
		{
			Method: "PATCH", Path: "/operators/{name}", Role: api.RoleDeveloper, Handle: s.changeOperator,
			Summary: "Sets `role` or `password`. A new password ends the operator's logins.",
		},
		{
			Method: "DELETE", Path: "/operators/{name}", Role: api.RoleDeveloper, Handle: s.removeOperator,
			Summary: "Removes an operator, whose logins end.",
		},
		{
			Method: "GET", Path: "/audit", Role: api.RoleDeveloper, Handle: s.auditLog,
			Summary: "The audit log, newest first, by `operator`, `action` and `target`, page by page.",
		},
	}, Questions: []Answerer{
		senderQuestion.AnsweredBy(s.senderName),
		forgetQuestion.AnsweredBy(s.forgetLogins),
	}}
}

// operatorName leaves no way to imitate another name in the log, or the names in parentheses that tokens have.
var operatorName = regexp.MustCompile(`^[a-z0-9][a-z0-9._@-]{0,63}$`)

// The length of a password in bytes. bcrypt takes no more.
const minPassword, maxPassword = 12, 72

func (s *Server) me(r *Request) (any, error) { return r.Operator, nil }

func showOperator(o sqldb.Operator) api.Operator {
	return api.Operator{Name: o.Name, Role: api.Role(o.Role), Created: o.Created}
}

func (s *Server) operators(r *Request) (any, error) {
	all, err := s.Database.Operators(r.Context())
	var out api.Operators
	for _, o := range all {
		out.Operators = append(out.Operators, showOperator(o))
	}
	return out, err
}

// operatorFacts is what the audit log says of an operator.
type operatorFacts struct {
	Role     api.Role `json:"role,omitempty"`
	Password string   `json:"password,omitempty"`
}

// parseOperator checks the members of a change that are set, and hashes the password.
func parseOperator(c api.OperatorChange) (o sqldb.Operator, facts operatorFacts, err error) {
	switch {
	case !operatorName.MatchString(c.Name):
		return o, facts, Errorf(http.StatusBadRequest, "%.70q is not an operator's name: use up to 64 of a to z, 0 to 9, and . _ @ - after the first", c.Name)
	case c.Role != "" && !c.Role.Includes(api.RoleOperator):
		return o, facts, Errorf(http.StatusBadRequest,
			"%.60q is not a role: the roles are viewer, moderator, support, developer and designer", c.Role)
	case c.Password == "":
		return sqldb.Operator{Name: c.Name, Role: string(c.Role)}, operatorFacts{Role: c.Role}, nil
	case len(c.Password) < minPassword || len(c.Password) > maxPassword:
		return o, facts, Errorf(http.StatusBadRequest, "a password has %d to %d bytes", minPassword, maxPassword)
	}
	hash, err := bcrypt.GenerateFromPassword([]byte(c.Password), bcrypt.DefaultCost)
	return sqldb.Operator{Name: c.Name, Role: string(c.Role), Hash: string(hash), Created: time.Now()}, operatorFacts{c.Role, "set"}, err
}

func operatorError(name string, err error) error {
	switch {
	case errors.Is(err, database.ErrNotFound):
		return Errorf(http.StatusNotFound, "there is no operator %.70q", name)
	case errors.Is(err, database.ErrExists):
		return Errorf(http.StatusConflict, "the operator %s exists already", name)
	}
	return err
}

func (s *Server) addOperator(r *Request) (any, error) {
	var asked api.OperatorChange
	if err := r.Decode(&asked); err != nil {
		return nil, err
	}
	if asked.Role == "" || asked.Password == "" {
		return nil, Errorf(http.StatusBadRequest, "a new operator needs a role and a password")
	}
	o, facts, err := parseOperator(asked)
	if err != nil {
		return nil, err
	}
	err = r.Audit(Change{Action: "operator add", Target: o.Name, New: facts}, func(*Change) (err error) {
		o, err = s.Database.AddOperator(r.Context(), o)
		return operatorError(asked.Name, err)
	})
	return showOperator(o), err
}

// operator returns the operator that the path names.
func (r *Request) operator() (sqldb.Operator, error) {
	name := r.Param("name")
	if !operatorName.MatchString(name) {
		return sqldb.Operator{}, operatorError(name, database.ErrNotFound)
	}
	o, err := r.Server.Database.Operator(r.Context(), name)
	return o, operatorError(name, err)
}

func (s *Server) changeOperator(r *Request) (any, error) {
	var asked api.OperatorChange
	if err := r.Decode(&asked); err != nil {
		return nil, err
	}
	if asked.Name != "" || asked.Role == "" && asked.Password == "" {
		return nil, Errorf(http.StatusBadRequest, "set role or password: an operator's name cannot change")
	}
	old, err := r.operator()
	if err != nil {
		return nil, err
	}
	asked.Name = old.Name
	o, facts, err := parseOperator(asked)
	if err != nil {
		return nil, err
	}
	change := Change{Action: "operator password", Target: o.Name, New: facts}
	if asked.Role != "" {
		change.Action, change.Old = "operator role", operatorFacts{Role: api.Role(old.Role)}
	}
	err = r.Audit(change, func(*Change) (err error) {
		if o, err = s.Database.ChangeOperator(r.Context(), o); err == nil {
			forgetQuestion.AskAll(r, old.Name)
		}
		return operatorError(old.Name, err)
	})
	return showOperator(o), err
}

func (s *Server) removeOperator(r *Request) (any, error) {
	old, err := r.operator()
	if err != nil {
		return nil, err
	}
	return showOperator(old), r.Audit(Change{Action: "operator remove", Target: old.Name, Old: operatorFacts{Role: api.Role(old.Role)}}, func(*Change) error {
		_, err := s.Database.RemoveOperator(r.Context(), old.Name)
		if err == nil {
			forgetQuestion.AskAll(r, old.Name)
		}
		return operatorError(old.Name, err)
	})
}
