package playback

import (
	"math"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/repository/motion"
)

const frame = 10

func linear(a, b any, f float64) any { return a.(float64) + (b.(float64)-a.(float64))*f }

// straight returns a flight at some speed.
func straight(speed float64, used bool) Flight {
	return Flight{
		Path:  func(age float64) any { return age * speed },
		Used:  func() bool { return used },
		Apart: func(a, b any) float64 { return math.Abs(a.(float64) - b.(float64)) },
	}
}

// screen is a playback with its clock, on a link with a round trip of 100 ms.
type screen struct {
	Playback
	c Clock
}

func newScreen() *screen {
	s := &screen{c: Clock{Server: 1e7, RoundTrip: 100}}
	s.Advance(s.c)
	return s
}

func (s *screen) sleep(ms float64) {
	s.c.Local += ms
	s.c.Server += ms
}

func (s *screen) run(ms int) {
	for range ms / frame {
		s.sleep(frame)
		s.Advance(s.c)
	}
}

// sample returns one that has just arrived.
func (s *screen) sample(x float64, teleports int) Sample {
	return Sample{At: s.c.Server - 50, Teleports: teleports, Value: x}
}

func (s *screen) enter() *Track { return s.Enter(s.c, "land", s.sample(0, 0), nil) }

func (s *screen) x(t *Track) float64 {
	_, x := t.At(s.Now, linear)
	return x.(float64)
}

func TestPathIsTheServers(t *testing.T) {
	for _, gap := range []time.Duration{30, 250, 251, 5000} {
		for teleports := range 2 {
			s := newScreen()
			track := s.enter()
			start := track.newest().At
			s.sleep(float64(gap))
			s.Add(s.c, track, s.sample(1, teleports))

			for at := time.Duration(-10); at < gap+10; at++ {
				_, x := track.At(start+float64(at), linear)
				require.InDelta(t, motion.Fraction(at*time.Millisecond, gap*time.Millisecond, teleports > 0), x, 1e-9)
			}
		}
	}
}

func TestDelayBridgesJitterAndLoss(t *testing.T) {
	s := newScreen()
	track := s.enter()
	random := rand.New(rand.NewPCG(1, 2))
	at, age, wrong := s.c.Server, 50.0, 0
	s.Add(s.c, track, s.sample(at-50, 0))
	s.run(100)

	for range 6000 {
		for ; at+age <= s.c.Server; at += 33 {
			if random.Float64() > 0.05 {
				s.Add(s.c, track, Sample{At: at, Value: at})
			}
			age = 50 + 30*random.Float64()
		}

		before := s.Now
		s.run(frame)
		require.InDelta(t, frame, s.Now-before, 1)
		if s.Now-s.x(track) > 0.01 {
			wrong++
		}
	}

	require.Less(t, wrong, 30)
	require.InDelta(t, 150, s.Delay, 15)
}

func TestRareSamplesDelayOnlyTheirObject(t *testing.T) {
	s := newScreen()
	far := s.enter()

	for ms := frame; ms < 10000; ms += frame {
		before := s.x(far)
		s.run(frame)
		if ms%1000 == 0 {
			s.Add(s.c, far, s.sample(float64(ms), 0))
		}
		if ms > 3000 {
			require.InDelta(t, 7.5, s.x(far)-before, 2.51)
		}
	}
	require.InDelta(t, 150, s.Delay, 0.01)
}

func TestParentAndPositionChangeTogether(t *testing.T) {
	for first := range 2 {
		s := newScreen()
		track := s.enter()
		s.run(200)
		halves := []func(){
			func() { track.Move(s.c, "ferry") },
			func() { s.Add(s.c, track, s.sample(7, boarding)) },
		}

		for i := range 2 {
			halves[(first+i)%2]()
			for range 30 {
				s.run(frame)
				parent, x := track.At(s.Now, linear)
				require.Equal(t, map[any]any{"land": 0.0, "ferry": 7.0}[parent], x)
			}
		}
		require.EqualValues(t, 7, s.x(track))
	}
}

func TestOwnArrowFliesToItsEndWithoutAJump(t *testing.T) {
	s := newScreen()
	arrow := s.Launch(s.c, "land", straight(1, true))
	x := 0.0

	for age := -100; age < 1000; age += frame { // of the sample that arrives
		switch {
		case age == 0:
			s.Enter(s.c, "land", s.sample(0, 0), arrow)
		case age > 0 && age <= 600 && age%50 == 0:
			s.Add(s.c, arrow, s.sample(float64(age), 0))
		}
		if age == 600 {
			s.Leave(s.c, arrow)
		}

		s.run(frame)
		if len(s.Tracks) > 0 {
			require.Len(t, s.Tracks, 1)
			require.InDelta(t, 7.5, s.x(arrow)-x, 5, "at %d", age)
			x = s.x(arrow)
		}
	}

	require.Empty(t, s.Tracks)
	require.EqualValues(t, 600, x)
}

func TestQueuesAreBoundedWithoutFrames(t *testing.T) {
	s := newScreen()
	walker := s.enter()

	for range 5000 {
		s.sleep(50)
		s.Add(s.c, walker, s.sample(1, 0))
		s.Leave(s.c, s.enter())
		if s.Overdue(s.c) {
			s.Advance(s.c)
		}
		require.Less(t, len(s.queue)+len(s.coming)+len(s.Tracks)+len(walker.samples), 200)
	}
}

func TestClockThatIsSetBackStopsNothing(t *testing.T) {
	s := newScreen()
	track := s.enter()
	s.c.Server -= 3600e3
	s.run(100)
	s.Add(s.c, track, s.sample(5, 0))
	s.run(200)

	require.Len(t, s.Tracks, 1)
	require.EqualValues(t, 5, s.x(track))
}

func TestSlowObjectKeepsShotsWithinTheRewind(t *testing.T) {
	for roundTrip, delay := range map[float64]float64{100: 300, 300: 300, 600: 400} {
		s := newScreen()
		s.c.RoundTrip = roundTrip
		slow := s.enter()

		for range 50 {
			s.run(170)
			s.Add(s.c, slow, Sample{At: s.c.Server - roundTrip/2})
		}
		require.InDelta(t, delay, s.Delay, 1, "with a round trip of %v", roundTrip)
	}
}

func TestOwnArrowNeverFliesBack(t *testing.T) {
	for _, roundTrip := range []int{30, 100, 300} {
		for life := 0; life < 900; life += 30 {
			s := newScreen()
			arrow := s.Launch(s.c, "land", straight(1, false))
			s.run(roundTrip)
			s.Enter(s.c, "land", s.sample(0, 0), arrow)
			x := 0.0

			for age := 0; len(s.Tracks) > 0; age += frame {
				require.Less(t, age, life+200)
				require.GreaterOrEqual(t, s.x(arrow), x, "round trip %d, life %d", roundTrip, life)
				x = s.x(arrow)

				if age <= life && age%30 == 0 {
					s.Add(s.c, arrow, s.sample(float64(age), 0))
				}
				if age == life {
					s.Leave(s.c, arrow)
				}
				s.run(frame)
			}
			require.GreaterOrEqual(t, x, float64(life))
		}
	}
}

func TestParentThatComesTooLateCountsAtOnce(t *testing.T) {
	s := newScreen()
	track := s.enter()

	for i, next := range []string{"ferry", "land"} {
		s.Add(s.c, track, s.sample(7, (i+1)*boarding))
		s.run(1000)
		track.Move(s.c, next)

		parent, known := track.Parent()
		require.True(t, known)
		require.Equal(t, next, parent)
	}

	track.Move(s.c, "cave")
	parent, _ := track.Parent()
	require.Equal(t, "land", parent, "this one is ahead of its position")
}

func TestArrowThatEndsAtTheBowTakesNoSiblingsPath(t *testing.T) {
	s := newScreen()
	launch := func(speed float64) *Track {
		f := straight(speed, true)
		f.Leads = true
		return s.Launch(s.c, "land", f)
	}
	first, second := launch(1), launch(-1)
	key := first.Key

	s.run(100)
	s.Leave(s.c, s.Enter(s.c, "land", s.sample(0, 0), first)) // it was meant to be the second
	s.Enter(s.c, "land", s.sample(0, 0), second)
	for age := 50.0; age <= 500; age += 50 {
		s.run(50)
		s.Add(s.c, second, s.sample(age, 0))
	}

	require.Equal(t, []*Track{second}, s.Tracks)
	require.Equal(t, key, second.Key)
	require.InDelta(t, 600, s.x(second), 1)

	launch(2)
	require.False(t, second.Undecided(), "a later launch for the same input changes nothing")
}

func TestTinyFirstStepChoosesNoFlight(t *testing.T) {
	s := newScreen()
	first, second := s.Launch(s.c, "land", straight(1, true)), s.Launch(s.c, "land", straight(2, true))
	key := second.Key

	s.run(100)
	s.Enter(s.c, "land", s.sample(0, 0), first)
	s.sleep(0.2)
	s.Add(s.c, first, s.sample(0, 0)) // the field has rounded it
	s.run(30)
	s.Add(s.c, first, s.sample(60, 0))

	require.Equal(t, key, first.Key)
}
