package admin

import (
	"context"
	"encoding/json"
	"errors"
	"math"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/operator/api"
)

// otherDaemon is a cluster in which a function answers for the daemon that has partition 0.
type otherDaemon func(request []byte) ([]byte, error)

func (otherDaemon) Daemons() []Daemon {
	return []Daemon{{ID: do.WellKnown(1)}, {ID: do.WellKnown(2), Hosts: []do.Partition{0}}}
}

func (f otherDaemon) Ask(_ context.Context, _ do.ID, request []byte) ([]byte, error) {
	return f(request)
}

func TestADaemonRefusesQuestionsThatItCannotRead(t *testing.T) {
	t.Parallel()
	s := newEmptyServer(t)
	for request, want := range map[string]string{
		`[]`:                                  "cannot unmarshal array",
		`{"question": "sender", "body": [1]}`: "question sender: json: cannot unmarshal array",
		`{"rest": "forgotten"}`:               "a long answer was fetched too slowly",
	} {
		var r reply
		require.NoError(t, json.Unmarshal(s.Answer([]byte(request)), &r))
		require.Contains(t, r.Error.Text, want)
	}

	r := s.Background(t.Context())
	_, err := senderQuestion.Ask(r, do.WellKnown(2), do.ID{})
	require.EqualError(t, err, "there is no daemon #2")
	s.Cluster = otherDaemon(func([]byte) ([]byte, error) { return []byte("["), nil })
	_, err = senderQuestion.Ask(r, do.WellKnown(2), do.ID{})
	require.EqualError(t, err, "the answer of daemon #2: unexpected end of JSON input")
}

func TestALongAnswerTravelsInPartsThatTheBusCarries(t *testing.T) {
	t.Parallel()
	s := newEmptyServer(t)
	long := strings.Repeat("x", 1<<20)
	q := Question[int, string]{"long"}
	s.questions[q.Name] = q.AnsweredBy(func(context.Context, api.Role, int) (string, error) { return long, nil })
	s.Cluster = otherDaemon(func(request []byte) ([]byte, error) {
		answer := s.Answer(request)
		require.Less(t, len(answer), 1<<20)
		return answer, nil
	})
	got, err := q.AskHost(s.Background(t.Context()), do.WellKnown(7), 0)
	require.NoError(t, err)
	require.True(t, got == long)
}

func TestAskingAMovingShardEndsWithTheRequest(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s, asked := newEmptyServer(t), 0
		s.Cluster = otherDaemon(func([]byte) ([]byte, error) { asked++; return nil, errors.New("no route") })
		ctx, cancel := context.WithTimeout(t.Context(), 120*time.Millisecond)
		defer cancel()
		_, err := lookQuestion.AskHost(s.Background(ctx), do.WellKnown(7), do.WellKnown(7))
		require.EqualError(t, err, "a daemon does not answer: no route")
		require.Equal(t, 3, asked)
	})
}

func TestAnAnswerThatIsNoJSONIsAnErrorOfTheServer(t *testing.T) {
	t.Parallel()
	s := newEmptyServer(t)
	s.Status = func(context.Context) any { return math.NaN() }
	w := s.ask(testKey, "GET", "/status", nil)
	require.Equal(t, http.StatusInternalServerError, w.Code)
	require.JSONEq(t, `{"error": "json: unsupported value: NaN"}`, w.Body.String())

	s.Status = func(context.Context) any { return struct{ Daemons map[string]int }{} }
	require.JSONEq(t, `{"Daemons": {}}`, s.ask(testKey, "GET", "/status", nil).Body.String())
}

func TestARequestWithoutALoginIsToldHowToGetOne(t *testing.T) {
	t.Parallel()
	w := newEmptyServer(t).ask("", "GET", "/status", nil)
	require.Equal(t, "Bearer", w.Header().Get("WWW-Authenticate"))
	require.JSONEq(t, `{"error": "log in, or open the link that otpd console prints"}`, w.Body.String())
}
