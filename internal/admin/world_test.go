package admin

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/crypto/bcrypt"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/clientagent"
	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/database/sqldb"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/admin/watch"
	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/internal/test/scenario"
	"github.com/otpd/otpd/internal/transport"
	"github.com/otpd/otpd/messagedirector"
	"github.com/otpd/otpd/stateserver"
	"github.com/otpd/otpd/uberdog/auth/accounts"
	"github.com/otpd/otpd/wire"
)

// beat is the step of a scenario's clock. It is long enough for all effects of a command, including what agents gather for their clients.
const beat = 100 * time.Millisecond

// world is a cluster of real roles on SQLite, in a bubble of package synctest. The daemon "first" has the partitions 0 and 2, and "second" has
// partition 1. Each has an agent. "third" has neither, and the others do not know it yet.
type world struct {
	t        *testing.T
	began    time.Time
	names    *scenario.World
	values   map[string]string // what @NAME stands for, unless it is an object
	director *messagedirector.Director
	tool     *messagedirector.Participant // ai2, which changes the world but runs no game
	relay    *relay
	file     string
	rows     *sqldb.Backend // of the database role
	admins   *sqldb.Backend // of the admin API
	daemons  map[string]*daemon
	clients  map[string]*gameClient
	stops    map[string]func()
	counter  atomic.Value // the name of the daemon that counts sums

	mu sync.Mutex
	// Guarded by mu.
	lines  []string
	faults []*fault
}

// daemon is the admin API of one daemon, and the Cluster as it sees it.
type daemon struct {
	*Server
	w        *world
	info     Daemon
	shard    *stateserver.Server
	listener *transport.Memory
	looks    atomic.Int64 // how often it still finds its shard
}

func (w *world) say(format string, args ...any) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.lines = append(w.lines, fmt.Sprintf(format, args...))
}

// Write takes a line of the daemons' log.
func (w *world) Write(line []byte) (int, error) {
	w.say("log: %s", strings.TrimSpace(string(line)))
	return len(line), nil
}

// settle lets at least half a beat pass, up to the next whole one.
func (w *world) settle() {
	time.Sleep(time.Until(time.Now().Add(beat).Round(beat)))
	synctest.Wait()
}

// run runs a role until it is stopped by its name, or the scenario ends.
func (w *world) run(name string, role func(context.Context) error) {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { assert.NoError(w.t, role(ctx), name) })
	w.stops[name] = func() { cancel(); running.Wait() }
	w.t.Cleanup(w.stops[name])
}

func (w *world) open() *sqldb.Backend {
	db, err := sqldb.Open(w.t.Context(), "sqlite:"+w.file)
	require.NoError(w.t, err)
	w.t.Cleanup(func() { _ = db.Close() }) // a scenario may have closed it
	return db
}

func (w *world) newDirector() *messagedirector.Director {
	d, err := messagedirector.New(messagedirector.Config{})
	require.NoError(w.t, err)
	return d
}

func (w *world) start(c *scenario.Command) error {
	w.file = filepath.Join(w.t.TempDir(), "db")
	w.director, w.admins, w.names = w.newDirector(), w.open(), scenario.NewWorld(nil)
	w.relay = newRelay(w)
	w.addOperators()
	for i, name := range []string{"first", "second", "third"} {
		w.daemons[name] = &daemon{w: w, info: Daemon{ID: do.WellKnown(uint64(9001 + i)), Name: name}}
	}
	w.daemons["first"].info.Hosts, w.daemons["second"].info.Hosts = []do.Partition{0, 2}, []do.Partition{1}
	agents := map[string][]*clientagent.Agent{}
	if game := c.Word(0); game != "" {
		agents = w.startRoles(game)
	}
	sums, err := watch.ParseSums(arg(c, "sums", ""))
	require.NoError(w.t, err)
	w.counter.Store("")
	for name, d := range w.daemons {
		cfg := Config{
			Log: w.log(), Name: name, Key: testKey, Shards: 2, Partitions: 2, Director: w.relay.director, Database: w.admins, Agents: agents[name],
			States: d.states, Cluster: d,
			Watching: Watching{HistoryBytes: 1 << 20, Sums: sums, SumsEvery: time.Second, CountsSums: func() bool { return w.counter.Load() == name }},
		}
		if strings.Contains(arg(c, "history", name), name) {
			cfg.Watching.History = 10 * time.Minute
		}
		d.looks.Store(1 << 62)
		d.Server = NewWhole(cfg)
		w.t.Cleanup(d.Close)
	}
	return nil
}

// log prints the levels and messages of warnings and errors.
func (w *world) log() *slog.Logger {
	return slog.New(slog.NewTextHandler(w, &slog.HandlerOptions{Level: slog.LevelWarn, ReplaceAttr: func(_ []string, a slog.Attr) slog.Attr {
		if a.Key == slog.LevelKey || a.Key == slog.MessageKey {
			return a
		}
		return slog.Attr{}
	}}))
}

// addOperators adds one for each role, with its name and a login. The API would spend most of a scenario's time on their hashes.
func (w *world) addOperators() {
	hash, err := bcrypt.GenerateFromPassword([]byte(testPassword), bcrypt.MinCost)
	require.NoError(w.t, err)
	for _, role := range api.Roles() {
		o, err := w.admins.AddOperator(w.t.Context(), sqldb.Operator{Name: string(role), Role: string(role), Hash: string(hash), Created: w.began})
		require.NoError(w.t, err)
		login := sqldb.Login{
			Token: Digest(loginPrefix + o.Name), Operator: o, Stamp: Digest(o.Hash), Expires: w.began.Add(loginLife),
		}
		require.NoError(w.t, w.admins.AddLogin(w.t.Context(), login, w.began))
	}
}

func (w *world) startRoles(game string) map[string][]*clientagent.Agent {
	t, registry := w.t, do.NewRegistry()
	require.NoError(t, games[game](registry))
	w.rows = w.open()
	opening, err := database.Begin(t.Context(), w.rows, database.Cluster{ID: do.NewID(0, 1, 1), Partitions: 2, Created: w.began})
	require.NoError(t, err)
	role, err := database.NewServer(w.director, w.rows, database.ServerConfig{State: database.Config{Partitions: 2}})
	require.NoError(t, err)
	w.run("database", role.Run)
	synctest.Wait()
	agents := map[string][]*clientagent.Agent{}
	for i, name := range []string{"first", "second"} {
		d, cfg := w.daemons[name], stateserver.Config{Instance: do.NewID(0, 2, uint64(i)), Epoch: opening.Epoch}
		cfg.Partitions = d.info.Hosts
		d.shard, err = stateserver.NewServer(cfg, w.director.Join("shard "+name), stateserver.Options{})
		require.NoError(t, err)
		w.run("shard "+name, d.shard.Run)
		d.listener = transport.NewMemory(transport.PipeConfig{NoDatagrams: true})
		agent, err := clientagent.NewAgent(clientagent.AgentConfig{
			Config: clientagent.Config{
				Instance: do.NewID(0, 3, uint64(i)), Heartbeat: -1, Interests: clientagent.InterestAny,
			},
			Director: w.director, Listener: d.listener,
		})
		require.NoError(t, err)
		w.run("agent "+name, agent.Run)
		agents[name] = []*clientagent.Agent{agent}
	}
	w.tool = w.director.Join("tool")
	w.send(do.Control(do.RoleDirector), &wire.AddChannels{Channels: []do.Channel{do.AI(w.names.ID("ai2"))}})
	w.startGame(registry, game == "town")
	w.learnSchema()
	return agents
}

// startGame starts ai1, which offers the schema. In the town it also runs heroes and accounts.
func (w *world) startGame(registry *do.Registry, town bool) {
	var repo *ai.Repository
	if town {
		require.NoError(w.t, errors.Join(accounts.Register(registry), registry.Behave(func() *heroAI { return &heroAI{repo: &repo} })))
	}
	quiet := slog.New(slog.DiscardHandler)
	repo, err := ai.Connect(w.t.Context(), ai.Config{Director: w.director, Registry: registry, Name: "game", Build: "1.0", Instance: w.names.ID("ai1"), Keep: true, Log: quiet})
	require.NoError(w.t, err)
	if town {
		_, err = accounts.Serve(repo, accounts.Config{Params: accounts.Cheap(), Log: quiet})
		require.NoError(w.t, err)
	}
	w.run("game", repo.Run)
}

func (w *world) learnSchema() {
	w.settle()
	record, err := w.rows.Schema(w.t.Context())
	require.NoError(w.t, err)
	schema, err := do.ParseSchema(record.Text)
	require.NoError(w.t, err)
	w.names.Schema, w.names.Printer.Schema = schema, schema
	for _, dog := range schema.UberDOGs() {
		w.names.Is(dog.ID, schema.Class(dog.Class))
	}
}

// update offers the schema of the game's next release.
func (w *world) update(*scenario.Command) error {
	sum, registry := w.names.Schema.Fingerprint(), do.NewRegistry()
	w.values["old schema"] = string(sum[:])
	require.NoError(w.t, registerUpdate(registry))
	w.send(do.Control(do.RoleDatabase), &wire.SchemaSet{Context: 1, Text: registry.Schema().Text()})
	w.learnSchema()
	return nil
}

func (w *world) send(to do.Channel, body wire.Body) {
	w.tool.Route([]wire.Message{{To: []do.Channel{to}, From: do.AI(w.names.ID("ai2")), Body: body}})
}

// refusals returns what ai2 was refused since the last call.
func (w *world) refusals() (err error) {
	if w.tool != nil {
		for _, m := range take(w.t, w.tool) {
			if f, ok := m.Body.(*wire.Failed); ok {
				err = errors.Join(err, f.Code.Err(f.Text))
			}
		}
	}
	return err
}

func take(t *testing.T, p *messagedirector.Participant) (batch []wire.Message) {
	_, err := p.Inbox().Take(&batch)
	require.NoError(t, err)
	p.Inbox().Worked()
	return batch
}

// sql runs a statement as a program other than otpd would.
func (w *world) sql(c *scenario.Command) error {
	db, err := sql.Open("sqlite", w.file)
	require.NoError(w.t, err)
	_, err = db.ExecContext(w.t.Context(), unquote(c.Word(0)))
	return errors.Join(err, db.Close())
}

func (d *daemon) states() []State {
	if d.shard == nil || d.looks.Add(-1) < 0 {
		return nil
	}
	return []State{{d.shard, d.info.Hosts}}
}

func (d *daemon) Daemons() []Daemon {
	others := []Daemon{d.w.daemons["first"].info, d.w.daemons["second"].info}
	return append([]Daemon{d.info}, slices.DeleteFunc(others, func(o Daemon) bool { return o.ID == d.info.ID })...)
}

// stall blocks a state server until the scenario ends.
func (w *world) stall(c *scenario.Command) error {
	d := w.daemons[c.Word(0)]
	w.run("stall", func(ctx context.Context) error {
		return d.shard.Inspect(ctx, func(*stateserver.State) { <-ctx.Done() })
	})
	return nil
}

// gameClient speaks the protocol of clients by itself.
type gameClient struct {
	conn    transport.Conn
	frames  chan wire.Frame
	session do.ID
	aliases map[do.ID]wire.Ref
	printer wire.Printer
}

func (w *world) connect(c *scenario.Command) error {
	conn, err := w.daemons[arg(c, "on", "second")].listener.Dial(w.t.Context())
	require.NoError(w.t, err)
	name, x := c.Word(0), &gameClient{conn: conn, frames: make(chan wire.Frame, 1000), aliases: map[do.ID]wire.Ref{}}
	w.clients[name], x.printer = x, wire.Printer{Schema: w.names.Schema, Names: w.names.Printer.Names}
	w.run(name, func(ctx context.Context) error {
		context.AfterFunc(ctx, func() { _ = conn.Close(0, "") })
		for in := transport.NewReader(conn, 1<<20); ; {
			b, err := in.Next()
			if err != nil {
				return nil // the session has ended
			}
			for b = slices.Clone(b); len(b) > 0; {
				f, n, err := wire.NextFrame(b)
				if err != nil {
					return err
				}
				x.frames <- f
				b = b[n:]
			}
		}
	})
	sum := w.names.Schema.Fingerprint()
	if c.Has("old") {
		w.write(x, &wire.ClientHello{Schema: []byte(w.values["old schema"]), Enters: true})
		require.IsType(w.t, &wire.ClientSchema{}, <-x.frames)
	}
	w.write(x, &wire.ClientHello{Schema: sum[:], Early: c.Has("old"), Enters: c.Has("old")})
	x.session = (<-x.frames).(*wire.ClientWelcome).Session
	w.values[name], w.names.Printer.Names[x.session] = x.session.String(), name
	if account, ok := c.Get("account"); ok {
		w.send(do.Session(x.session), &wire.SetClientID{Context: 1, Account: w.names.ID(account)})
		w.send(do.Session(x.session), &wire.SetState{Context: 1, State: wire.StateEstablished})
	} else if c.Has("new") {
		w.send(do.Session(x.session), &wire.SetState{Context: 1, State: wire.StateNew})
	}
	return nil
}

func (w *world) write(x *gameClient, f wire.Frame) {
	_, err := x.conn.Write(wire.AppendFrame(nil, f))
	require.NoError(w.t, err)
}

// hear reads what the clients have received, and returns the updates, events and ejections.
func (w *world) hear() (heard []string) {
	for name, x := range w.clients {
		for len(x.frames) > 0 {
			f := <-x.frames
			text := x.printer.Frame(f) // of each frame, because it learns aliases
			switch f := f.(type) {
			case *wire.ClientEnter:
				x.aliases[f.DO] = wire.Ref(f.Alias)
			case *wire.ClientEnterOwner:
				x.aliases[f.DO] = wire.Ref(f.Alias)
			case *wire.ClientUpdate, *wire.ClientUpdates, *wire.ClientEject:
				heard = append(heard, name+" gets "+text)
			}
		}
	}
	slices.SortStableFunc(heard, func(a, b string) int { return cmp.Compare(strings.Fields(a)[0], strings.Fields(b)[0]) })
	return heard
}

// act has a client do something.
func (w *world) act(x *gameClient, c *scenario.Command) error {
	id := w.names.ID(c.Word(1))
	switch c.Word(0) {
	case "watches", "is-shown":
		zones, err := w.names.Zones(c.Word(2))
		if c.Word(0) == "watches" {
			w.write(x, &wire.ClientAddInterest{Context: 1, Handle: 1, Parent: id, Zones: zones})
		} else {
			w.send(do.Session(x.session), &wire.SessionInterest{Context: 1, Handle: 2, Parent: id, Zones: zones})
		}
		return err
	case "follows":
		w.write(x, &wire.ClientFollow{Context: 1, Handle: 3, Ref: x.aliases[id]})
	case "owns":
		w.send(do.ObjectChannel(id), &wire.SetOwner{Context: 1, DO: id, Owner: do.Session(x.session)})
	case "sends":
		class, err := w.names.ClassOf(id)
		require.NoError(w.t, err)
		values, err := w.names.Fields(class, c)
		require.NoError(w.t, err)
		if it := values.Iter(); it.Next() && class.Field(it.Number()).Kind == do.FieldCall {
			w.write(x, &wire.ClientCall{Call: 1, Ref: x.aliases[id], Field: it.Number(), Args: it.Value()})
		} else {
			w.write(x, &wire.ClientSet{Context: 1, Ref: x.aliases[id], Fields: values})
		}
	case "leaves":
		w.write(x, &wire.ClientDisconnect{})
	case "vanishes":
		return x.conn.Close(wire.ReasonShutdown, "no route to 192.0.2.7")
	default:
		return fmt.Errorf("a client cannot do %q", c.Word(0))
	}
	return nil
}
