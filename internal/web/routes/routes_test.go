package routes

import (
	"bytes"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/messagedirector"
	"github.com/otpd/otpd/wire"
)

var quiet = slog.New(slog.DiscardHandler)

// rig is a Gateway on a bus with a virtual clock.
type rig struct {
	*Gateway
	t *testing.T
}

func withRig(t *testing.T, test func(*testing.T, rig)) {
	synctest.Test(t, func(t *testing.T) {
		d, err := messagedirector.New(messagedirector.Config{})
		require.NoError(t, err)
		g := NewGateway(d, quiet)
		go func() { _ = g.Run(t.Context()) }()
		test(t, rig{g, t})
	})
}

func (r rig) serve(name string, h http.HandlerFunc, patterns ...string) *Server {
	s := NewServer(name, quiet)
	r.t.Cleanup(s.Close)
	for _, pattern := range patterns {
		require.NoError(r.t, s.Handle(pattern, h))
	}
	s.Join(r.seat.Director())
	return s
}

// begin posts a body, and returns when nothing more happens without time. The function waits for the answer.
func (r rig) begin(path string, body io.Reader) func() *httptest.ResponseRecorder {
	w, done := httptest.NewRecorder(), make(chan struct{})
	go func() {
		defer close(done)
		r.Table().ServeHTTP(w, httptest.NewRequest(http.MethodPost, path, body))
	}()
	synctest.Wait()

	return func() *httptest.ResponseRecorder {
		<-done
		return w
	}
}

func (r rig) post(path string) *httptest.ResponseRecorder { return r.begin(path, nil)() }

func (r rig) unavailable(w *httptest.ResponseRecorder, reason string) {
	r.t.Helper()
	require.Equal(r.t, reason+"\n", w.Body.String())
	require.Equal(r.t, http.StatusServiceUnavailable, w.Code)
	require.NotEmpty(r.t, w.Header().Get("Retry-After"))
}

func says(text string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, text) }
}

func hangs(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }

func sized(n int) io.Reader { return bytes.NewReader(make([]byte, n)) }

func TestAFailureCostsOneRequest(t *testing.T) {
	withRig(t, func(t *testing.T, r rig) {
		s := r.serve("game", says("fine"), "/fine")
		for path, h := range map[string]http.HandlerFunc{
			"/panic":   func(http.ResponseWriter, *http.Request) { panic("a secret") },
			"/abort":   func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) },
			"/status":  func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(0) },
			"/upgrade": func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusSwitchingProtocols) },
			"/large":   says(strings.Repeat("x", MaxAnswer+1)),
		} {
			require.NoError(t, s.Handle(path, h))
			w := r.post(path)
			assert.Equal(t, http.StatusInternalServerError, w.Code, path)
			assert.NotContains(t, w.Body.String(), "secret")
		}

		assert.Equal(t, http.StatusRequestEntityTooLarge, r.begin("/fine", sized(MaxBody+1))().Code)
		assert.Equal(t, http.StatusRequestEntityTooLarge, r.begin("/fine", io.MultiReader(sized(MaxBody+1)))().Code)
		assert.Equal(t, "fine", r.begin("/fine", sized(MaxBody))().Body.String())
	})
}

func TestAnErrorAnswerHasNoErrorOfALibrary(t *testing.T) {
	withRig(t, func(t *testing.T, r rig) {
		const text = "buy: open /srv/game/prices.json: permission denied"
		r.serve("a", func(w http.ResponseWriter, _ *http.Request) { http.Error(w, text, 500) }, "/fails")
		r.serve("b", says(text), "/says")

		require.Equal(t, "buy: internal error\n", r.post("/fails").Body.String())
		require.Equal(t, text, r.post("/says").Body.String())
	})
}

func TestWrongPatternsAreErrors(t *testing.T) {
	s := NewServer("game", quiet)
	require.NoError(t, s.Handle("/taken", says("")))
	for _, pattern := range []string{"", "hook", "/{", "/taken", "GET /otpd.js", "a.test/client.json", "/\xff"} {
		assert.Error(t, s.Handle(pattern, says("")), pattern)
	}
	require.Error(t, s.Handle("/nil", nil))
	require.Equal(t, []string{"/taken"}, s.Routes().Patterns)
}

func TestACrowdAtOneRouteLeavesRoomForOthers(t *testing.T) {
	withRig(t, func(t *testing.T, r rig) {
		r.serve("slow", hangs, "/crowd", "/uploads")
		r.serve("game", says("paid"), "/hook")

		first := r.begin("/crowd", nil)
		for range MaxRequests - 1 {
			r.begin("/crowd", nil)
		}
		r.unavailable(r.post("/crowd"), errBusy.Error())

		for range maxBuffered / (MaxBody - freeBody) {
			r.begin("/uploads", sized(MaxBody))
		}
		r.unavailable(r.begin("/uploads", sized(MaxBody))(), errBusy.Error())
		require.Equal(t, "paid", r.begin("/hook", sized(freeBody))().Body.String())

		began := time.Now()
		r.unavailable(first(), late)
		require.Equal(t, Timeout, time.Since(began))

		synctest.Wait()
		require.Zero(t, r.buffered.Load())
		require.Empty(t, r.requests.counts)
		require.Empty(t, r.waiting)
	})
}

func TestARequestIsNeverRepeated(t *testing.T) {
	withRig(t, func(t *testing.T, r rig) {
		var runs atomic.Int32
		r.serve("game", func(http.ResponseWriter, *http.Request) { runs.Add(1) }, "/hook")
		newest := r.serve("game", hangs, "/hook")

		answer := r.begin("/hook", nil)
		newest.Close()
		r.unavailable(answer(), orphaned)
		require.Zero(t, runs.Load())
		require.Equal(t, http.StatusOK, r.post("/hook").Code)
	})
}

func TestAnUpdateFinishesRequestsAndReplacesRoutes(t *testing.T) {
	withRig(t, func(t *testing.T, r rig) {
		old := r.serve("game", func(http.ResponseWriter, *http.Request) { time.Sleep(time.Second) }, "/old", "/{a}/x")
		answer := r.begin("/old", nil)
		drained := old.Drain()
		r.unavailable(r.post("/old"), errStopping.Error())

		<-drained.Done()
		old.Close()
		require.Equal(t, http.StatusOK, answer().Code)
		r.unavailable(r.post("/old"), NoGame)

		r.serve("another", says("conflicting"), "/x/{b}")
		require.Equal(t, "conflicting", r.post("/x/x").Body.String())
		r.unavailable(r.post("/old"), NoGame)

		r.serve("game", says("new"), "/new")
		require.Equal(t, http.StatusNotFound, r.post("/old").Code)
		require.Equal(t, "new", r.post("/new").Body.String())
	})
}

func FuzzMessages(f *testing.F) {
	f.Add([]byte("POST /a?b HTTP/1.1\r\nHost: c\r\nContent-Length: 99\r\n\r\n"), []byte("\xff\r\n"), uint32(0))
	f.Add([]byte("Content-Length: 7\r\n\r\n"), []byte("x"), uint32(200))

	f.Fuzz(func(t *testing.T, head, body []byte, status uint32) {
		if r, err := unpackRequest(&wire.HTTPRequest{Head: head, Body: body}); err == nil {
			arrived, err := io.ReadAll(r.Body)
			require.NoError(t, err)
			require.Equal(t, string(body), string(arrived))
		}

		w := httptest.NewRecorder()
		writeResponse(w, new(http.Request), &wire.HTTPResponse{Status: status, Header: head, Body: body})
		if w.Code == http.StatusOK {
			require.Equal(t, fmt.Sprint(len(body)), w.Header().Get("Content-Length"))
		}
	})
}
