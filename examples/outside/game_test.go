package main

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"
	"testing/cryptotest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/ai/boards"
	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/otpdtest"
	"github.com/otpd/otpd/uberdog/auth"
)

const secret = "the secret of this test"

// stage is the game in a simulated world.
type stage struct {
	*otpdtest.World
	t    *testing.T
	game *game
}

func newStage(t *testing.T, oracleURL string, options ...otpdtest.Option) *stage {
	t.Helper()
	classes := do.NewRegistry()
	require.NoError(t, new(game).classes(classes))

	s := &stage{World: otpdtest.New(t, classes, append(options, otpdtest.FailOnAdviceOf("0.8.0"))...), t: t}
	s.startGame(oracleURL)
	return s
}

func (s *stage) startGame(oracleURL string) {
	g := &game{secret: []byte(secret), oracleURL: oracleURL}
	s.game = g
	s.Start("game", func(ctx context.Context) error { return g.server().Run(ctx, ai.Config{}) })
	s.Advance(2 * time.Second)
}

type player struct {
	*client.Repository
	door  *auth.Auth
	hero  *Hero
	token string
}

func (s *stage) join(name string) player {
	c := s.Client(name)
	door, err := client.UberDOG[auth.Auth](c, auth.ID())
	require.NoError(s.t, err)
	guest, err := otpdtest.Call(c, &door.Guest, auth.Resumption{})
	require.NoError(s.t, err)
	return player{c, door, client.FindAll[Hero](c)[0], guest.Token.Secret}
}

// webhook is the provider's request for a payment of 100 gems.
func webhook(site, key, id string, hero do.ID) *http.Request {
	body := fmt.Appendf(nil, "{ \"id\": %q,\r\n \"hero\": %q, \"gems\": 100 }\n", id, hero)
	r := httptest.NewRequest(http.MethodPost, site+"/hooks/payment", bytes.NewReader(body))
	r.RequestURI = ""
	r.Header.Set("X-Signature", string(sign([]byte(key), body)))
	return r
}

func (s *stage) ask(r *http.Request) *httptest.ResponseRecorder {
	answer := httptest.NewRecorder()
	s.ServeHTTP(answer, r)
	return answer
}

func (s *stage) stored(id do.ID) (hero *Hero) {
	s.Do(s.game.repo, func(ctx context.Context) error {
		row, err := ai.Load[Hero](ctx, s.game.repo, id)
		hero = row.Object
		return err
	})
	return hero
}

func TestPaymentCountsOnce(t *testing.T) {
	s := newStage(t, "")
	ann := s.join("ann")
	id := ann.hero.ID()

	require.Equal(t, http.StatusUnauthorized, s.ask(webhook("", "a guess", "forged", id)).Code)
	require.Equal(t, http.StatusServiceUnavailable, s.ask(webhook("", secret, "nobody's", townID)).Code)
	require.Equal(t, http.StatusBadRequest, s.ask(webhook("", secret, "", id)).Code)
	require.Equal(t, http.StatusBadRequest, s.ask(webhook("", secret, "no hero", do.ID{})).Code)
	for range 3 {
		require.Equal(t, http.StatusOK, s.ask(webhook("", secret, "online", id)).Code)
		require.EqualValues(t, 100, ann.hero.Gems)
	}

	s.Kill("ann")
	for range 3 {
		require.Equal(t, http.StatusOK, s.ask(webhook("", secret, "offline", id)).Code)
		s.RestartDaemon()
		require.EqualValues(t, 200, s.stored(id).Gems)
	}
}

// Whatever happens while orders are open, a player pays for the answered ones and for no others.
func TestOrdersAreAnsweredOrRefunded(t *testing.T) {
	var keys sync.Map
	oracle := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		question, _ := io.ReadAll(r.Body)
		_, repeated := keys.Swap(r.Header.Get("Idempotency-Key"), true)
		if string(question) == "hard" || !repeated {
			w.WriteHeader(http.StatusBadGateway)
		}
		_, _ = io.WriteString(w, "yes")
	}))
	defer oracle.Close()

	for seed := range uint64(16) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			cryptotest.SetGlobalRandom(t, seed) // for the pauses between attempts
			random := rand.New(rand.NewPCG(seed, 0))
			s := newStage(t, oracle.URL, otpdtest.Seed(seed), otpdtest.Shards(1+random.IntN(3)))
			ann := s.join("ann")
			id := ann.hero.ID()
			require.Equal(t, http.StatusOK, s.ask(webhook("", secret, "gems", id)).Code)

			for _, question := range []string{"hard", "easy", "hard", "hard"} {
				_, err := otpdtest.Call(ann, &ann.hero.Ask, question)
				require.NoError(t, err)
			}
			require.EqualValues(t, 100-4*price, ann.hero.Gems)

			s.SetDatabaseLink(otpdtest.Link{RoundTrip: 100 * time.Millisecond})
			s.Advance(time.Duration(random.IntN(12_000)) * time.Millisecond)
			var earned int64
			switch seed % 4 {
			case 0:
				s.Kill("ann")
			case 1:
				s.Kill("game")
				s.startGame(oracle.URL)
			case 2:
				s.RestartDaemon()
			case 3:
				earned = s.mineInCave(id)
			}

			s.Advance(5 * time.Minute)
			require.Equal(t, 100-price+earned, s.stored(id).Gems)
			require.Equal(t, silence, s.stored(id).Prophecy, "the refunds come last")
		})
	}
}

// mineInCave moves a hero to the map of another process, which keeps changing its gems. It returns what was added.
func (s *stage) mineInCave(id do.ID) (earned int64) {
	caveID := do.WellKnown(2)
	cave := s.AI("cave", func(ctx context.Context, r *ai.Repository) error {
		return r.CreateWait(ctx, do.New[Town](), ai.Place{ID: caveID})
	})
	s.Do(s.game.repo, func(context.Context) error {
		return ai.Find[Hero](s.game.repo, id).Move(do.Location{Parent: caveID})
	})

	for ; earned < 200; earned++ {
		s.Do(cave, func(context.Context) error {
			ai.Find[Hero](cave, id).Gems++
			return nil
		})
		s.Advance(100 * time.Millisecond)
	}
	return earned
}

func TestLeaderboardIsPublicAndKept(t *testing.T) {
	s := newStage(t, "")
	score := func(name string, score int64) {
		s.Do(s.game.repo, func(context.Context) error {
			heroes := boards.Named(s.game.repo, "heroes")
			return heroes.Set(do.NewID(1, score, 1), boards.Score{Points: score, Name: name})
		})
	}
	score("Ann", 5)
	score("<b>Bo", 9)

	for i := range int64(2) {
		world := s.World
		answer := httptest.NewRecorder()
		world.ServeHTTP(answer, httptest.NewRequest(http.MethodGet, "/leaderboard", nil))
		require.JSONEq(t, `[{"name":"<b>Bo","score":9},{"name":"Ann","score":5}]`, answer.Body.String())

		score("Late", 20+i)
		s.game.board.read = s.game.board.read.Add(time.Hour) // however slow this test is
	}
}

func TestRouteChecksAToken(t *testing.T) {
	s := newStage(t, "")
	ann, bo, cy := s.join("ann"), s.join("bo"), s.join("cy")
	me := func(token string) *httptest.ResponseRecorder {
		r := httptest.NewRequest(http.MethodGet, "/me", nil)
		r.Header.Set("Authorization", "Bearer "+token)
		return s.ask(r)
	}
	for _, p := range []player{ann, bo, cy} {
		require.Contains(t, me(p.token).Body.String(), p.hero.Name)
	}

	_, err := otpdtest.Call(ann, &ann.door.Revoke, auth.Revocation{})
	require.NoError(t, err)
	operator := s.AI("operator")
	door, err := ai.UberDOG[auth.Auth](operator, auth.ID())
	require.NoError(t, err)
	_, err = otpdtest.Call(operator, &door.Ban, auth.BanRequest{Name: bo.hero.Name})
	require.NoError(t, err)

	for _, token := range []string{"", "nonsense", cy.token[:40] + ann.token[40:], ann.token, bo.token} {
		require.Equal(t, http.StatusUnauthorized, me(token).Code)
	}
}

func TestHeroWalksAroundWalls(t *testing.T) {
	s := newStage(t, "")
	ann := s.join("ann")
	for _, goal := range []Tile{{5, 2}, {2, 0}, {-1, 900}, {3, 0}} {
		setsOut, err := otpdtest.Call(ann, &ann.hero.WalkTo, goal)
		require.NoError(t, err)
		require.Equal(t, goal == Tile{3, 0}, setsOut, goal)
	}

	require.Len(t, ann.hero.Path, 9)
	s.Advance(10 * stepTime)
	require.Equal(t, Tile{3, 0}, ann.hero.At)
}
