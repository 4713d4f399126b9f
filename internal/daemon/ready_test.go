package daemon

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestReadinessCanIgnoreOverload(t *testing.T) {
	status := func(target string, why error) int {
		w := httptest.NewRecorder()
		serveReady(func() error { return why })(w, httptest.NewRequest(http.MethodGet, target, nil))
		return w.Code
	}
	require.Equal(t, http.StatusServiceUnavailable, status("/readyz", errOverloaded))
	require.Equal(t, http.StatusOK, status("/readyz?exclude=overloaded", errOverloaded))
	require.Equal(t, http.StatusServiceUnavailable, status("/readyz?exclude=overloaded", errNoSchema))
}
