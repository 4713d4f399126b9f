package admin

import (
	"context"
	"encoding/json"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/operator/api"
)

// During an outage, a daemon goes by the logins that it has accepted lately.
func TestAnOutageDoesNotBringBackARemovedOrDemotedOperator(t *testing.T) {
	t.Parallel()
	first := newEmptyServer(t)
	second := newEmptyServerOn(t, first.Database)
	first.Cluster = pair{second.Server}
	tokens := map[string]string{}
	for _, name := range []string{"removed", "demoted", "kept"} {
		first.add(name, api.RoleDeveloper)
		tokens[name] = first.logIn(name)
		require.Equal(t, http.StatusOK, second.ask(tokens[name], "GET", "/me", nil).Code)
	}
	first.ask(testKey, "DELETE", "/operators/removed", nil)
	first.ask(testKey, "PATCH", "/operators/demoted", api.OperatorChange{Role: api.RoleViewer})
	ended, end := context.WithCancel(t.Context()) // so that the database does not answer
	end()
	for name, want := range map[string]int{"removed": 503, "demoted": 503, "kept": 200} {
		require.Equal(t, want, second.ask(tokens[name], "GET", "/me", nil, func(r *http.Request) { *r = *r.WithContext(ended) }).Code, name)
	}
}

func TestAPageOfTheAuditLogIsBoundedByItsValues(t *testing.T) {
	t.Parallel()
	s := newEmptyServer(t)
	for _, action := range strings.Split("abcde", "") {
		change := Change{Action: action, New: strings.Repeat("x", MaxPageBytes/2)}
		require.NoError(t, s.Background(t.Context()).Audit(change, func(*Change) error { return nil }))
	}
	var pages []string
	for after, more := "", true; more; more = after != "" {
		var log api.AuditLog
		require.NoError(t, json.Unmarshal(s.ask(testKey, "GET", "/audit?after="+after, nil).Body.Bytes(), &log))
		actions := ""
		for _, e := range log.Entries {
			actions += e.Action
		}
		pages, after = append(pages, actions), log.Next
	}
	require.Equal(t, []string{"ed", "cb", "a"}, pages)
}
