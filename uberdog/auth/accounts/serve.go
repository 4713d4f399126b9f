package accounts

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"runtime"
	"sync/atomic"
	"time"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository/aicore"
	"github.com/otpd/otpd/internal/stored/sanctions"
	"github.com/otpd/otpd/internal/sys/attempts"
	"github.com/otpd/otpd/uberdog"
	"github.com/otpd/otpd/uberdog/auth"
)

// Config says how accounts are served. The zero value is what a production server wants.
type Config struct {
	Params   Params        // of new hashes
	Hashes   int           // computed at once; 0: one per core
	Memory   uint32        // KiB for all hashes together; 0: enough for Hashes of Params
	Queue    int           // logins that may wait for a hash; more are refused with Overload; 0: 256
	Patience time.Duration // logins that would wait longer are refused with Overload; 0: 5 s

	// Concurrent is how many logins run at once, apart from those that wait for a hash or the Authenticator; 0: 64.
	// The others wait in order. Raise it if Objects waits for a slow service.
	Concurrent int

	// Burst is the number of attempts for one name, of which Interval restores one; 0: 10, 6 s. A success restores all.
	Burst    int
	Interval time.Duration
	// AddressBurst and AddressInterval are the same for one address: an IPv4 address, or the first 64 bits of an IPv6
	// address; 0: 60, 1 s; AddressBurst below 0: no limit. Successful logins do not count.
	// New guests have a separate limit of the same size.
	AddressBurst    int
	AddressInterval time.Duration

	Sessions Sessions // how many sessions an account may have

	// Objects returns the objects that are active while an account has a session. nil: none. It cannot be combined with
	// AllowMany.
	Objects     Objects
	ObjectsTime time.Duration // how long a login waits for the objects of the previous session to unload; 0: 20 s

	// Belongings says what is exported and deleted with an account. nil: the rows whose field Account has its id.
	Belongings Belongings

	TokenLife time.Duration // how long a token is valid, except a guest's; 0: 30 days; below 0: no tokens

	// Guests lets players log in without a name or a password, by the call Guest. It needs tokens.
	Guests bool

	// ExpireGuests deletes a guest and its belongings when TokenLife and this time have passed since its last login.
	// Guests with an external login, a role or a session stay. 0: all stay. So they do below a second, with a warning.
	ExpireGuests time.Duration
	// KeepGuest can save a guest from that, such as one who has paid. It runs as a handler. After an error the guest
	// stays, too.
	KeepGuest func(ctx context.Context, who auth.Identity) (bool, error)

	// Logins serves the Logins UberDOG: nonces, linked logins and reset codes. It needs [RegisterLogins]. A process
	// without it still follows the links that exist.
	Logins *LoginsConfig

	// Authenticator checks tickets. nil: logins by ticket are refused.
	Authenticator     Authenticator
	AuthenticatorTime time.Duration // time limit for a ticket, once it has its turn; 0: 5 s
	NoPasswords       bool          // refuse passwords and registrations

	Random io.Reader    // of salts and tokens; nil: the system's
	Log    *slog.Logger // nil: slog's default
}

func (c Config) withDefaults() Config {
	c.Hashes = cmp.Or(c.Hashes, runtime.GOMAXPROCS(0))
	c.Queue = cmp.Or(c.Queue, 256)
	c.Concurrent = cmp.Or(c.Concurrent, 64)
	c.Burst = cmp.Or(c.Burst, 10)
	c.AddressBurst = cmp.Or(c.AddressBurst, 60)
	c.Patience = cmp.Or(c.Patience, 5*time.Second)
	c.Interval = cmp.Or(c.Interval, 6*time.Second)
	c.AddressInterval = cmp.Or(c.AddressInterval, time.Second)
	c.TokenLife = cmp.Or(c.TokenLife, 30*24*time.Hour)
	c.AuthenticatorTime = cmp.Or(c.AuthenticatorTime, 5*time.Second)
	c.ObjectsTime = cmp.Or(c.ObjectsTime, 20*time.Second)
	c.Params = c.Params.withDefaults()
	c.Memory = cmp.Or(c.Memory, uint32(max(0, c.Hashes))*c.Params.Memory)
	c.Random = cmp.Or(c.Random, rand.Reader)
	c.Log = cmp.Or(c.Log, slog.Default())
	return c
}

// ErrConfig is wrapped by errors about a Config.
var ErrConfig = errors.New("wrong configuration")

func (c Config) validate() error {
	for _, v := range []struct {
		name string
		ok   bool
		is   any
	}{
		{"Hashes", c.Hashes > 0, c.Hashes},
		{"Queue", c.Queue > 0, c.Queue},
		{"Patience", c.Patience > 0, c.Patience},
		{"Concurrent", c.Concurrent > 0, c.Concurrent},
		{"Burst", c.Burst > 0, c.Burst},
		{"Interval", c.Interval > 0, c.Interval},
		{"AddressInterval", c.AddressInterval > 0, c.AddressInterval},
		{"AuthenticatorTime", c.AuthenticatorTime > 0, c.AuthenticatorTime},
		{"ObjectsTime", c.ObjectsTime > 0, c.ObjectsTime},
		{"Sessions, with Objects,", c.Objects == nil || c.Sessions != AllowMany, c.Sessions},
		{"TokenLife, with Guests,", !c.Guests || c.TokenLife > 0, c.TokenLife},
		{"ExpireGuests", c.ExpireGuests >= 0, c.ExpireGuests},
		{"Sessions", c.Sessions <= AllowMany, uint8(c.Sessions)},
	} {
		if !v.ok {
			return fmt.Errorf("accounts: %w: %s is %v", ErrConfig, v.name, v.is)
		}
	}
	if err := c.Logins.validate(c.NoPasswords); err != nil {
		return err
	}
	return c.Params.validate()
}

// AuthUD answers the calls of the Auth UberDOG.
type AuthUD struct {
	auth.Auth
	*service
	repo    *ai.Repository
	resumer *deletionResumer
}

// Register registers the behaviour that serves Auth. The class itself is registered by auth.Register.
func Register(r *do.Registry) error { return r.Behave(func() *AuthUD { return &AuthUD{} }) }

// Serve makes the repository's process serve the Auth UberDOG. Call it on the loop, or before the loop runs.
func Serve(r *ai.Repository, cfg Config) (*AuthUD, error) {
	s, err := newService(cfg)
	if err != nil {
		return nil, fmt.Errorf("accounts: serve: %w", err)
	}
	if own := aicore.Of(r).Config.Registry; own != nil {
		if err := checkEraseHooks(own.Schema(), cfg); err != nil {
			return nil, fmt.Errorf("accounts: serve: %w", err)
		}
	}

	u := &AuthUD{service: s, repo: r}
	u.resumer = newDeletionResumer(u)
	s.deletionGoesOn, s.callOffDeletion = u.hasSentHooks, u.endDeletion
	s.store, s.sessions = &accountRows{r}, &clusterSessions{r}
	s.linkedTo = u.followLink
	s.linkedKeys = u.keysOfLogins
	s.sanctions = u.sanctionsIfStored
	s.locks.wait, s.commit = r.Elsewhere, r.Commit
	s.now, s.caller, s.offload, s.sleep = r.Now, uberdog.CallerOf, r.Offload, r.Sleep
	s.afterAnswer = func(fn func(context.Context)) {
		_ = r.Do(func(ctx context.Context) error { // it only fails if the process is ending
			fn(ctx)
			return nil
		})
	}
	s.waiting = func(session do.Channel, p auth.Place) {
		if session.Kind != do.KindSession { // a process creates an account
			return
		}
		if err := u.Waiting.SendTo(session, p); err != nil {
			s.log.Warn("accounts: could not send a position in the login queue", "session", session, "err", err)
		}
	}

	if err := s.serveLogins(r); err != nil {
		return nil, err
	}
	if err := uberdog.Serve(r, auth.ID(), u); err != nil {
		return u, err
	}

	u.resumer.lookAfter(resumePauses.Max)
	if s.cfg.ExpireGuests > 0 {
		u.searchGuests(searchDelay, nil)
	}
	return u, nil
}

// newService makes a service that has no cluster yet.
func newService(cfg Config) (*service, error) {
	cfg = cfg.withDefaults()
	if err := cfg.validate(); err != nil {
		return nil, err
	}
	if cfg.ExpireGuests > 0 && cfg.ExpireGuests < time.Second {
		cfg.Log.Warn("accounts: ExpireGuests is less than a second, so all guests are kept: "+
			"give it a unit, as in 60 * 24 * time.Hour", "value", cfg.ExpireGuests)
		cfg.ExpireGuests = 0
	}

	h, err := newHasher(cfg.Params, cfg.Random)
	if err != nil {
		return nil, err
	}
	queue := func(slots int, memory uint64) *workQueue {
		return &workQueue{slots: slots, memory: memory, queue: cfg.Queue, patience: cfg.Patience, now: time.Now}
	}
	issuers := newIssuerQueues(cfg.Authenticator, func() *workQueue { return queue(maxAuthenticating, 0) })

	return &service{
		cfg: cfg, hasher: h, hashing: queue(cfg.Hashes, uint64(cfg.Memory)), authenticating: issuers,
		names:     attempts.Limiter{Burst: cfg.Burst, Interval: cfg.Interval},
		addresses: attempts.Limiter{Burst: cfg.AddressBurst, Interval: cfg.AddressInterval},
		locks:     accountLocks{waiting: make(map[do.ID][]*lockWaiter)},
		loggingIn: make(map[do.Channel]bool), log: cfg.Log,
		turns:       loginTurns{limit: cfg.Concurrent, running: make(map[do.Channel]time.Time)},
		newGuests:   attempts.Limiter{Burst: cfg.AddressBurst, Interval: cfg.AddressInterval},
		commit:      func(context.Context) error { return nil },
		afterAnswer: func(fn func(context.Context)) { fn(context.Background()) },
		linkedTo:    func(context.Context, Subject) (*account, error) { return nil, nil },
		linkedKeys:  func(context.Context, do.ID) ([]string, error) { return nil, nil },
		sanctions:   func(context.Context, sanctions.Request) ([]sanctions.Entry, error) { return nil, nil },

		deletionGoesOn:  func(context.Context, do.ID) (bool, error) { return false, nil },
		callOffDeletion: func(context.Context, do.ID) error { return nil },
	}, nil
}

// OnSignUp makes an account and logs in.
func (s *service) OnSignUp(ctx context.Context, c auth.Login) (auth.Identity, error) {
	return s.OnRegister(ctx, auth.Credentials(c))
}

// OnSignIn logs in by password.
func (s *service) OnSignIn(ctx context.Context, c auth.Login) (auth.Identity, error) {
	return s.OnLogin(ctx, auth.Credentials(c))
}

// counts are the service's counters, which Metrics reads on other goroutines.
type counts struct {
	registered, admitted, resumed, denied, refusedNew, limitedName, limitedAddress, activated atomic.Uint64

	queued     atomic.Int64  // logins that wait for their turn
	turnedAway atomic.Uint64 // those that did not get it in time
}

// Metrics are the numbers of this process: see ai.MetricsHandler.
func (u *AuthUD) Metrics() []ai.Metric {
	c, h := &u.counts, u.hashing.stats()
	count := func(name, help string, v uint64, labels ...string) ai.Metric {
		return ai.Metric{Name: "otpd_auth_" + name + "_total", Help: help, Counter: true, Labels: labels, Value: float64(v)}
	}
	gauge := func(name, help string, v float64) ai.Metric {
		return ai.Metric{Name: "otpd_auth_" + name, Help: help, Value: v}
	}
	refused := "Refused attempts, by cause."
	return []ai.Metric{
		count("accounts_made", "Accounts created.", c.registered.Load()),
		count("sessions", "Successful logins.", c.admitted.Load()),
		count("resumes", "Successful logins by token.", c.resumed.Load()),
		count("objects", "Objects of accounts that were activated at login.", c.activated.Load()),
		count("refused", refused, c.denied.Load(), "cause", "denied"),
		count("refused", refused, c.refusedNew.Load(), "cause", "elsewhere"),
		count("refused", refused, c.limitedName.Load(), "cause", "name_rate"),
		count("refused", refused, c.limitedAddress.Load(), "cause", "address_rate"),
		count("refused", refused, h.refused+c.turnedAway.Load(), "cause", "overload"),
		gauge("logins_waiting", "Logins waiting for their turn.", float64(c.queued.Load())),
		count("hashes", "Password hashing requests served.", h.served),
		gauge("hashes_running", "Password hashes running now.", float64(h.running)),
		gauge("hashes_waiting", "Logins waiting in the queue for password hashing.", float64(h.waiting)),
		gauge("hash_seconds", "Moving average of the time that a hashing request takes.", float64(h.meanMicroseconds)/1e6),
		gauge("hash_memory_peak_bytes", "Peak memory used by concurrent password hashes.", float64(h.peak)*1024),
	}
}
