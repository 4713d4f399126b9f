package main

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/otpd/otpd/internal/admin/subjects"
	"github.com/otpd/otpd/internal/operator/api"
)

// everyRoute is the script command `everyroute OPERATOR OBJECT ACCOUNT`. It logs in at the daemon of d with the password in the file password,
// and prints the pattern, status and answer of each GET route, on a line each. It follows the table of routes, so new ones are included.
func everyRoute(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 3 {
		ts.Fatalf("usage: everyroute OPERATOR OBJECT ACCOUNT")
	}
	var in api.LoggedIn
	ask := func(method, path string, body any) (status int, answer []byte) {
		sent, err := json.Marshal(body)
		ts.Check(err)
		r, err := http.NewRequest(method, "http://"+strings.TrimSpace(ts.ReadFile("d/admin.addr"))+api.Prefix+path, strings.NewReader(string(sent)))
		ts.Check(err)
		r.Header.Set("Authorization", "Bearer "+in.Token)
		got, err := http.DefaultClient.Do(r)
		ts.Check(err)
		defer got.Body.Close()
		answer, err = io.ReadAll(got.Body)
		ts.Check(err)
		return got.StatusCode, answer
	}
	_, answer := ask("POST", "/login", api.Login{Name: args[0], Password: strings.TrimSpace(ts.ReadFile("password"))})
	ts.Check(json.Unmarshal(answer, &in))
	var history api.History
	_, answer = ask("GET", "/history", nil)
	ts.Check(json.Unmarshal(answer, &history))
	query := "?" + url.Values{"object": {args[1]}, "player": {args[2]}}.Encode()
	for _, subject := range subjects.Table() {
		for _, route := range subject.Routes {
			ids := args[1:2]
			if route.Method != "GET" {
				continue
			} else if strings.HasPrefix(route.Path, "/history/changes/") {
				ids = nil
				for _, c := range history.Changes {
					ids = append(ids, c.ID)
				}
			}
			for _, id := range ids {
				path := strings.NewReplacer("{id}", id, "{account}", args[2], "{player}", args[2], "{parent}", "1", "{name}", "gold").Replace(route.Path)
				status, answer := ask("GET", path+query, nil)
				fmt.Fprintf(ts.Stdout(), "%s %d %s", route.Path, status, answer)
			}
		}
	}
}
