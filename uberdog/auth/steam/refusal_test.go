package steam_test

import (
	"fmt"
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/test/fakesteam"
	"github.com/otpd/otpd/uberdog/auth/accounts"
)

func TestRefusalHasSteamsTextAndNoSecret(t *testing.T) {
	ticket := fakesteam.Ticket(1)
	cfg := serve(t, func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, `{"response": {"error": {"errorcode": 102, "errordesc": "Ticket for other app %s %s"}}}`,
			fakesteam.Key, ticket)
	})

	_, err := check(t, cfg, ticket)
	require.ErrorIs(t, err, accounts.ErrTicket)
	require.ErrorContains(t, err, `102, "Ticket for other app (key) (ticket)"`)
	require.ErrorContains(t, err, "AppID")
}
