package main

import (
	"net/http"
	"net/url"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/commands"
	"github.com/otpd/otpd/internal/test/browser"
)

// A server that is about to end tells pages that make use of the time until when, and where to go on, and waits for them.
func TestBrowserHearsThatTheServerWillEnd(t *testing.T) {
	data := t.TempDir()
	s := newStreet(t, "--bots=0", "--data="+data)
	page := browser.Start(t).Open(s.url)
	page.Until("window.me")
	page.Eval(`told = [], import('/otpd.js').then(async m => {
		late = await m.connect(location.origin, null, { draining(until, to) { told.push([until ? until - Date.now() : 0, to]) } })
	}), void 0`, nil)
	page.Until("window.late")

	admin, key, err := commands.FindAdmin(data)
	require.NoError(t, err)
	drain := func(method string, ask url.Values) {
		request, err := http.NewRequestWithContext(t.Context(), method, "http://"+admin+"/drain?"+ask.Encode(), nil)
		require.NoError(t, err)
		request.Header.Set("Authorization", "Bearer "+key)
		answer, err := http.DefaultClient.Do(request)
		require.NoError(t, err)
		require.NoError(t, answer.Body.Close())
		require.Less(t, answer.StatusCode, http.StatusMultipleChoices)
	}

	drain(http.MethodPut, url.Values{"for": {"1h"}, "to": {"two.example.com:7198"}})
	page.Until("told.length === 1 && told[0][0] > 3e6 && told[0][0] < 4e6 && told[0][1] === 'two.example.com:7198'")
	drain(http.MethodDelete, nil)
	page.Until("told.length === 2 && told[1][0] === 0")
}
