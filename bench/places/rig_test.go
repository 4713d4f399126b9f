package places

import (
	"bytes"
	"context"
	"database/sql"
	"encoding/hex"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"math"
	"math/rand/v2"
	"net"
	"net/netip"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/pprof"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	_ "github.com/jackc/pgx/v5/stdlib"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/class/decl"
	"github.com/otpd/otpd/internal/daemon"
	"github.com/otpd/otpd/internal/daemon/collector"
	"github.com/otpd/otpd/internal/rig/relay"
	"github.com/otpd/otpd/internal/rig/testpg"
	"github.com/otpd/otpd/server"
)

var (
	storedThings = flag.Int("things", 40_000, "of the large world, which has 40 in each cell")
	worldCache   = flag.String("cache", "", "a folder that keeps the large world for later runs; PostgreSQL's user must be able to enter it")
	profiles     = flag.String("profiles", "", "a folder for a CPU profile of each server")
)

// serverVariable makes the test binary the server. Its value is the file for a profile, or "-".
const serverVariable = "OTPD_PLACES_SERVER"

func TestMain(m *testing.M) {
	if profile := os.Getenv(serverVariable); profile != "" {
		if err := serveProfiled(profile); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		return
	}
	os.Exit(testpg.Main(m))
}

func serveProfiled(profile string) error {
	if profile != "-" {
		file, err := os.Create(profile)
		if err != nil {
			return err
		}
		defer file.Close()
		if err := pprof.StartCPUProfile(file); err != nil {
			return err
		}
		defer pprof.StopCPUProfile()
	}
	collector.Start() // as server.Main does
	return server.Run(placesGame(), os.Args[1:]...)
}

// stored is a database with a map.
type stored struct {
	data     string // the server's folder
	postgres string // a URL; empty: SQLite
	side     int
}

// withEachDatabase runs a benchmark on a map of side*side cells. It is filled unless the cache has its name. Without one it is not cached.
func withEachDatabase(b *testing.B, name string, side int, fill []zones, run func(b *testing.B, s stored)) {
	for _, kind := range []string{"sqlite", "postgres"} {
		b.Run(kind, func(b *testing.B) {
			s, cached := stored{data: b.TempDir(), side: side}, name != "" && *worldCache != ""
			if cached {
				s.data = filepath.Join(*worldCache, name+"-"+kind)
			}
			filled := filepath.Join(s.data, "filled")
			_, missing := os.Stat(filled)
			if missing != nil {
				require.NoError(b, os.RemoveAll(s.data)) // an interrupted run has left half a world
				require.NoError(b, os.MkdirAll(s.data, 0o755))
			}
			if kind == "postgres" {
				pg := testpg.Own(b, testpg.WithFsync())
				if s.postgres = pg.URL(); cached {
					keepPostgres(b, pg, s.data+".pg", missing != nil)
				}
			}
			if missing != nil {
				s.fill(b, fill)
				require.NoError(b, os.WriteFile(filled, nil, 0o644))
			}
			run(b, s)
			b.ReportMetric(0, "ns/op")
		})
	}
}

// socketFolder returns the folder of a server of package testpg.
func socketFolder(b *testing.B, postgres string) string {
	u, err := url.Parse(postgres)
	require.NoError(b, err)
	return u.Query().Get("host")
}

// keepPostgres gives a server a folder that outlives it: an existing one, or a copy of its own.
func keepPostgres(b *testing.B, pg *testpg.Server, folder string, anew bool) {
	own := filepath.Join(socketFolder(b, pg.URL()), "data")
	require.NoError(b, pg.Kill())
	if anew {
		require.NoError(b, os.RemoveAll(folder))
		out, err := exec.Command("cp", "-a", own, folder).CombinedOutput()
		require.NoError(b, err, "%s", out)
	}
	folder, err := filepath.Abs(folder)
	require.NoError(b, err)
	require.NoError(b, errors.Join(os.RemoveAll(own), os.Symlink(folder, own)))
	ctx, cancel := context.WithTimeout(b.Context(), longest)
	defer cancel()
	require.NoError(b, pg.Restart(ctx))
}

// zones is a range of generated zones, each with the same number of things. That is a multiple of 4.
type zones struct{ first, count, things int }

// fill writes rows by SQL, which is many times faster than creating objects.
func (s stored) fill(b *testing.B, all []zones) {
	s.start(b).stop() // it makes the tables
	driver, source := "sqlite", filepath.Join(s.data, daemon.DatabaseFile)+"?_pragma=synchronous(OFF)&_pragma=cache_size(-200000)"
	id, asJSON, last := `printf('0001%04x-0000-8000-8000-%%012x', n)`, "", []string{"PRAGMA wal_checkpoint(TRUNCATE)"}
	if s.postgres != "" {
		driver, source = "pgx", s.postgres
		id, asJSON, last = `('0001%04x-0000-8000-8000-' || lpad(to_hex(n), 12, '0'))::uuid`, "::jsonb", []string{"VACUUM ANALYZE", "CHECKPOINT"}
	}
	db, err := sql.Open(driver, source)
	require.NoError(b, err)
	run := func(statement string) {
		_, err := db.ExecContext(b.Context(), statement)
		require.NoError(b, err, statement)
	}
	began, tables, total := time.Now(), 0, 0
	for _, z := range all {
		for _, class := range []string{decl.PlaceMark, "Tree", "Wall", "Chest", "Crop"} {
			each, columns, values := 1, "", ""
			if tables++; class != decl.PlaceMark {
				each, columns = z.things/4, `, "Wood", "Pos"`
				values = fmt.Sprintf(`, 5, ('{"X":' || (z %% %[1]d * %[2]d - %[3]d + n * 7 %% %[2]d) || ',"Y":' || (z / %[1]d * %[2]d - %[3]d + n * 13 %% %[2]d) || '}')%[4]s`,
					s.side, cellEdge, s.side*cellEdge/2, asJSON)
			}
			const atOnce = 250_000
			for from, rows := 0, z.count*each; from < rows; from += atOnce {
				series := fmt.Sprintf(`WITH RECURSIVE s(n) AS (SELECT %d UNION ALL SELECT n + 1 FROM s WHERE n + 1 < %d), r AS (SELECT %s AS id, n, %d + n / %d AS z FROM s) `,
					from, min(from+atOnce, rows), fmt.Sprintf(id, tables), z.first, each)
				run(series + fmt.Sprintf(`INSERT INTO otpd_object (otpd_id, class) SELECT id, '%s' FROM r`, class))
				run(series + fmt.Sprintf(`INSERT INTO %q (otpd_id, otpd_version, otpd_created, otpd_updated, otpd_place%s) SELECT id, 1, '%s', '%[3]s', '%s/' || z%s FROM r`,
					class, columns, began.UTC().Format("2006-01-02T15:04:05.000Z"), landID, values))
			}
			total += z.count * each
		}
	}
	for _, statement := range last { // what the database would have done by itself while the world grew
		run(statement)
	}
	require.NoError(b, db.Close())
	b.Logf("%d rows were written in %s", total, time.Since(began).Round(time.Second))
}

// withLargeWorld runs a benchmark in the world of the flag -things.
func withLargeWorld(b *testing.B, run func(b *testing.B, s stored)) {
	const ofCell = 40
	side := int(math.Ceil(math.Sqrt(float64(*storedThings) / ofCell)))
	withEachDatabase(b, fmt.Sprint("side", side), side, []zones{{0, side * side, ofCell}}, run)
}

// far puts a relay before PostgreSQL, and returns the number of requests that have passed it.
func (s *stored) far(b *testing.B, roundTrip time.Duration) *atomic.Int64 {
	port, err := relay.Listen(netip.MustParseAddr("127.0.0.1"), 0)
	require.NoError(b, err)
	requests := new(atomic.Int64)
	r := relay.New(port, relay.Path{
		To: filepath.Join(socketFolder(b, s.postgres), ".s.PGSQL.5432"), Fault: relay.Fault{Delay: roundTrip / 2}, Window: 4096,
		Write: func(to net.Conn, bytes []byte, toServer, _ bool) error {
			if toServer {
				requests.Add(1)
			}
			_, err := to.Write(bytes)
			return err
		},
	})
	b.Cleanup(r.Close)
	s.postgres = "postgres://postgres@" + r.Addr() + "/postgres?sslmode=disable"
	return requests
}

// longest is how long anything may take that is not a measurement.
const longest = 2 * time.Minute

// host is a running server.
type host struct {
	b    *testing.B
	addr string
	cfg  client.Config
	ends []func()
	stop func() // ends the clients and the server
}

// start starts a server that has only its rows, and waits until clients can connect.
func (s stored) start(b *testing.B) *host {
	self, err := os.Executable()
	require.NoError(b, err)
	ready, profile := filepath.Join(s.data, daemon.ReadyFile), "-"
	require.NoError(b, os.RemoveAll(ready))
	if *profiles != "" {
		profile = filepath.Join(*profiles, strings.ReplaceAll(b.Name(), "/", "-")+".pprof")
	}
	cmd := exec.Command(self, "--data="+s.data, "--db="+s.postgres, fmt.Sprint("--side=", s.side), "--migrate=auto", "--world=never",
		"--listen=127.0.0.1:0", "--bus=127.0.0.1:0", "--admin=127.0.0.1:0", "--log-level=warn", "--interests=any",
		"--proxies=192.0.2.1") // without such a setting it would run in dev mode
	cmd.Env, cmd.Stderr = append(os.Environ(), serverVariable+"="+profile), os.Stderr
	require.NoError(b, cmd.Start())
	h := &host{b: b, cfg: client.Config{Registry: do.NewRegistry(), Dialer: new(client.Dialer), Timeout: longest, Log: slog.New(slog.DiscardHandler)}}
	h.stop = sync.OnceFunc(func() {
		var all sync.WaitGroup
		for _, end := range h.ends {
			all.Go(end)
		}
		all.Wait()
		require.NoError(b, errors.Join(cmd.Process.Signal(os.Interrupt), cmd.Wait()))
	})
	b.Cleanup(h.stop)
	require.NoError(b, placesClasses(h.cfg.Registry))
	require.Eventually(b, func() bool { _, err := os.Stat(ready); return err == nil }, longest, 2*time.Millisecond)
	read := func(name string) string {
		text, err := os.ReadFile(filepath.Join(s.data, name))
		require.NoError(b, err)
		return string(bytes.TrimSpace(text))
	}
	pin, err := hex.DecodeString(read(daemon.PinFile))
	require.NoError(b, err)
	h.addr, h.cfg.TLS = read(daemon.ReadyFile), client.Pinned([32]byte(pin))
	return h
}

// guest is a client.
type guest struct {
	*client.Repository
	b    *testing.B
	door *Door
	me   *Walker
}

func (h *host) dial() *guest {
	r, err := client.Dial(h.b.Context(), h.addr, h.cfg)
	require.NoError(h.b, err)
	g := &guest{Repository: r, b: h.b}
	g.door, err = client.UberDOG[Door](r, doorID)
	require.NoError(h.b, err)
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- r.Run(ctx) }()
	h.ends = append(h.ends, func() {
		cancel()
		assert.NoError(h.b, <-ended)
	})
	return g
}

// enter returns a player who sees the cells around a spot.
func (h *host) enter(at Spot) *guest {
	g := h.dial()
	ask(g, &g.door.Enter, at)
	g.handle(func(ctx context.Context) (err error) {
		if g.me, err = client.AwaitOwn[Walker](ctx, g.Repository); err != nil {
			return err
		}
		view, err := g.Follow(&g.me.Object, 0)
		if err != nil {
			return err
		}
		return view.Wait(ctx)
	})
	return g
}

func (g *guest) handle(fn func(context.Context) error) {
	g.b.Helper()
	require.NoError(g.b, g.DoWait(g.b.Context(), fn))
}

func ask[Req, Res any](g *guest, c *do.Call[Req, Res], req Req) (res Res) {
	g.b.Helper()
	g.handle(func(ctx context.Context) (err error) { res, err = c.Call(ctx, req); return err })
	return res
}

func (g *guest) count() Counts { return ask(g, &g.door.Count, nothing{}) }

// walk lets the player walk in a straight line until the end. It turns round where a coordinate reaches edge.
func (g *guest) walk(angle float64, edge float32) {
	way := Spot{float32(math.Cos(angle)), float32(math.Sin(angle))}
	g.handle(func(context.Context) error {
		legs, err := client.Predict(g.Repository, &g.me.Stick, func(b Body, _ Spot) Body { return b })
		g.Every(time.Second/walkRate, func(context.Context) (err error) {
			if at := g.me.Body; at.X*way.X > 0 && max(at.X, -at.X) > edge {
				way.X = -way.X
			} else if at.Y*way.Y > 0 && max(at.Y, -at.Y) > edge {
				way.Y = -way.Y
			}
			for range legs.Due() {
				err = errors.Join(err, legs.Input(way))
			}
			return err
		})
		return err
	})
}

// crowd lets players enter at random spots, and then walk in random directions.
func (h *host) crowd(players, side int) {
	random, edge := rand.New(rand.NewPCG(1, 2)), float32(side-1)*cellEdge/2
	all := make([]*guest, players)
	for i := range all {
		all[i] = h.enter(Spot{(2*random.Float32() - 1) * edge, (2*random.Float32() - 1) * edge})
	}
	for _, g := range all {
		g.walk(2*math.Pi*random.Float64(), edge)
	}
}

// roundTrip measures the way to PostgreSQL.
func (s stored) roundTrip(b *testing.B) time.Duration {
	conn, err := pgx.Connect(b.Context(), s.postgres)
	require.NoError(b, err)
	var times []time.Duration
	for range 21 {
		began := time.Now()
		require.NoError(b, conn.Ping(b.Context()))
		times = append(times, time.Since(began))
	}
	require.NoError(b, conn.Close(b.Context()))
	return medianOf(times)
}
