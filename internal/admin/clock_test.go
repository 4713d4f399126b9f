package admin

import (
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/messagedirector/worldtime"
)

func TestLoginsAndAuditUseTheWorldsTime(t *testing.T) {
	s, then := newEmptyServer(t), time.Date(2001, 2, 3, 4, 0, 0, 0, time.UTC)
	s.Director.ResumeClock(worldtime.Memo{Now: then.UnixNano(), Ahead: time.Since(then)})
	s.add("ann", api.RoleDeveloper)

	login := s.ask("", "POST", "/login", api.Login{Name: "ann", Password: testPassword})
	require.Contains(t, login.Body.String(), `"2001-02-`)

	audit := s.ask(s.logIn("ann"), "GET", "/audit", nil)
	require.Equal(t, http.StatusOK, audit.Code, audit.Body)
	require.Contains(t, audit.Body.String(), `"2001-02-03T`)
}
