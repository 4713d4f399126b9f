package economy

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository/aicore"
	"github.com/otpd/otpd/internal/stored/messagerow"
	"github.com/otpd/otpd/otpdtest"
	"github.com/otpd/otpd/wire"
)

// Depot gets crates, of which some crash the process that opens them.
type Depot struct {
	do.Object `do:"manualrow"`
	Opened    []string `do:"required,db"`
	Crate     do.Message[string]
	Inspect   do.Alarm
}

// DepotAI is a Depot in a process of a yard.
type DepotAI struct {
	Depot
	yard    *yard
	process string
}

func (d *DepotAI) OnCrate(label string) error {
	d.Opened = append(d.Opened, label)
	d.yard.last = d.process
	return d.yard.open(label)
}

func (d *DepotAI) OnCrateGone(label string, _ do.ID) error { return d.yard.open(label) }
func (d *DepotAI) OnInspect() error                        { return d.yard.open("bomb") }

// yard is a world with processes that run depots. A crash is a kill before anything has left that the process has done
// since the method began.
type yard struct {
	*world
	clerk   *ai.Repository // sends, and delivers nothing
	build   string
	defused bool
	plain   bool                   // its processes are those of a game's own test
	ran     map[time.Time][]string // the labels, by the time at which their methods ran
	last    string                 // the process that has opened the last crate
	crashed bool
}

func newYard(t *testing.T, options ...otpdtest.Option) *yard {
	y := &yard{world: newWorld(t, nil, options...), build: "first", ran: map[time.Time][]string{}}
	classes := do.NewRegistry()
	require.NoError(t, classes.Class(Depot{}))

	var err error
	y.clerk, err = ai.Connect(y.Context("clerk"), ai.Config{Registry: classes, Name: "clerk"})
	require.NoError(t, err)
	y.startIn(y.Context("yard"), "yard")
	y.Advance(time.Second)
	return y
}

var errRotten = errors.New("the crate is rotten")

func (y *yard) open(label string) error {
	y.ran[y.Now()] = append(y.ran[y.Now()], label)
	y.crashed = y.crashed || (label == "bomb" && !y.defused)
	if label == "rotten" {
		return errRotten
	}
	return nil
}

func (y *yard) startIn(ctx context.Context, name string) *ai.Repository {
	classes := do.NewRegistry()
	require.NoError(y.t, classes.Behave(func() *DepotAI { return &DepotAI{yard: y, process: name} }))
	if !y.plain {
		ctx = aicore.WithKillsAsCrashes(ctx)
	}
	repo, err := ai.Connect(ctx, ai.Config{Registry: classes, Name: name, Role: name, Build: y.build})
	require.NoError(y.t, err)
	y.SetLink(name, otpdtest.Link{RoundTrip: 4 * time.Millisecond})
	return repo
}

func (y *yard) restart() {
	y.Kill("yard")
	y.startIn(y.Context("yard"), "yard")
}

// crashesWithin lets time pass until a bomb is opened.
func (y *yard) crashesWithin(d time.Duration) bool {
	y.crashed = false
	for end := y.in(d); !y.crashed && y.Now().Before(end); {
		y.Advance(time.Millisecond)
	}
	return y.crashed
}

// supervise restarts the process after each crash, until it stays up.
func (y *yard) supervise() (crashes int) {
	for ; y.crashesWithin(6 * time.Second); crashes++ {
		require.Less(y.t, crashes, 10)
		y.restart()
	}
	return crashes
}

func (y *yard) depot() do.ID { return y.insert(y.clerk, new(Depot)) }

func (y *yard) send(to do.ID, at time.Time, labels ...string) {
	y.Do(y.clerk, func(context.Context) (err error) {
		for _, label := range labels {
			_, failed := ai.To[Depot](y.clerk, to).Crate.SendAt(at, label)
			err = errors.Join(err, failed)
		}
		return err
	})
}

func (y *yard) opened(depot do.ID) []string { return stored[Depot](y.world, y.clerk, depot).Opened }

func (y *yard) requireOneParked() {
	y.t.Helper()
	left := y.messages()
	require.Len(y.t, left, 1)
	require.True(y.t, left[0].ParkedAfterCrashes())
	require.Equal(y.t, messagerow.Failed, left[0].State)
}

// mostAtOnce returns how many methods have run at one moment.
func (y *yard) mostAtOnce() (most int) {
	for _, labels := range y.ran {
		most = max(most, len(labels))
	}
	return most
}

func numbered(count int) (labels []string) {
	for i := range count {
		labels = append(labels, fmt.Sprint(i))
	}
	return labels
}

func TestMessageThatCrashesItsProcessIsParkedAndNoOtherIs(t *testing.T) {
	everyDatabase(t, func(t *testing.T, db otpdtest.Option) {
		y := newYard(t, db)
		y.Expect("a message is parked")
		due, labels := y.in(2*time.Second), numbered(6)
		depots := []do.ID{y.depot(), y.depot(), y.depot()}
		y.send(depots[0], due, labels...)
		y.send(depots[1], due, slices.Insert(slices.Clone(labels), 3, "bomb")...)
		y.send(depots[2], due, labels...)

		require.Equal(t, 3, y.supervise(), "once among the others, and twice alone")
		y.requireOneParked()
		for _, depot := range depots {
			require.Equal(t, labels, y.opened(depot))
		}

		y.restart()
		require.Zero(t, y.supervise(), "the same build leaves it alone")

		y.build = "second"
		y.restart()
		require.Equal(t, 1, y.supervise())
		y.requireOneParked()

		y.build, y.defused = "third", true
		y.restart()
		require.Zero(t, y.supervise())
		require.Equal(t, append(labels, "bomb"), y.opened(depots[1]))
	})
}

func TestKillsOfAGamesTestParkNothing(t *testing.T) {
	y := newYard(t)
	y.plain = true
	y.send(y.depot(), y.in(time.Second), "bomb")
	for range 5 {
		require.True(t, y.crashesWithin(6*time.Second))
		y.restart()
	}
}

func TestAlarmsAndGoneMethodsAreParkedToo(t *testing.T) {
	for name, plant := range map[string]func(y *yard){
		"alarm": func(y *yard) {
			depot := y.depot()
			y.Do(y.clerk, func(context.Context) error {
				return ai.To[Depot](y.clerk, depot).Inspect.Set(y.in(time.Second))
			})
		},
		"gone": func(y *yard) { y.send(do.NewID(1, 1, 1), y.in(time.Second), "bomb") },
	} {
		t.Run(name, func(t *testing.T) {
			y := newYard(t)
			y.Expect("a message is parked")
			plant(y)
			require.Equal(t, 3, y.supervise())
			y.requireOneParked()
		})
	}
}

func TestProcessesThatTakeOverCountTheCrashes(t *testing.T) {
	for _, restarts := range []bool{false, true} {
		y := newYard(t)
		y.Expect("a message is parked")
		names := []string{"yard", "second", "third", "fourth"}
		for _, name := range names[1:] {
			y.startIn(y.Context(name), name)
			y.Advance(time.Second)
		}
		y.Advance(5 * time.Second) // the claims with which they have started are over

		y.send(y.depot(), y.in(time.Second), "bomb")
		for _, name := range names[:3] {
			require.True(t, y.crashesWithin(6*time.Second), name)
			require.Equal(t, name, y.last)
			y.Kill(name)
			if restarts {
				y.startIn(y.Context(name), name)
			}
		}
		require.False(t, y.crashesWithin(6*time.Second))
		y.requireOneParked()
	}
}

// While the only process with the method is down, another one marks its messages as unknown.
func TestCrashesAreCountedAcrossLongRestarts(t *testing.T) {
	y := newYard(t)
	y.Expect("a message is parked")
	y.send(y.depot(), y.in(time.Second), "bomb")

	for range 3 {
		require.True(t, y.crashesWithin(6*time.Second))
		y.Kill("yard")
		y.Advance(10 * time.Second)
		y.operateOn(y.messages()[0].Postpone(messagerow.Unknown, "no method", y.in(time.Minute)))
		y.startIn(y.Context("yard"), "yard")
	}
	require.False(t, y.crashesWithin(6*time.Second))
	y.requireOneParked()
}

// operateOn writes the row of a message as another process would.
func (y *yard) operateOn(set *wire.DBSet) {
	y.Do(y.tool, func(ctx context.Context) error {
		_, err := y.tool.Request(ctx, do.Control(do.RoleDatabase), func(context uint32) wire.Body {
			set.Context = context
			return set
		})
		return err
	})
}

func TestKillsParkAndReorderNothing(t *testing.T) {
	y := newYard(t)
	depot, labels := y.depot(), numbered(200)
	y.send(depot, y.in(time.Second), labels...)
	y.Kill("yard")
	y.Advance(2 * time.Second)

	// Each process is killed in another method, or just behind it.
	for kill := range 12 {
		y.startIn(y.Context("yard"), "yard")
		for clear(y.ran); len(y.ran) < 2; {
			y.Advance(time.Millisecond / 2)
		}
		y.Advance(time.Duration(kill) * time.Millisecond)
		y.Kill("yard")
	}

	y.startIn(y.Context("yard"), "yard")
	y.Advance(10 * time.Second)
	require.Equal(t, labels, y.opened(depot))
	require.Empty(t, y.messages())
}

func TestKillsAtTheSameTimeAfterEachStartParkNothing(t *testing.T) {
	for _, uptime := range []time.Duration{250, 350, 450, 550, 650, 750, 2100, 2300} {
		y := newYard(t)
		depot, labels := y.depot(), numbered(30)
		y.send(depot, y.in(time.Second), labels...)
		y.Kill("yard")
		y.Advance(2 * time.Second)

		for range 4 {
			y.startIn(y.Context("yard"), "yard")
			y.SetLink("yard", otpdtest.Link{RoundTrip: 80 * time.Millisecond})
			y.Advance(uptime * time.Millisecond)
			y.Kill("yard")
		}

		y.startIn(y.Context("yard"), "yard")
		y.Advance(10 * time.Second)
		require.Equal(t, labels, y.opened(depot))
	}
}

func TestSuspectThatReturnsAnErrorHasNotCrashed(t *testing.T) {
	y := newYard(t)
	y.Expect("a message could not be delivered")
	y.send(y.depot(), y.in(time.Second), "rotten")
	y.Kill("yard")
	y.Advance(2 * time.Second)

	for range 4 {
		y.startIn(y.Context("yard"), "yard")
		y.Advance(3 * time.Second)

		m := y.messages()[0]
		require.Contains(t, m.Error, errRotten.Error())
		require.True(t, m.Crashes.IsZero())
		y.Kill("yard")
	}
}

// Running alone takes longer, so a busy target would have conflicts until its message counts as failed.
func TestSuspectThatHadAConflictRunsAsUsual(t *testing.T) {
	y := newYard(t)
	y.send(y.depot(), y.in(time.Second), "bomb")
	y.Kill("yard")
	y.Advance(2 * time.Second)
	y.startIn(y.Context("yard"), "yard")
	y.SetLink("yard", otpdtest.Link{RoundTrip: 50 * time.Millisecond})

	require.True(t, y.crashesWithin(2*time.Second))
	require.False(t, y.messages()[0].Crashes.IsZero())
	y.operateOn(y.messages()[0].WriteCrashes())

	require.True(t, y.crashesWithin(2*time.Second))
	require.True(t, y.messages()[0].Crashes.IsZero())
}

func TestOnlySuspectsRunAlone(t *testing.T) {
	backlog := func(t *testing.T, count int) (*yard, do.ID) {
		y := newYard(t)
		depot, due := y.depot(), y.in(time.Second)
		for labels := range slices.Chunk(numbered(count), 100) {
			y.send(depot, due, labels...)
		}
		y.Kill("yard")
		y.Advance(2 * time.Second)
		return y, depot
	}

	t.Run("not new ones", func(t *testing.T) {
		y, depot := backlog(t, 20)
		y.startIn(y.Context("yard"), "yard")
		y.Advance(time.Second)
		require.Equal(t, 1, y.mostAtOnce())

		y.send(depot, y.in(-time.Hour), numbered(20)...)
		y.Advance(time.Second)
		require.Equal(t, 20, y.mostAtOnce())
	})

	t.Run("not an alarm that is set for the past much later", func(t *testing.T) {
		y := newYard(t)
		depot := y.depot()
		y.Advance(time.Minute)
		y.Do(y.clerk, func(context.Context) error { return ai.To[Depot](y.clerk, depot).Inspect.Set(y.in(-time.Hour)) })
		require.True(t, y.crashesWithin(3*time.Second))
		require.True(t, y.messages()[0].Crashes.IsZero())
	})

	t.Run("none because another process starts", func(t *testing.T) {
		y := newYard(t)
		depot := y.depot()
		y.startIn(y.Context("second"), "second")
		y.Advance(5 * time.Second)
		y.Do(y.clerk, func(context.Context) error {
			return ai.To[Depot](y.clerk, depot).Inspect.Set(y.in(-4 * time.Second))
		})
		require.True(t, y.crashesWithin(3*time.Second))
		require.True(t, y.messages()[0].Crashes.IsZero())
	})

	t.Run("none after a clean stop", func(t *testing.T) {
		y, _ := backlog(t, 20)
		y.startIn(aicore.WithCleanStart(y.Context("yard")), "yard")
		y.Advance(time.Second)
		require.Equal(t, 20, y.mostAtOnce())
	})

	t.Run("not a whole backlog", func(t *testing.T) {
		y, depot := backlog(t, 300)
		y.startIn(y.Context("yard"), "yard")
		y.SetLink("yard", otpdtest.Link{RoundTrip: 50 * time.Millisecond})
		y.Advance(12 * time.Second)
		require.Equal(t, numbered(300), y.opened(depot))
	})
}

// A method that runs between the record of a suspect and its delivery could have it blamed.
func TestNoMessageRunsBesideASuspect(t *testing.T) {
	y := newYard(t)
	old, other := y.depot(), y.depot()
	y.send(old, y.in(time.Second), numbered(50)...)
	y.Kill("yard")
	y.Advance(2 * time.Second)

	y.startIn(y.Context("yard"), "yard")
	for i := range 5 {
		y.send(other, y.in(time.Duration(100+23*i)*time.Millisecond), "bomb")
	}
	for range 5 {
		require.True(t, y.crashesWithin(time.Second))
		left := y.messages()
		require.Greater(t, len(left), 10, "it does not wait for all suspects")
		require.False(t, slices.ContainsFunc(left, func(m messagerow.Row) bool { return !m.Crashes.IsZero() }))
	}
}
