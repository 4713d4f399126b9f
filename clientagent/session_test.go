package clientagent

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// lobby is an agent's core for messages and frames that scenarios cannot spell.
type lobby struct {
	t      *testing.T
	s      *State
	schema *do.Schema
	opened uint64
}

func newLobby(t *testing.T, cfg Config, classes string) *lobby {
	cfg.Instance = do.NewID(0, 9, 9)
	s, err := New(cfg)
	require.NoError(t, err)
	l := &lobby{t: t, s: s, schema: readSchema(t, "testdata/"+classes)}
	l.give(&wire.Tick{Unix: int64(time.Hour)})
	l.give(&wire.SchemaRecord{Version: 1, Text: l.schema.Text()})
	return l
}

func (l *lobby) try(m wire.Message) ([]wire.Message, error) {
	var out wire.Outbox
	m.From = do.AI(do.WellKnown(5))
	err := l.s.Step(m, &out)
	return out.Messages, err
}

func (l *lobby) give(b wire.Body, to ...do.Channel) []wire.Message {
	sent, err := l.try(wire.Message{To: to, Body: b})
	require.NoError(l.t, err)
	return sent
}

// connect opens a connection, and returns its id and the answer to its first frame.
func (l *lobby) connect(f wire.Frame) (do.ID, []wire.Frame) {
	l.opened++
	id := do.NewID(0, 5, l.opened)
	l.give(&wire.SessionOpened{Session: id, Token: id[:]})
	return id, l.say(id, f)
}

// say returns the answer to a frame. An error of the Step shows there as an eject.
func (l *lobby) say(id do.ID, f wire.Frame) []wire.Frame {
	_, _ = l.try(wire.Message{Body: &wire.SessionFrames{Session: id, Bytes: wire.AppendFrame(nil, f)}})
	return l.flush()[id]
}

// flush returns the frames for each connection.
func (l *lobby) flush() map[do.ID][]wire.Frame {
	all := map[do.ID][]wire.Frame{}
	l.s.Flush(func(o *Out) {
		for b := slices.Clone(o.Stream); len(b) > 0; {
			f, n, err := wire.NextFrame(b)
			require.NoError(l.t, err)
			all[o.Session], b = append(all[o.Session], f), b[n:]
		}
		o.Written = true
	})
	return all
}

func (l *lobby) hello(reads wire.Reads) *wire.ClientHello {
	sum := l.schema.Fingerprint()
	return &wire.ClientHello{Schema: sum[:], Reads: reads}
}

// moveIn takes a session over from another agent, and returns the connection on which its client has come back.
func (l *lobby) moveIn(image wire.SessionImage) do.ID {
	token := sha256.Sum256(image.Session[:])
	image.State, image.Reads, image.Stream.Tokens = wire.StateEstablished, comesBack, token[:]
	image.Stream.Sent, image.Stream.Acked = 1, 1 // its welcome
	l.give(&wire.TakeSessions{Context: 1, Sessions: []wire.SessionImage{image}})
	id, answer := l.connect(&wire.ClientReturn{Session: image.Session, Token: image.Session[:], Frames: 1})
	require.IsType(l.t, &wire.ClientReturned{}, answer[0])
	return id
}

func TestTimeDoesNotGoBack(t *testing.T) {
	l := newLobby(t, Config{}, "world.dc")
	id, _ := l.connect(l.hello(0))
	l.give(&wire.Tick{Unix: int64(time.Minute)})
	require.Equal(t, []wire.Frame{&wire.ClientPong{T2: int64(time.Hour), T3: int64(time.Hour)}}, l.say(id, &wire.ClientPing{}))
}

// The shell reports a part of a frame as a heartbeat, and the second hello is such a frame.
func TestSecondHelloMayArriveInParts(t *testing.T) {
	l := newLobby(t, Config{}, "world.dc")
	hello := &wire.ClientHello{Schema: make([]byte, sha256.Size)}
	id, answer := l.connect(hello)
	require.IsType(t, &wire.ClientSchema{}, answer[0])
	require.Empty(t, l.say(id, &wire.ClientHeartbeat{}))
	hello.Early = true
	require.IsType(t, &wire.ClientWelcome{}, l.say(id, hello)[0])
}

func TestSecondHelloHasItsDeadline(t *testing.T) {
	l := newLobby(t, Config{}, "world.dc")
	id, _ := l.connect(&wire.ClientHello{Schema: make([]byte, sha256.Size)})
	l.give(&wire.Tick{Unix: int64(time.Hour + 9*time.Second)})
	require.Equal(t, []wire.Frame{&wire.ServerHeartbeat{Frames: 1}}, l.say(id, &wire.ClientHeartbeat{}))
	l.give(&wire.Tick{Unix: int64(time.Hour + 11*time.Second)})
	require.Equal(t, []wire.Frame{&wire.ClientEject{Reason: wire.ReasonHeartbeat, Text: "no Hello within 10s"}}, l.flush()[id])
}

func TestDataOfASessionIsLimited(t *testing.T) {
	l := newLobby(t, Config{}, "world.dc")
	id, _ := l.connect(l.hello(0))
	keep := func(name string, size int) (wire.Body, error) {
		sent, err := l.try(wire.Message{To: []do.Channel{do.Session(id)}, Body: &wire.SetSessionData{Context: 1, Name: name, Value: strings.Repeat("x", size-len(name))}})
		require.Len(t, sent, 1)
		return sent[0].Body, err
	}
	for _, name := range []string{"a", "b", "b"} { // the second b replaces the first
		_, err := keep(name, keptMostData/2)
		require.NoError(t, err)
	}
	answer, err := keep("c", 2)
	require.ErrorIs(t, err, errRefused)
	require.Equal(t, &wire.Failed{Context: 1, Of: (&wire.SetSessionData{}).Type(), Code: wire.CodeConstraint, Text: "a session keeps at most 16384 bytes"}, answer)

	kept, err := fields.ReadTexts(l.give(&wire.GetSessionData{}, do.Session(id))[0].Body.(*wire.SessionData).Data)
	require.NoError(t, err)
	require.Len(t, kept, 2)
}

// Images and wills would otherwise grow with every object for which a session ever had a grant.
func TestGrantThatWasWithdrawnDoesNotMoveWithItsSession(t *testing.T) {
	l := newLobby(t, Config{}, "world.dc")
	id, _ := l.connect(l.hello(comesBack))
	kept := &wire.SetFieldsSendable{DO: avatarID(0), Fields: []fields.Number{1}}
	for _, b := range []wire.Body{kept, &wire.SetFieldsSendable{DO: avatarID(1), Fields: []fields.Number{1}}, &wire.SetFieldsSendable{DO: avatarID(1)}} {
		l.give(b, do.Session(id))
	}
	l.give(&wire.MoveSessions{To: do.ControlOf(do.RoleClientAgent, do.NewID(0, 9, 10)), Most: 1})
	l.give(&wire.SendSessions{})
	image := l.give(&wire.SendSessions{})[0].Body.(*wire.TakeSessions).Sessions[0]
	require.Equal(t, []wire.Message{{To: []do.Channel{do.Session(id)}, Body: kept}}, image.Orders)
}

// What has waited for a session that moved may be older than what its client has. It is not shown.
func TestMovedOwnerIsNotShownOlderValues(t *testing.T) {
	l := newLobby(t, Config{}, "world.dc")
	session, class := do.NewID(0, 1, 1), l.schema.Class("Avatar")
	version := func(n uint32) do.Version { return do.Version{Inc: 1, N: n} }
	id := l.moveIn(wire.SessionImage{Session: session, Known: []wire.KnownImage{
		{Alias: 1, DO: avatarID(0), Class: class.Number(), Owned: true, Version: version(5), Direct: version(5)},
	}})
	shown := func(b wire.Body) bool {
		l.give(b, do.Session(session))
		return len(l.flush()[id]) > 0
	}
	gold := fields.MapOf(fields.Pair{Number: class.FieldByName("Gold").Number, Value: fields.AppendInt(nil, 7)})
	entry := func(n uint32) wire.Body {
		return &wire.EnterOwner{Entry: wire.Entry{DO: avatarID(0), Class: class.Number(), Version: version(n), Owner: do.Session(session), Fields: gold}}
	}
	require.False(t, shown(&wire.Update{DO: avatarID(0), Version: version(5), Fields: gold}))
	require.False(t, shown(entry(4)))
	require.True(t, shown(entry(5)))
	require.True(t, shown(&wire.Update{DO: avatarID(0), Version: version(6), Fields: gold}))
}

// If an entry comes after a later message of its shard, a deletion that followed it will be dropped as a repetition. So the agent asks.
func TestRepeatedEntryDoesNotOutliveItsObject(t *testing.T) {
	l := newLobby(t, Config{}, "world.dc")
	session := do.NewID(0, 1, 1)
	id := l.moveIn(wire.SessionImage{Session: session})
	other, _ := l.connect(l.hello(0))
	enter := func(owner, object do.ID, stamp uint64) []wire.Message {
		sent, err := l.try(wire.Message{
			To: []do.Channel{do.Session(owner)}, Stamp: wire.Stamp{Sender: wire.ShardSender(1, do.WellKnown(1)), Number: stamp},
			Body: &wire.EnterOwner{Entry: wire.Entry{DO: object, Class: l.schema.Class("Avatar").Number(), Version: do.Version{Inc: 1, N: 1}, Owner: do.Session(owner)}},
		})
		require.NoError(t, err)
		return slices.DeleteFunc(sent, func(m wire.Message) bool { return m.Body.Type() != (&wire.AskEntries{}).Type() })
	}
	require.Empty(t, enter(other, avatarID(1), 7))
	asked := enter(session, avatarID(0), 5)
	require.Len(t, asked, 1)
	require.IsType(t, &wire.ClientEnterOwner{}, l.flush()[id][0])

	l.give(&wire.ZoneEntries{Context: asked[0].Body.(*wire.AskEntries).Context, Gone: []wire.Listed{{DO: avatarID(0)}}}, l.s.self)
	require.IsType(t, &wire.ClientLeaveOwner{}, l.flush()[id][0])
}

// The stamps that a session brings along count only for messages to it alone. One for several sessions is new to the others.
func TestStampsOfAMovedSessionAreItsOwn(t *testing.T) {
	l := newLobby(t, Config{}, "world.dc")
	stamp := wire.Stamp{Sender: wire.ShardSender(1, do.WellKnown(1)), Number: 5}
	moved := do.NewID(0, 1, 1)
	l.moveIn(wire.SessionImage{Session: moved, Stream: wire.StreamImage{Heard: []wire.Stamp{stamp}}})
	other, _ := l.connect(l.hello(0))
	heard := func(to ...do.Channel) map[do.ID][]wire.Frame {
		told := fields.MapOf(fields.Pair{Number: l.schema.Class("Auth").FieldByName("Told").Number, Value: fields.AppendString(nil, "hi")})
		_, err := l.try(wire.Message{To: to, Stamp: stamp, Body: &wire.SendFields{DO: do.WellKnown(4670), Fields: told}})
		require.NoError(t, err)
		return l.flush()
	}
	require.Empty(t, heard(do.Session(moved)))
	require.Len(t, heard(do.Session(moved), do.Session(other))[other], 1)
}

func TestSchemaThatCannotBeReadChangesNothing(t *testing.T) {
	l := newLobby(t, Config{}, "world.dc")
	_, err := l.try(wire.Message{Body: &wire.SchemaRecord{Version: 2, Text: []byte("dclass {")}})
	require.ErrorContains(t, err, "clientagent: schema record 2: ")
	_, answer := l.connect(l.hello(0))
	require.IsType(t, &wire.ClientWelcome{}, answer[0])
}

func TestNewSchemaIsSentAsEachClientReadsIt(t *testing.T) {
	l := newLobby(t, Config{}, "upgraded_before.dc")
	deaf, _ := l.connect(l.hello(wire.ReadsSchemaJSON))
	plain, _ := l.connect(l.hello(wire.ReadsSchemaChanges))
	page, _ := l.connect(l.hello(wire.ReadsSchemaChanges | wire.ReadsSchemaJSON))
	for i, classes := range []string{"upgraded_before.dc", "upgraded.dc"} {
		text := readSchema(t, "testdata/"+classes).Text()
		l.give(&wire.SchemaRecord{Version: uint32(2 + i), Text: text})
		got := l.flush()
		require.Empty(t, got[deaf])
		require.Equal(t, []wire.Frame{&wire.ClientSchema{Text: text}}, got[plain])
		require.Len(t, got[page], 1)
		asJSON := got[page][0].(*wire.ClientSchema).Text
		require.True(t, json.Valid(asJSON))
		require.Equal(t, classes == "upgraded.dc", strings.Contains(string(asJSON), `"Robot"`))
	}
}

// The first TypeScript client only claims to have compared the schemas, so the agent refuses those that it knows to be incompatible.
func TestSupersededSchemaIsRefused(t *testing.T) {
	old, compatible := sha256.Sum256([]byte("old")), sha256.Sum256([]byte("compatible"))
	l := newLobby(t, Config{Superseded: &Superseded{Differences: map[string]string{hex.EncodeToString(old[:]): "Avatar.HP is gone"}}}, "world.dc")
	insist := func(sum [32]byte, reads wire.Reads) wire.Frame {
		id, answer := l.connect(&wire.ClientHello{Schema: sum[:], Reads: reads})
		require.IsType(t, &wire.ClientSchema{}, answer[0])
		return l.say(id, &wire.ClientHello{Schema: sum[:], Reads: reads, Early: true})[0]
	}
	require.Equal(t, &wire.ClientEject{Reason: wire.ReasonSchema, Text: "the client's schema is out of date: Avatar.HP is gone"}, insist(old, 0))
	require.IsType(t, &wire.ClientWelcome{}, insist(old, wire.ReadsLonger), "it does compare")
	require.IsType(t, &wire.ClientWelcome{}, insist(compatible, 0))

	l.connect(&wire.ClientHello{Schema: old[:]}) // it has no session yet
	require.Equal(t, map[string]int{string(old[:]): 1, string(compatible[:]): 1}, l.s.ClientSchemas())
}
