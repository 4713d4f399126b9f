package carrier

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/transport"
	"github.com/otpd/otpd/wire"
)

func encode(frames ...wire.Frame) (b []byte) {
	for _, f := range frames {
		b = wire.AppendFrame(b, f)
	}
	return b
}

func setLatest(ref wire.Ref, serial uint16, field fields.Number) *wire.ClientSetLatest {
	return &wire.ClientSetLatest{Ref: ref, Serial: serial, Field: field, Value: []byte{1}}
}

// uncounted is what the game gets for a value of field 3 of alias 5.
func uncounted(serial, value byte) []byte { return []byte{0x95, 0xcd, 0x04, 0x56, 5, serial, 3, value} }

// sender drives an outbound.
type sender struct {
	t   *testing.T
	out outbound
	now time.Time
}

func newSender(t *testing.T, answers ...wire.Frame) *sender {
	s := &sender{t: t, now: time.Unix(1, 0)}
	s.hears(answers...)
	return s
}

func (s *sender) hears(frames ...wire.Frame) {
	require.NoError(s.t, eachFrame(encode(frames...), s.out.noteAnswer))
}

// sends returns the datagram for a message.
func (s *sender) sends(frames ...wire.Frame) []byte {
	datagram, err := s.out.noteSent(encode(frames...), s.now)
	require.NoError(s.t, err)
	return datagram
}

func TestDatagramRepeatsWhatItsAcknowledgementCovers(t *testing.T) {
	s := newSender(t, &wire.ClientWelcome{})
	s.sends(setLatest(5, 65534, 1), setLatest(5, 65535, 1), setLatest(6, 65535, 1))
	require.Equal(t, encode(setLatest(5, 65535, 1), setLatest(5, 0, 2)), s.sends(setLatest(5, 0, 2)))

	s.hears(&wire.ClientLatestDone{Alias: 5, Serial: 65535})
	require.Equal(t, encode(setLatest(5, 0, 2), setLatest(5, 1, 3)), s.sends(setLatest(5, 1, 3)))
	require.Equal(t, encode(setLatest(6, 65535, 1), setLatest(6, 0, 2)), s.sends(setLatest(6, 0, 2)))

	s.hears(&wire.ClientRefused{Alias: 5, Serial: 1, Code: wire.CodeRate})
	require.Equal(t, encode(setLatest(5, 0, 2), setLatest(5, 2, 1)), s.sends(setLatest(5, 2, 1)))

	s.now = s.now.Add(2 * repeatFor)
	require.Equal(t, encode(setLatest(5, 3, 3)), s.sends(setLatest(5, 3, 3)))
}

func TestValueThatDoesNotFitIsNotOvertaken(t *testing.T) {
	s := newSender(t, &wire.ClientWelcome{})
	large := setLatest(5, 1, 1)
	large.Value = fields.AppendBin(nil, make([]byte, transport.MaxDatagram))

	require.Equal(t, encode(setLatest(6, 1, 1)), s.sends(setLatest(6, 1, 1), large))
	require.Empty(t, s.sends(setLatest(5, 2, 2)))
}

func TestDatagramsWaitForWrites(t *testing.T) {
	s := newSender(t, &wire.ClientWelcome{})
	require.Empty(t, s.sends(&wire.ClientSet{Context: 1, Ref: 5}, setLatest(5, 1, 1)))
	s.sends(&wire.ClientMove{Context: 2, Ref: 5})

	s.hears(&wire.ClientDone{Context: 1})
	require.Empty(t, s.sends(setLatest(5, 2, 1)))
	s.hears(&wire.ClientRefused{Context: 2, Code: wire.CodeRate})
	require.NotEmpty(t, s.sends(setLatest(5, 3, 1)))

	require.Empty(t, s.sends(&wire.ClientCall{Call: 1, Ref: 5}, setLatest(5, 4, 1)))
	require.NotEmpty(t, s.sends(setLatest(5, 5, 1)))
}

func TestDatagramsWaitUntilAliasesAreAgreed(t *testing.T) {
	s := newSender(t)
	require.Empty(t, s.sends(&wire.ClientHeartbeat{}))
	require.Empty(t, s.sends(setLatest(5, 1, 1)))

	s.hears(&wire.ClientReturned{})
	require.Empty(t, s.sends(setLatest(5, 2, 1)))
	s.sends(&wire.ClientAliasesTaken{}, &wire.ClientHeartbeat{})
	require.NotEmpty(t, s.sends(setLatest(5, 3, 1)))

	s.hears(&wire.ClientAliases{})
	require.Empty(t, s.sends(setLatest(5, 4, 1)))
	s.sends(&wire.ClientAliasesTaken{})
	require.Equal(t, encode(setLatest(5, 1, 2)), s.sends(setLatest(5, 1, 2)), "5 is another object now")

	require.NotEmpty(t, newSender(t, &wire.ClientAdopted{}).sends(setLatest(5, 1, 1)))
}

// A game without vsync may set a position in each frame. What is allowed by WebSocket must not get it ejected.
func TestCopiesKeepAClientWithinItsRate(t *testing.T) {
	for rate, want := range map[int]int{60: 60, 240: 240, 400: 100, 900: 0} {
		s := newSender(t, &wire.ClientWelcome{})
		copies := 0
		for i := range 3 * rate {
			s.now = s.now.Add(time.Second / time.Duration(rate))
			datagram := s.sends(setLatest(5, uint16(i), 1))
			if len(datagram) > 0 && i >= 2*rate {
				copies++
			}
		}
		require.Equal(t, want, copies, "in the third second at %d Hz", rate)
	}
}

func TestCopiesResumeAfterAFlood(t *testing.T) {
	s := newSender(t, &wire.ClientWelcome{})
	for i := range 10000 {
		s.sends(setLatest(5, uint16(i), 1))
	}

	s.now = s.now.Add(maxDebt)
	require.NotEmpty(t, s.sends(setLatest(5, 10000, 1)))
}

var (
	latest    = &wire.ClientLatest{Alias: 5, Serial: 9, Field: 3, Value: []byte{7}}
	batch     = &wire.ClientLatestBatch{Field: 3, Values: []byte{5, 9, 7, 0, 1, 8}}
	smallBase = small(wire.SmallRecord{Alias: 5, Field: 3, Serial: 9, Value: []byte{7}})
	smallDiff = small(wire.SmallRecord{Alias: 5, Field: 3, Diff: []int64{1, 2}})
)

func small(record wire.SmallRecord) wire.Frame {
	return &wire.ClientSmall{Number: 1, Records: record.Append(nil, nil)}
}

func TestDatagramsBecomeUncountedFrames(t *testing.T) {
	welcome := &wire.ClientWelcome{}
	for name, c := range map[string]struct{ stream, datagram, want []byte }{
		"before the answer": {nil, encode(latest), nil},
		"after Welcome":     {encode(welcome), encode(latest), uncounted(9, 7)},
		"after Returned":    {encode(&wire.ClientReturned{}), encode(latest), uncounted(9, 7)},
		"after Adopted":     {encode(&wire.ClientAdopted{}), encode(latest), uncounted(9, 7)},
		"a batch":           {encode(welcome), encode(batch), append(uncounted(9, 7), uncounted(10, 8)...)},
		"a difference":      {encode(welcome, smallBase), encode(smallDiff), uncounted(10, 9)},
		"before its base":   {encode(welcome), encode(smallDiff), nil},
		"after Aliases":     {encode(welcome, smallBase, &wire.ClientAliases{}), encode(smallDiff), nil},
		"after Leave":       {encode(welcome, smallBase, &wire.ClientLeave{Alias: 5}), encode(smallDiff), nil},
		"a reliable frame":  {encode(welcome), encode(&wire.ClientLeave{Alias: 5}), nil},
	} {
		var in inbound
		require.NoError(t, eachFrame(c.stream, in.noteStream), name)

		for range 2 { // a datagram changes no base
			got, err := in.appendDatagram(nil, c.datagram)
			require.NoError(t, err, name)
			require.Equal(t, c.want, got, name)
		}
	}
}

func FuzzFrames(f *testing.F) {
	f.Add(
		encode(&wire.ClientWelcome{}, smallBase, &wire.ClientLatestDone{}, &wire.ClientRefused{}, &wire.ClientLeave{}),
		encode(latest, batch, smallDiff),
		encode(setLatest(5, 1, 1), &wire.ClientHeartbeat{}),
	)
	f.Fuzz(func(t *testing.T, stream, datagram, sent []byte) {
		allAre := func(want wire.FrameType, frames []byte) {
			require.NoError(t, eachFrame(frames, func(kind wire.FrameType, _ []byte) error {
				require.Equal(t, want, kind)
				return nil
			}))
		}

		var c connection
		_ = eachFrame(stream, c.in.noteStream)
		_ = eachFrame(stream, c.out.noteAnswer)
		if frames, err := c.in.appendDatagram(nil, datagram); err == nil {
			allAre(frameUncountedLatest, frames)
		}

		copied, _ := c.out.noteSent(sent, time.Unix(1, 0))
		require.LessOrEqual(t, len(copied), transport.MaxDatagram)
		allAre(wire.FrameClientSetLatest, copied)
	})
}
