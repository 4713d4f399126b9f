package daemon

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestPlayersPortDoesNotSayWhyItIsNotReady(t *testing.T) {
	d := startWatched(t, 1, nil).daemons[0]
	d.loading.Add(1)
	require.Error(t, d.Ready())

	answer := httptest.NewRecorder()
	require.True(t, d.answerHealthCheck(answer, httptest.NewRequest(http.MethodGet, readyPath, nil), false))
	require.Equal(t, http.StatusServiceUnavailable, answer.Code)
	require.Empty(t, answer.Body.String())
}
