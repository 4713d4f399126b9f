package daemon

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/internal/rig/testpg"
	"github.com/otpd/otpd/internal/rig/tier"
	"github.com/otpd/otpd/stateserver"
)

// Realm is a root with a grid.
type Realm struct {
	do.Object
	Name   string    `do:"required,broadcast"`
	Ground do.Grid   `do:"required,broadcast,grid"`
	Doors  []do.Edge `do:"required,broadcast,edges"`
}

// Spot is a position.
type Spot struct{ X, Y float32 }

// Pebble is only in memory.
type Pebble struct {
	do.Object
	Name string `do:"required,broadcast"`
	At   Spot   `do:"required,broadcast,position"`
}

// Gift is all that a Trader has in its bag, and some gold.
type Gift struct {
	To   do.ID
	Gold int64
}

// Trader is stored.
type Trader struct {
	do.Object
	Name   string                `do:"required,db,broadcast"`
	Gold   int64                 `do:"required,db,ownrecv,min=0"`
	Bag    []string              `do:"required,db,ownrecv"`
	Pin    string                `do:"required,db,secret"`
	At     Spot                  `do:"ram,broadcast,latest,position"`
	Give   do.Call[Gift, bool]   `do:"ownsend"`
	Dawdle do.Call[string, bool] `do:"ownsend,secret"`
}

type TraderAI struct {
	Trader
	repo **ai.Repository
}

func (t *TraderAI) OnGive(_ context.Context, g Gift) (bool, error) {
	other := ai.Find[TraderAI](*t.repo, g.To) // a panic follows if there is none
	other.Gold, other.Bag = other.Gold+g.Gold, append(other.Bag, t.Bag...)
	t.Gold, t.Bag = t.Gold-g.Gold, nil
	return true, nil
}

func (t *TraderAI) OnDawdle(context.Context, string) (bool, error) {
	time.Sleep(30 * time.Millisecond) // long enough to count as a slow handler
	return true, nil
}

var realmID = do.WellKnown(1)

// watched is a world with two Traders in different shards. Its AI has joined the first daemon by the bus, and requests go to the last.
type watched struct {
	database     string // of a cluster
	t            *testing.T
	daemons      []*Daemon
	repo, caller *ai.Repository
	ann, bob     do.ID
	token        string // of an operator; empty: the key
}

func startWatched(t *testing.T, count int, change func(*Config)) *watched {
	tier.Integration(t)
	w, db := &watched{t: t}, ""
	if count > 1 {
		db = testpg.URL(t)
		w.database = db
	}
	for range count {
		cfg := Config{
			Listen: "127.0.0.1:0", Bus: "127.0.0.1:0", Admin: "127.0.0.1:0", Data: t.TempDir(), Dev: true, Migrate: "auto", Partitions: 8, Shards: 3, Agents: 1,
			DB: db, Cluster: count > 1, BusToken: "secret", World: "never", Interests: "any",
		}
		if change != nil {
			change(&cfg)
		}
		d, err := Start(t.Context(), cfg, slog.New(slog.DiscardHandler))
		require.NoError(t, err)
		t.Cleanup(func() { _ = d.Stop() })
		d.api.Load().Patience = 10 * time.Second // a busy disk must not leave a name out, or postpone an entry of the audit log
		w.daemons = append(w.daemons, d)
	}
	w.repo, w.caller = w.connect("traders"), w.connect("caller")
	w.do(func(ctx context.Context) error {
		realm := &Realm{Name: "Albion", Ground: do.Grid{Start: 100, Cols: 4, Rows: 4, Cell: 10, Radius: 1}}
		realm.Doors = []do.Edge{{Name: "gate", From: 100, To: do.Location{Parent: realmID, Zone: 1}}}
		return w.repo.CreateWait(ctx, realm, ai.Place{ID: realmID})
	})
	w.ann, w.bob = w.trader("Ann", 1, "sword"), w.trader("Bob", 2)
	return w
}

func (w *watched) connect(name string) *ai.Repository {
	r := do.NewRegistry()
	require.NoError(w.t, errors.Join(r.Class(Realm{}), r.Class(Pebble{}), r.Behave(func() *TraderAI { return &TraderAI{repo: &w.repo} })))
	repo, err := ai.Connect(w.t.Context(), ai.Config{URL: w.daemons[0].JoinURL(), Registry: r, Name: name, Timeout: time.Minute, Log: slog.New(slog.DiscardHandler)})
	require.NoError(w.t, err)
	ctx, stop := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { _ = repo.Run(ctx) })
	w.t.Cleanup(func() { stop(); running.Wait() })
	return repo
}

// do runs a handler of the AI, and returns when the States have applied it.
func (w *watched) do(fn func(ctx context.Context) error) {
	w.t.Helper()
	require.NoError(w.t, w.repo.DoWait(w.t.Context(), fn))
}

func (w *watched) trader(name string, p do.Partition, bag ...string) (id do.ID) {
	w.do(func(ctx context.Context) (err error) {
		t := do.New[Trader]()
		t.Name, t.Gold, t.Bag, t.Pin = name, 100, bag, "PIN 4711"
		id, err = w.repo.CreateStored(ctx, t, ai.Place{Partition: p})
		return err
	})
	w.activate(id)
	return id
}

func (w *watched) activate(id do.ID) {
	w.do(func(ctx context.Context) error {
		_, err := w.repo.Activate(ctx, id, ai.Place{At: do.Location{Parent: realmID, Zone: 100}})
		return err
	})
}

// call has the second AI call a Trader.
func (w *watched) call(id do.ID, fn func(context.Context, *TraderAI) (bool, error)) error {
	return w.caller.DoWait(w.t.Context(), func(ctx context.Context) error {
		if ai.Find[TraderAI](w.caller, id) == nil {
			interest, err := w.caller.AddInterest(realmID, 100)
			if err == nil {
				err = interest.Wait(ctx)
			}
			if err != nil {
				return err
			}
		}
		_, err := fn(ctx, ai.Find[TraderAI](w.caller, id))
		return err
	})
}

func (w *watched) give(from, to do.ID, gold int64) error {
	return w.call(from, func(ctx context.Context, t *TraderAI) (bool, error) { return t.Give.Call(ctx, Gift{to, gold}) })
}

// ask returns status and text of an answer.
func (w *watched) ask(method, path string, body any) (int, string) {
	w.t.Helper()
	d := w.daemons[len(w.daemons)-1]
	text, err := json.Marshal(body)
	require.NoError(w.t, err)
	r, err := http.NewRequestWithContext(w.t.Context(), method, "http://"+d.AdminAddr()+api.Prefix+path, bytes.NewReader(text))
	require.NoError(w.t, err)
	r.Header.Set("Authorization", "Bearer "+cmp.Or(w.token, d.adminKey))
	r.Header.Set("Content-Type", "application/json")
	answer, err := http.DefaultClient.Do(r)
	require.NoError(w.t, err)
	defer answer.Body.Close()
	text, err = io.ReadAll(answer.Body)
	require.NoError(w.t, err)
	require.NotContains(w.t, string(text), "PIN ", "a secret") // no id or token has a space
	return answer.StatusCode, string(text)
}

func watchedGet[T any](w *watched, format string, args ...any) (answer T) {
	w.t.Helper()
	status, text := w.ask("GET", fmt.Sprintf(format, args...), nil)
	require.Equal(w.t, http.StatusOK, status, text)
	require.NotContains(w.t, text, `"silent":[{`)
	require.NoError(w.t, json.Unmarshal([]byte(text), &answer))
	return answer
}

func (w *watched) until(what string, ok func() bool) {
	w.t.Helper()
	for end := time.Now().Add(time.Minute); !ok(); time.Sleep(20 * time.Millisecond) { // polls
		require.True(w.t, time.Now().Before(end), what)
	}
}

func (w *watched) untilSpread() {
	w.t.Helper()
	w.until("each daemon has a shard", func() bool {
		return !slices.ContainsFunc(w.daemons, func(d *Daemon) bool { return d.Stats().Hosted == 0 })
	})
}

func timeParam(t time.Time) string { return url.QueryEscape(t.Format(time.RFC3339Nano)) }

func TestWatchingTheWorld(t *testing.T) {
	t.Parallel()
	for name, count := range map[string]int{"one daemon": 1, "a cluster": 3} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := startWatched(t, count, func(c *Config) {
				c.Sums, c.SumsEvery = "gold=Trader.Gold alarm 0, traders=Trader, wrong=Pebble.Name", time.Millisecond
			})
			w.untilSpread()
			for _, part := range []func(*watched){watchMap, watchATrade, watchAIs, watchAsViewer, watchSums} {
				part(w)
			}
			if count > 1 {
				watchAMove(w)
			}
		})
	}
}

func watchMap(w *watched) {
	var m api.WorldMap
	var costs api.Costs
	step := float32(-19)
	w.until("the map has traffic", func() bool {
		w.do(func(context.Context) error {
			if step++; step > -12 { // she stays in her cell
				step = -19
			}
			ai.Find[TraderAI](w.repo, w.ann).At = Spot{step, -15}
			return nil
		})
		m, costs = watchedGet[api.WorldMap](w, "/map"), watchedGet[api.Costs](w, "/costs") // both forget it within seconds
		return m.Objects == 3 && m.Containers[0].Zones[0].Updates > 0 && len(costs.Zones) > 0
	})
	c := m.Containers[0]
	require.Equal(w.t, 2, c.Zones[0].Objects)
	c.Zones = nil
	require.Equal(w.t, api.Container{
		ID: "#1", Class: "Realm", Name: "Albion", Objects: 2, Grid: &api.MapGrid{Start: 100, Cols: 4, Rows: 4, Cell: 10, Radius: 1},
		Doors: []api.MapDoor{{Name: "gate", From: 100, Parent: "#1", Zone: 1}},
	}, c)
	require.Equal(w.t, []api.MapObject{
		{ID: w.ann.String(), Class: "Trader", Name: "Ann", Zone: 100, X: new(float64(step)), Y: new(-15.0)},
		{ID: w.bob.String(), Class: "Trader", Name: "Bob", Zone: 100},
	}, watchedGet[api.MapObjects](w, "/map/1").Objects)
	short := watchedGet[api.MapObjects](w, "/map/1?limit=1")
	require.Equal(w.t, []int{2, 1}, []int{short.Total, len(short.Objects)})
	require.Empty(w.t, watchedGet[api.MapObjects](w, "/map/1?zone=101").Objects)

	require.Equal(w.t, []string{"Trader", "At", "Albion"}, []string{costs.Fields[0].Class, costs.Fields[0].Field, costs.Zones[0].Name})
	require.Empty(w.t, watchedGet[api.History](w, "/history?field=At").Changes, "latest values are not kept")
}

// watchATrade follows a call whose handler changes two shards.
func watchATrade(w *watched) {
	t := w.t
	cursor := watchedGet[api.Trace](w, "/trace?object=%s", w.bob).Cursor
	calls := watchedGet[api.Trace](w, "/trace?class=Trader&field=Give").Cursor
	before := time.Now()
	require.NoError(t, w.give(w.ann, w.bob, 7))

	lost := watchedGet[api.History](w, "/history?object=%s&field=Bag", w.ann).Changes
	require.Len(t, lost, 1)
	require.Equal(t, []string{`["sword"]`, `[]`}, []string{string(lost[0].Old), string(lost[0].New)})
	preview := watchedGet[api.UndoPreview](w, "/history/changes/%s", lost[0].ID)
	var others []string
	for _, c := range preview.Others {
		others = append(others, fmt.Sprintf("%s %s %s", c.Name, c.Field, c.New))
		require.Equal(t, lost[0].By, c.By, "the other shard does not know the call, but its author is found")
	}
	require.ElementsMatch(t, []string{"Ann Gold 93", "Bob Gold 107", `Bob Bag ["sword"]`}, others)
	by := lost[0].By
	require.Equal(t, []string{"ai", w.repo.Channel().ID.String(), "Trader.Give", w.caller.Channel().String()}, []string{by.Kind, by.ID, by.Handler, by.Caller})

	var ofBob, ofCall []string
	for _, m := range watchedGet[api.Trace](w, "/trace?object=%s&cursor=%s", w.bob, cursor).Messages {
		if m.Cause == lost[0].Cause {
			ofBob = append(ofBob, m.Type)
		}
	}
	traced := watchedGet[api.Trace](w, "/trace?class=Trader&field=Give&cursor=%s", calls)
	for _, m := range traced.Messages {
		if m.Cause == lost[0].Cause {
			ofCall = append(ofCall, m.Type)
		}
	}
	require.Subset(t, ofBob, []string{"Bundle", "Prepare"})
	require.Subset(t, ofCall, []string{"Call", "Bundle", "CallReply"})
	require.Equal(t, traced, watchedGet[api.Trace](w, "/trace?class=Trader&field=Give&cursor=%s", calls), "a poll whose answer was lost is repeated")
	require.Empty(t, watchedGet[api.Trace](w, "/trace?class=Trader&field=Give&cursor=%s", traced.Cursor).Messages)

	require.Equal(t, `["sword"]`, pastValues(watchedGet[api.PastObject](w, "/history/objects/%s?at=%s", w.ann, timeParam(before)))["Bag"])
	now := watchedGet[api.PastObject](w, "/history/objects/%s", w.ann)
	require.Equal(t, map[string]string{"Name": `"Ann"`, "Gold": "93", "Bag": "[]"}, pastValues(now))
	require.Equal(t, lost[0], *now.Fields[2].Set)
	require.Nil(t, now.Fields[0].Set, "it has its name from the database")

	// The sword is given back while Ann is logged out.
	w.do(func(ctx context.Context) error { return w.repo.Unload(ctx, w.ann) })
	undo := "/history/changes/" + lost[0].ID + "/undo"
	status, text := w.ask("POST", undo, api.Undo{Seen: preview.Seen})
	require.Equal(t, http.StatusOK, status, text)
	status, text = w.ask("POST", undo, api.Undo{Seen: preview.Seen})
	require.Equal(t, http.StatusConflict, status, text)
	back := watchedGet[api.History](w, "/history?object=%s&limit=1", w.ann).Changes[0]
	require.Equal(t, []string{"operator", "[]", `["sword"]`}, []string{back.By.Kind, string(back.Old), string(back.New)})
	w.activate(w.ann)
	w.do(func(context.Context) error {
		if ann := ai.Find[TraderAI](w.repo, w.ann); !slices.Equal(ann.Bag, []string{"sword"}) || ann.Gold != 93 {
			return fmt.Errorf("she has %v and %d gold", ann.Bag, ann.Gold)
		}
		return nil
	})
}

func pastValues(o api.PastObject) map[string]string {
	values := map[string]string{}
	for _, f := range o.Fields {
		values[f.Field] = string(f.Value)
	}
	return values
}

func watchAIs(w *watched) {
	cursor := watchedGet[api.Trace](w, "/trace").Cursor
	require.NoError(w.t, w.call(w.bob, func(ctx context.Context, t *TraderAI) (bool, error) { return t.Dawdle.Call(ctx, "PIN 1234") }))
	w.do(func(context.Context) error { ai.Find[TraderAI](w.repo, w.bob).Pin = "PIN 0815"; return nil })
	_, text := w.ask("GET", "/trace?cursor="+cursor, nil) // which looks for secrets
	require.Contains(w.t, text, `{"field":"Dawdle","hidden":"secret","bytes":0}`)
	require.Contains(w.t, text, `{"field":"Pin","hidden":"secret","bytes":0}`)
	require.Empty(w.t, watchedGet[api.History](w, "/history?field=Pin").Changes)

	require.Error(w.t, w.give(w.ann, do.WellKnown(404), 1))
	var all []api.AIProcess
	w.until("both AIs report", func() bool {
		all = watchedGet[api.AIs](w, "/ais").AIs
		return len(all) == 2 && all[0].Report != nil && all[1].Report != nil
	})
	require.Equal(w.t, []string{"caller", "traders"}, []string{all[0].Name, all[1].Name})
	for _, d := range w.daemons {
		for _, p := range d.director.Stats().Participants {
			require.NotEqual(w.t, "admin-health", p.Name, "a late report would age in its inbox")
		}
	}
	require.Equal(w.t, []api.ClassCount{{Class: "Trader", Objects: 2}, {Class: "Realm", Objects: 1}}, all[1].Classes)
	r := all[1].Report
	require.True(w.t, slices.ContainsFunc(r.Slow, func(h api.SlowHandler) bool {
		return h.Handler == "OnDawdle" && h.Object == w.bob.String() && h.Longest >= 30
	}), "%+v", r.Slow)
	require.Equal(w.t, []any{uint64(1), "OnGive", w.ann.String()}, []any{r.Panics, r.Faults[0].Handler, r.Faults[0].Object})
	require.Contains(w.t, r.Faults[0].Error, "nil pointer")
}

// watchAsViewer looks for private values on every route.
func watchAsViewer(w *watched) {
	status, text := w.ask("POST", "/operators", api.OperatorChange{Name: "vera", Role: api.RoleViewer, Password: "correct horse battery"})
	require.Equal(w.t, http.StatusOK, status, text)
	_, text = w.ask("POST", "/login", api.Login{Name: "vera", Password: "correct horse battery"})
	var in api.LoggedIn
	require.NoError(w.t, json.Unmarshal([]byte(text), &in))
	require.NotEmpty(w.t, in.Token, "without a token, ask would use the admin key: %s", text)
	viewer := *w
	viewer.token = in.Token

	cursor := watchedGet[api.Trace](w, "/trace").Cursor
	w.do(func(context.Context) error { ai.Find[TraderAI](w.repo, w.bob).Bag = []string{"diary"}; return nil })
	change := watchedGet[api.History](w, "/history?limit=1").Changes[0].ID
	for path, private := range map[string]string{
		"/trace?cursor=" + cursor: "diary", "/history": "diary", "/history/changes/" + change: "diary", "/history/objects/" + w.bob.String(): "diary",
		"/ais": "nil pointer",
	} {
		w.until(path+" has "+private, func() bool { // the report of an AI may be late
			_, text := w.ask("GET", path, nil)
			return strings.Contains(text, private)
		})
		status, text := viewer.ask("GET", path, nil)
		require.Equal(w.t, http.StatusOK, status, text)
		require.NotContains(w.t, text, private, path)
	}
	require.Empty(w.t, watchedGet[api.UndoPreview](&viewer, "/history/changes/%s", change).Seen, "it would confirm a guess")
	status, _ = viewer.ask("POST", "/history/changes/"+change+"/undo", api.Undo{Seen: watchedGet[api.UndoPreview](w, "/history/changes/%s", change).Seen})
	require.Equal(w.t, http.StatusForbidden, status)
}

// watchAMove moves Ann's shard to another daemon. Her history is then on two.
func watchAMove(w *watched) {
	gold := func(n int64) {
		w.do(func(context.Context) error { ai.Find[TraderAI](w.repo, w.ann).Gold = n; return nil })
	}
	gold(1)
	before := time.Now()
	gold(2)
	to := w.daemons[slices.IndexFunc(w.daemons, func(d *Daemon) bool { return d.hosting.hostOf(w.ann.Partition()) == nil })]
	_, err := to.MovePartition(w.t.Context(), w.ann.Partition(), to.BusAddr())
	require.NoError(w.t, err)
	gold(3)
	var values []string
	for _, c := range watchedGet[api.History](w, "/history?object=%s&field=Gold&limit=3", w.ann).Changes {
		values = append(values, string(c.New))
	}
	require.Equal(w.t, []string{"3", "2", "1"}, values)
	require.Equal(w.t, "1", pastValues(watchedGet[api.PastObject](w, "/history/objects/%s?at=%s", w.ann, timeParam(before)))["Gold"])
}

// watchSums trades across shards and logs out and in while the gold is counted all the time. Only gold from nowhere is a jump.
func watchSums(w *watched) {
	var sums []api.Sum
	gold := func(since time.Time) []api.SumPoint {
		sums = watchedGet[api.Sums](w, "/sums?since=%s", timeParam(since)).Sums
		return sums[0].Points
	}
	began := time.Now()
	w.until("the first count", func() bool { return len(gold(began)) > 0 })
	began = time.Now()
	w.until("some counts", func() bool {
		require.NoError(w.t, errors.Join(w.give(w.ann, w.bob, 5), w.give(w.bob, w.ann, 5)))
		return len(gold(began)) >= 4
	})
	w.do(func(ctx context.Context) error { return w.repo.Unload(ctx, w.bob) })
	away := time.Now()
	w.until("a count without Bob", func() bool { return len(gold(away)) > 0 })
	w.activate(w.bob)
	for _, p := range gold(began) {
		require.Equal(w.t, api.SumPoint{Time: p.Time, Value: 200}, p)
	}
	w.do(func(context.Context) error { ai.Find[TraderAI](w.repo, w.bob).Gold += 1000; return nil })
	w.until("the jump", func() bool {
		return slices.ContainsFunc(gold(began), func(p api.SumPoint) bool { return p.Jump && p.Value == 1200 })
	})
	require.Equal(w.t, []bool{true, false}, []bool{sums[0].Alarm, sums[1].Alarm})
	require.Equal(w.t, 2.0, sums[1].Points[0].Value)
	require.Contains(w.t, sums[2].Error, "Pebble.Name lacks the keyword db")
	var metrics []byte
	for _, d := range w.daemons {
		text, err := Fetch(w.t.Context(), "http://"+d.AdminAddr()+"/metrics", "")
		require.NoError(w.t, err)
		metrics = append(metrics, text...)
	}
	require.Equal(w.t, 1, bytes.Count(metrics, []byte(`otpd_sum{sum="gold"} 1200`)))
	require.Regexp(w.t, `otpd_sum_jumps_total\{sum="gold"\} [1-9]`, string(metrics))
}

// Objects are created, changed, moved and deleted at random. Afterwards the history has to show each moment as a plain model had it.
func TestThePastIsWhatItWas(t *testing.T) {
	t.Parallel()
	w := startWatched(t, 1, nil)
	type pebble struct {
		name string
		zone do.Zone
		x    float32
	}
	type moment struct {
		at    time.Time
		world map[do.ID]pebble
	}
	seed := rand.Uint64()
	t.Log("seed", seed)
	random, world := rand.New(rand.NewPCG(seed, 0)), map[do.ID]pebble{}
	var ids []do.ID
	for i := range 5 {
		ids = append(ids, do.NewID(do.Partition(i+1), 1, 1))
	}
	var moments []moment
	for i := range 60 {
		id, next := ids[random.IntN(len(ids))], pebble{"n" + strconv.Itoa(i), do.Zone(1 + random.IntN(2)), float32(i)}
		w.do(func(ctx context.Context) error {
			p, was := ai.Find[Pebble](w.repo, id), world[id]
			switch choice := random.IntN(4); {
			case p == nil:
				world[id] = next
				return w.repo.CreateWait(ctx, &Pebble{Name: next.name, At: Spot{X: next.x}}, ai.Place{ID: id, At: do.Location{Parent: realmID, Zone: next.zone}})
			case choice == 0:
				delete(world, id)
				return p.Delete()
			case choice == 1:
				world[id] = pebble{was.name, next.zone, was.x}
				return p.Move(do.Location{Parent: realmID, Zone: next.zone})
			}
			p.Name, p.At.X, world[id] = next.name, next.x, pebble{next.name, was.zone, next.x}
			return nil
		})
		moments = append(moments, moment{time.Now(), maps.Clone(world)})
	}
	for i, m := range moments {
		want := []api.MapObject{}
		for _, id := range ids {
			p, there := m.world[id]
			status, text := w.ask("GET", fmt.Sprintf("/history/objects/%s?at=%s", id, timeParam(m.at)), nil)
			if !there {
				require.Equal(t, http.StatusNotFound, status, "moment %d: %s", i, text)
				continue
			}
			var o api.PastObject
			require.NoError(t, json.Unmarshal([]byte(text), &o))
			require.Equal(t, map[string]string{"Name": strconv.Quote(p.name), "At": fmt.Sprintf(`{"X":%v,"Y":0}`, p.x)}, pastValues(o), "moment %d: %s", i, text)
			require.Equal(t, []string{p.name, fmt.Sprint("#1/", p.zone)}, []string{o.Name, o.Location}, "moment %d", i)
			if p.zone == 1 {
				want = append(want, api.MapObject{ID: id.String(), Class: "Pebble", Name: p.name, Zone: 1, X: new(float64(p.x)), Y: new(0.0)})
			}
		}
		require.Equal(t, want, watchedGet[api.MapObjects](w, "/map/1?zone=1&at=%s", timeParam(m.at)).Objects, "moment %d", i)
	}

	whole := watchedGet[api.History](w, "/history?class=Pebble&limit=1000").Changes
	var paged []api.Change
	for before, more := "", true; more; {
		page := watchedGet[api.History](w, "/history?class=Pebble&limit=7&before=%s", before)
		paged, more, before = append(paged, page.Changes...), page.More, page.Changes[len(page.Changes)-1].ID
	}
	require.Equal(t, whole, paged)
	status, _ := w.ask("GET", "/map/1?at=1h", nil)
	require.Equal(t, http.StatusGone, status)
}

// It prints how long the map of a large world takes, and how long others wait for the State meanwhile.
func TestAMapOfManyObjects(t *testing.T) {
	tier.Long(t)
	w := startWatched(t, 1, func(c *Config) { c.Shards, c.History = 1, "0" })
	have := 2
	for _, count := range []int{10_000, 100_000} {
		for have < count {
			w.do(func(context.Context) (err error) {
				for end := min(count, have+1000); have < end && err == nil; have++ {
					err = w.repo.Create(&Pebble{Name: "pebble", At: Spot{X: float32(have)}}, do.Location{Parent: realmID, Zone: do.Zone(100 + have%1000)})
				}
				return err
			})
		}
		for _, path := range []string{"/map", "/map/1", "/map/1?limit=100000"} {
			var asking sync.WaitGroup
			var waits []time.Duration
			ctx, stop := context.WithCancel(t.Context())
			asking.Go(func() {
				for server := w.daemons[0].hosting.stateServers()[0]; ctx.Err() == nil; time.Sleep(100 * time.Microsecond) { // samples how long the State is busy
					began := time.Now()
					_ = server.Inspect(ctx, func(*stateserver.State) {})
					waits = append(waits, time.Since(began))
				}
			})
			began := time.Now()
			status, text := w.ask("GET", path, nil)
			took := time.Since(began)
			stop()
			asking.Wait()
			require.Equal(t, http.StatusOK, status)
			slices.Sort(waits)
			t.Logf("%d objects, %s: %v, %d kB; others waited %v for the State in the median, at most %v", count, path, took, len(text)/1000, waits[len(waits)/2], slices.Max(waits))
		}
		m := watchedGet[api.MapObjects](w, "/map/1")
		require.Equal(t, []int{count, 10_000}, []int{m.Total, len(m.Objects)})
		w.until("the map has all", func() bool { return watchedGet[api.WorldMap](w, "/map").Objects == count+1 })
	}
}
