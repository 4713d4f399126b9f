package daemon

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/internal/rig/testpg"
	"github.com/otpd/otpd/internal/rig/tier"
)

// operator uses the admin API of one daemon.
type operator struct {
	t     *testing.T
	at    *Daemon
	token string
}

// try returns the status. It reads a good answer into answer, unless that is nil.
func (o operator) try(method, path string, body, answer any) (status int, text string) {
	sent, _ := json.Marshal(body)
	r, _ := http.NewRequestWithContext(o.t.Context(), method, "http://"+o.at.AdminAddr()+api.Prefix+path, bytes.NewReader(sent))
	r.Header.Set("Authorization", "Bearer "+o.token)
	got, err := http.DefaultClient.Do(r)
	if err != nil {
		return 0, err.Error()
	}
	defer got.Body.Close()
	all, _ := io.ReadAll(got.Body)
	if got.StatusCode == http.StatusOK && answer != nil {
		assert.NoError(o.t, json.Unmarshal(all, answer))
	}
	return got.StatusCode, string(all)
}

func (o operator) must(method, path string, body, answer any) {
	o.t.Helper()
	status, text := o.try(method, path, body, answer)
	require.Equal(o.t, http.StatusOK, status, text)
}

// newOperator adds a developer, and logs in.
func newOperator(t *testing.T, at *Daemon, name string) operator {
	const password = "correct horse battery"
	key := operator{t, at, at.adminKey}
	key.must("POST", "/operators", api.OperatorChange{Name: name, Role: api.RoleDeveloper, Password: password}, nil)
	var in api.LoggedIn
	key.must("POST", "/login", api.Login{Name: name, Password: password}, &in)
	return operator{t, at, in.Token}
}

// pages returns all objects of a search, and the number of its pages.
func (o operator) pages(path string) (all []api.Listed, pages int) {
	o.t.Helper()
	for after := ""; pages == 0 || after != ""; pages++ {
		var page api.Found
		o.must("GET", path+"&after="+url.QueryEscape(after), nil, &page)
		require.Empty(o.t, page.Silent)
		all, after = append(all, page.Objects...), page.Next
	}
	return all, pages
}

func goldOf(o api.Object) json.RawMessage {
	return o.Fields[slices.IndexFunc(o.Fields, func(f api.Field) bool { return f.Name == "Gold" })].Value.Value
}

func setGold(to any, expect json.RawMessage) api.SetRequest {
	r := api.SetRequest{Fields: map[string]json.RawMessage{"Gold": fmt.Append(nil, to)}}
	if expect != nil {
		r.Expect = map[string]json.RawMessage{"Gold": expect}
	}
	return r
}

func TestAnyDaemonAnswersForTheCluster(t *testing.T) {
	t.Parallel()
	w := startWatched(t, 3, nil)
	var operators []operator
	for i := range w.daemons { // each logs in at one daemon, and works at the next
		o := newOperator(t, w.daemons[i], fmt.Sprint("operator", i))
		o.at = w.daemons[(i+1)%3]
		operators = append(operators, o)
	}
	w.untilSpread()

	t.Log("operators who add to one field lose nothing, whether it is in memory or not")
	var stored do.ID
	w.do(func(ctx context.Context) (err error) {
		stored, err = w.repo.CreateStored(ctx, &Trader{Name: "Cleo", Gold: 100}, ai.Place{})
		return err
	})
	const each = 8
	for _, id := range []do.ID{w.ann, stored} {
		path := "/objects/" + id.String()
		var adding sync.WaitGroup
		for _, o := range operators {
			adding.Go(func() {
				for added := 0; added < each; {
					var now api.Object
					var gold int
					if status, text := o.try("GET", path, nil, &now); !assert.Equal(t, http.StatusOK, status, text) {
						return
					}
					assert.NoError(t, json.Unmarshal(goldOf(now), &gold))
					if status, text := o.try("PATCH", path, setGold(gold+1, goldOf(now)), nil); status == http.StatusOK {
						added++
					} else if !assert.Equal(t, http.StatusConflict, status, text) {
						return
					}
				}
			})
		}
		adding.Wait()
		var now api.Object
		operators[0].must("GET", path, nil, &now)
		require.JSONEq(t, fmt.Sprint(100+3*each), string(goldOf(now)))
		require.Equal(t, id == w.ann, now.Live)

		var log api.AuditLog
		operators[1].must("GET", "/audit?limit=1000&target="+id.String(), nil, &log)
		var steps []string
		for _, e := range log.Entries {
			if e.Outcome == api.OutcomeDone {
				steps = append(steps, string(e.Old)+string(e.New))
			}
		}
		slices.Sort(steps)
		require.Len(t, steps, 3*each)
		for i, step := range steps {
			require.Equal(t, fmt.Sprintf(`{"Gold":{"value":%d}}{"Gold":{"value":%d}}`, 100+i, 101+i), step)
		}
	}

	t.Log("a search has each object once, though the answer of a daemon is longer than a message")
	const pebbles = 150
	w.do(func(ctx context.Context) (err error) {
		for i := 0; i < pebbles && err == nil; i++ {
			err = w.repo.CreateWait(ctx, &Pebble{Name: strings.Repeat("p", 25_000)}, ai.Place{At: do.Location{Parent: realmID, Zone: 1}, Partition: do.Partition(1 + i%3)})
		}
		return err
	})
	for path, want := range map[string]int{"/objects?q=PP&limit=100": pebbles, "/tree?parent=1&limit=70": pebbles + 2, "/objects?class=Trader&limit=1": 3, "/tree?": 1} {
		found, _ := operators[2].pages(path)
		ids := map[do.ID]bool{}
		for _, o := range found {
			ids[o.ID] = true
		}
		require.Equal(t, []int{want, want}, []int{len(found), len(ids)}, path)
	}

	t.Log("clients of all daemons are counted by their schemas")
	for i, d := range w.daemons {
		r := do.NewRegistry()
		require.NoError(t, errors.Join(r.Class(Realm{}), r.Class(Pebble{})))
		if i > 0 {
			require.NoError(t, r.Class(Trader{}))
		}
		c, err := client.Dial(t.Context(), d.Addrs()[0].String(), client.Config{Registry: r, TLS: client.Pinned(d.Pin())})
		require.NoError(t, err)
		defer c.Close()
	}
	var schemas api.ClientSchemas
	var schema api.Schema
	operators[0].must("GET", "/schema/clients", nil, &schemas)
	operators[0].must("GET", "/schema", nil, &schema)
	require.Len(t, schemas.Schemas, 2)
	require.Equal(t, api.ClientSchema{Fingerprint: schema.Fingerprint, Current: true, Sessions: 2}, schemas.Schemas[0])
	var cluster Status
	operators[0].must("GET", "/status", nil, &cluster)
	require.Len(t, cluster.Daemons, 3)

	t.Log("a removal holds at another daemon at once")
	operators[0].must("DELETE", "/operators/operator1", nil, nil)
	status, _ := operators[1].try("GET", "/me", nil, nil)
	require.Equal(t, http.StatusUnauthorized, status)
	_, err := Fetch(t.Context(), "http://"+operators[0].at.AdminAddr()+"/metrics", "")
	require.NoError(t, err, "each participant of an operator has a name of its own")
}

func TestAnObjectGoesWhileAnOperatorLooksAtIt(t *testing.T) {
	t.Parallel()
	w := startWatched(t, 1, nil)
	o := operator{t, w.daemons[0], w.daemons[0].adminKey}
	for range 10 {
		pebble := &Pebble{Name: "grey"}
		w.do(func(ctx context.Context) error {
			return w.repo.CreateWait(ctx, pebble, ai.Place{At: do.Location{Parent: realmID, Zone: 1}})
		})
		var looking sync.WaitGroup
		path := "/objects/" + pebble.ID().String()
		for _, method := range []string{"GET", "PATCH"} {
			ask := func() (int, string) {
				return o.try(method, path, api.SetRequest{Fields: map[string]json.RawMessage{"Name": []byte(`"red"`)}}, nil)
			}
			status, text := ask()
			require.Equal(t, http.StatusOK, status, text)
			looking.Go(func() {
				for status == http.StatusOK {
					status, text = ask()
				}
				assert.Equal(t, http.StatusNotFound, status, text)
			})
		}
		w.do(func(context.Context) error { return pebble.Delete() })
		looking.Wait()
	}
	for _, query := range []string{"class=Pebble", "class=Pebble&field=Name"} { // the last deletion, and the set before it
		var preview api.UndoPreview
		o.must("GET", "/history/changes/"+watchedGet[api.History](w, "/history?%s", query).Changes[0].ID, nil, &preview)
		require.Contains(t, preview.Refusal, "a deleted object or row cannot be put back")
	}

	truth, err := w.daemons[0].Truth(t.Context())
	require.NoError(t, err)
	require.Contains(t, fmt.Sprintf("%s", truth), "sword")
	require.NotContains(t, fmt.Sprintf("%s", truth), "PIN 4711", "/truth has no secrets either")
}

func TestOperatorsWorkWhileTheDatabaseIsAway(t *testing.T) {
	tier.Integration(t)
	t.Parallel()
	pg := testpg.Own(t)
	db, err := pg.NewDatabase(t.Context(), "world")
	require.NoError(t, err)
	w := startWatched(t, 1, func(c *Config) { c.DB = db })
	o, path := newOperator(t, w.daemons[0], "ada"), "/objects/"+w.ann.String()
	o.must("GET", "/me", nil, nil)

	require.NoError(t, pg.Kill())
	status, text := o.try("PATCH", path, setGold(7, nil), nil)
	require.Equal(t, http.StatusServiceUnavailable, status, text)
	var ann api.Object
	o.must("GET", path, nil, &ann)
	require.NotEqual(t, api.SavedPending, ann.Saved, "nothing was applied")
	var found api.Found
	o.must("GET", "/objects?class=Trader", nil, &found)
	require.Len(t, found.Objects, 2)
	require.Equal(t, "database", found.Silent[0].Name)
	status, text = o.try("POST", "/login", api.Login{Name: "ada", Password: "correct horse battery"}, nil)
	require.Equal(t, http.StatusServiceUnavailable, status, text)

	require.NoError(t, pg.Restart(t.Context()))
	require.Eventually(t, func() bool {
		var log api.AuditLog
		o.try("GET", "/audit?operator=ada", nil, &log)
		return len(log.Entries) == 1 && log.Entries[0].Outcome == api.OutcomeRefused &&
			string(log.Entries[0].New) == `{"Gold":{"value":7}}`
	}, time.Minute, 50*time.Millisecond)
	w.until("stored fields can be set again", func() bool {
		status, _ := o.try("PATCH", path, setGold(7, nil), nil)
		return status == http.StatusOK
	})

	t.Log("what PostgreSQL cannot store does not block the log")
	status, text = o.try("GET", "/audit?target=%00%ff", nil, nil)
	require.Equal(t, http.StatusOK, status, text)
	status, text = o.try("PATCH", path, api.SetRequest{Fields: map[string]json.RawMessage{"Name": []byte(`"a\u0000"`)}}, nil)
	require.Equal(t, http.StatusUnprocessableEntity, status, text)
	w.until("the refusal is logged", func() bool { // it waits if the backlog has not quite ended
		var log api.AuditLog
		o.must("GET", "/audit?limit=1", nil, &log)
		return log.Entries[0].Outcome == api.OutcomeRefused
	})
}

func TestASearchOverManyRowsIsBounded(t *testing.T) {
	tier.Integration(t)
	t.Parallel()
	rows, db := 50_000, testpg.URL(t)
	if tier.All() {
		rows = 1_000_000
	}
	w := startWatched(t, 1, func(c *Config) { c.DB = db })
	conn, err := pgx.Connect(t.Context(), db)
	require.NoError(t, err)
	defer conn.Close(t.Context())
	_, err = conn.Exec(t.Context(), `INSERT INTO "Trader" (otpd_id, otpd_version, otpd_created, otpd_updated, "Name", "Gold")
		SELECT ('0003000000008000' || '8' || lpad(to_hex(n), 15, '0'))::uuid, 1, now(), now(), 'trader ' || n, 1000 + n FROM generate_series(1, $1) n`, rows)
	require.NoError(t, err)

	o, began := operator{t, w.daemons[0], w.daemons[0].adminKey}, time.Now()
	found, pages := o.pages(fmt.Sprint("/objects?class=Trader&field=Gold&value=", 1000+rows))
	t.Logf("%d rows without an index: %d requests of %v each", rows, pages, time.Since(began)/time.Duration(pages))
	require.Len(t, found, 1)
	require.Equal(t, fmt.Sprint("trader ", rows), found[0].Name)
	require.Equal(t, rows/20_000+1, pages)

	found, pages = o.pages("/objects?q=trader+7")
	require.Equal(t, []int{0, 1}, []int{len(found), pages}, "a name alone is not searched without an index")
	found, _ = o.pages(fmt.Sprint("/objects?class=Trader&q=TRADER+", rows))
	require.Len(t, found, 1)
	found, _ = o.pages(fmt.Sprint("/objects?class=Trader&q=DER+", rows/10-1))
	require.Len(t, found, 11, "a part of a name finds rows as it finds objects in memory")
}
