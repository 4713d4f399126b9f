package bench

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
	"time"

	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/link"
	"github.com/otpd/otpd/internal/sleep"
	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/wire"
)

const loginMethod = "All clients want to come in at the same moment, or at a rate; the time of one is from the moment at which it was meant to begin " +
	"until its session is established, handshake and refusals with a time to wait included. Sessions stay until all are in. By gate: QUIC and TLS " +
	"handshake, schema, one call to an AI that makes the session's object. By password: the same, to the accounts UberDOG (argon2id as it ships); the " +
	"accounts were made before. By token: the accounts' tokens, which cost no hash."

type loginCmd struct {
	Clients int      `default:"200" help:"Clients that want in."`
	Rate    int      `help:"So many want to begin each second; 0: all at once."`
	AtOnce  int      `default:"100" help:"Handshakes and calls under way."`
	Way     []string `default:"gate,password,token" enum:"gate,password,token" help:"How they come in: without an account, by password, by token."`
	placeFlags
	runFlags
}

func (c *loginCmd) run(ctx context.Context, _ *slog.Logger) error {
	return c.measure(ctx, "login", loginMethod, c.launcher(), c.jobs)
}

func (c *loginCmd) jobs(*launcher) (jobs []job, err error) {
	if c.Clients < 1 || c.Clients > 10_000 || c.Rate < 0 || c.AtOnce < 1 {
		return nil, fmt.Errorf("%d logins at %d a second, %d at once: want 1 to 10000 logins, 1 or more at once, and no rate below 0: %w", c.Clients, c.Rate, c.AtOnce, ErrConfig)
	}
	pace := "at once"
	if c.Rate > 0 {
		pace = fmt.Sprintf("%d a second", c.Rate)
	}
	for _, way := range c.Way {
		jobs = append(jobs, job{
			name: fmt.Sprintf("%d logins by %s, %s", c.Clients, way, pace), settings: map[string]float64{"clients": float64(c.Clients), "rate": float64(c.Rate)},
			server: &ServerConfig{}, run: func(ctx context.Context, i Info) (sample, error) { return c.storm(ctx, i, way) },
		})
	}
	return jobs, nil
}

// storm is a number of clients that log in.
type storm struct {
	load    *load
	server  Info
	atOnce  int
	clients []*plain // nil: not connected
	tokens  []string
	retries atomic.Int64
}

func (c *loginCmd) storm(ctx context.Context, server Info, way string) (sample, error) {
	l, err := newLoad(ctx, loadConfig{})
	if err != nil {
		return sample{}, err
	}
	s := &storm{load: l, server: server, atOnce: c.AtOnce, clients: make([]*plain, c.Clients), tokens: make([]string, c.Clients)}
	defer s.leave()
	method := map[string]string{"password": "Login", "token": "Resume"}[way]
	if method != "" {
		if err := s.prepare(ctx, method == "Resume"); err != nil {
			return sample{}, err
		}
	}
	before, err := l.look(server, "?collect")
	if err != nil {
		return sample{}, err
	}
	h, err := timed(ctx, c.Clients, c.AtOnce, c.Rate, func(ctx context.Context, i int) error {
		args := credentials(i)
		if method == "Resume" {
			args = fields.AppendString(fields.AppendArrayHeader(nil, 1), s.tokens[i])
		}
		return s.enter(ctx, i, method, args)
	})
	if err != nil {
		return sample{}, err
	}
	after, err := l.look(server, "")
	if err != nil {
		return sample{}, err
	}
	out := spent(server, before, after, new(histogram))
	h.quantiles(out.values, "")
	took := (after.at - before.at).Seconds()
	out.values["operations_per_s"], out.values["retries"] = float64(c.Clients)/took, float64(s.retries.Load())
	if cores, ok := out.values["server_cores"]; ok {
		out.values["cpu_ms_per_login"] = cores * took * 1000 / float64(c.Clients)
	}
	return out, nil
}

// prepare makes the accounts, takes a token of each if asked to, and logs out.
func (s *storm) prepare(ctx context.Context, tokens bool) error {
	_, err := timed(ctx, len(s.clients), s.atOnce, 0, func(ctx context.Context, i int) error {
		if err := s.enter(ctx, i, "Register", credentials(i)); err != nil || !tokens {
			return err
		}
		result, err := s.clients[i].call(s.call(2, "Token", fields.AppendString(fields.AppendArrayHeader(nil, 1), "bench")))
		if err != nil {
			return err
		}
		if _, result, err = fields.ReadArrayHeader(result); err != nil {
			return err
		}
		token, _, err := fields.ReadString(result)
		s.tokens[i] = string(token)
		return err
	})
	s.leave()
	s.retries.Store(0)
	return err
}

// credentials are those of the i-th account, as the call's argument.
func credentials(i int) []byte {
	b := fields.AppendArrayHeader(nil, 2)
	b = fields.AppendString(b, fmt.Sprintf("player%d", i))
	return fields.AppendString(b, fmt.Sprintf("correct horse %d", i))
}

// call is the n-th call of a client, to the accounts UberDOG.
func (s *storm) call(n uint32, method string, args []byte) *wire.ClientCall {
	return &wire.ClientCall{Call: n, Ref: wire.UberDOGRef(auth.Number), Field: s.load.schema.Class("Auth").FieldByName(method).Number, Timeout: 30_000, Args: args}
}

// enter connects a client and logs it in by a method of the accounts UberDOG, or by the gate if that is empty. It tries
// again what was refused with a time to wait.
func (s *storm) enter(ctx context.Context, i int, method string, args []byte) error {
	call := s.load.enterCall(1)
	if method != "" {
		call = s.call(1, method, args)
	}
	for {
		var err error
		if s.clients[i] == nil {
			s.clients[i], err = dialPlain(ctx, s.load, s.server, i)
		}
		if err == nil {
			if _, err = s.clients[i].call(call); err == nil {
				return nil
			}
		}
		wait, ok := auth.RetryAfter(err)
		if errors.Is(err, link.ErrRefused) {
			wait, ok = 100*time.Millisecond, true
		}
		if !ok {
			return fmt.Errorf("login %d by %s: %w", i, strings.ToLower(method+" call"), err)
		}
		s.retries.Add(1)
		if !sleep.For(ctx, wait) {
			return context.Cause(ctx)
		}
	}
}

// leave ends all sessions.
func (s *storm) leave() {
	for i, c := range s.clients {
		if c != nil {
			_ = c.conn.Close(0, "") // it may have ended
			s.clients[i] = nil
		}
	}
}
