package commands

import (
	"cmp"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strconv"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/operator/api"
)

// listFrom lists objects from a daemon that has countless ones, and refuses pages above a size. It returns the sizes
// that were asked for.
func listFrom(t *testing.T, maxPage, limit int) (asked []int, found api.Found, err error) {
	daemon := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		size, err := strconv.Atoi(r.FormValue("limit"))
		assert.NoError(t, err)
		from, err := strconv.Atoi(cmp.Or(r.FormValue("after"), "0"))
		assert.NoError(t, err)
		asked = append(asked, size)

		w.Header().Set("Content-Type", "application/json")
		var answer any = api.Found{Objects: make([]api.Listed, size), Next: strconv.Itoa(from + size)}
		if size > maxPage {
			w.WriteHeader(http.StatusBadRequest)
			answer = map[string]string{"error": "refused"}
		}
		assert.NoError(t, json.NewEncoder(w).Encode(answer))
	}))
	defer daemon.Close()

	found, err = list(t.Context(), &Client{url: daemon.URL, transport: new(http.Transport)}, "/objects", query{}, limit)
	return asked, found, err
}

func TestALongListComesInFewPages(t *testing.T) {
	asked, found, err := listFrom(t, api.MaxFound, 21_000)
	require.NoError(t, err)
	require.Equal(t, []int{20_000, 1000}, asked)
	require.Len(t, found.Objects, 21_000)
	require.Equal(t, "21000", found.Next)
}

func TestAnOlderDaemonIsAskedForSmallerPages(t *testing.T) {
	asked, found, err := listFrom(t, 1000, 2500)
	require.NoError(t, err)
	require.Equal(t, []int{2500, 1000, 1000, 500}, asked)
	require.Len(t, found.Objects, 2500)

	asked, _, err = listFrom(t, 0, 2500)
	require.EqualError(t, err, "refused")
	require.Equal(t, []int{2500, 1000}, asked)
}
