package wire

import (
	"bytes"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
)

const walkerSchema = `
dclass Walker {
  blob Pos ram broadcast ownsend; //! position type="{X float32, Y float32}"
};
dclass Crier {
  News(string) broadcast;
  Ask(blob) clsend; //! type="{}" reply="bool"
};
//! uberdog #9 Crier anonymous;
`

// talk is a JSON client and its agent.
type talk struct {
	t *testing.T
	JSON
}

func newTalk(t *testing.T) *talk {
	s, err := do.ParseSchema([]byte(walkerSchema))
	require.NoError(t, err)
	return &talk{t, JSON{Schema: s}}
}

// sends returns the frame that the agent gets for a message.
func (c *talk) sends(text string) Frame {
	c.t.Helper()
	frame, answer := c.Parse([]byte(text))
	require.Empty(c.t, string(answer))
	return frameOf(c.t, frame)
}

// fails checks that a message is answered with an error.
func (c *talk) fails(text, why string) {
	c.t.Helper()
	frame, answer := c.Parse([]byte(text))
	require.Empty(c.t, frame)
	require.Contains(c.t, string(answer), why)
}

// gets checks the messages that the client gets for a frame.
func (c *talk) gets(f Frame, want ...string) {
	c.t.Helper()
	require.Equal(c.t, strings.Join(want, "\n"), string(c.Append(nil, f)))
}

func cell(zone do.Zone) do.Location { return do.Location{Parent: do.WellKnown(1), Zone: zone} }

// onGrid has a walker in the first of four cells, which reach from -20 to 20.
func onGrid(t *testing.T) *talk {
	c := newTalk(t)
	c.Append(nil, &ClientEnterOwner{Alias: 7, DO: do.WellKnown(5), Location: cell(100)})
	grid := fields.AppendInt(fields.AppendInt(fields.AppendInt(fields.AppendArrayHeader(nil, 6), 100), 4), 1)
	grid = fields.AppendFloat64(fields.AppendInt(fields.AppendFloat64(grid, 10), 1), 2)
	c.gets(&ClientGround{Parent: do.WellKnown(1), Grid: grid},
		`{"method":"Ground","message":{"parent":"#1","grid":{"Start":100,"Cols":4,"Rows":1,"Cell":10,"Radius":1,"Hysteresis":2}}}`)
	return c
}

// walks sets the position, and returns where the frame moves the walker: nowhere if it is a set.
func (c *talk) walks(x string) do.Location {
	c.t.Helper()
	if move, ok := c.sends(`{"method":"Walker.Pos","message":{"X":` + x + `}}`).(*ClientMove); ok {
		require.Equal(c.t, 1, move.Fields.Len())
		return move.Location
	}
	return do.Location{}
}

func TestJSONSetOfAPositionMovesToTheNextCell(t *testing.T) {
	c := onGrid(t)
	require.Zero(t, c.walks("-8"), "within the hysteresis")
	require.Equal(t, cell(101), c.walks("-7"))
	require.Zero(t, c.walks("-6"), "the unanswered move counts")
	require.Equal(t, cell(102), c.walks("3"))
	c.gets(&ClientDone{Context: 2}, `{"method":"Location","message":{"do":"#5","location":"#1/101"}}`)
	c.Append(nil, &ClientRefused{Context: 4, Alias: 7, Code: CodeRate})
	require.Zero(t, c.walks("-6"), "the refused move does not count")
	require.Zero(t, c.walks("23"), "outside of the grid, which the agent refuses")

	c.Append(nil, &ClientLocation{Alias: 7, Location: cell(103)}) // by its AI
	move := c.sends(`{"method":"Set","message":{"do":"#5","fields":{"Pos":{"X":-6}}},"id":1}`).(*ClientMove)
	c.gets(&ClientDone{Context: move.Context}, `{"method":"Location","message":{"do":"#5","location":"#1/101"}}`, `{"method":"Set","id":1}`)

	move = c.sends(`{"method":"Move","message":{"do":"#5","location":"#2/100"}}`).(*ClientMove)
	c.gets(&ClientDone{Context: move.Context})
	require.Zero(t, c.walks("15"), "there is no grid indoors")
}

func TestJSONSetStaysASetWhereAMoveWouldEject(t *testing.T) {
	c := onGrid(t)
	c.NoRelocate = true
	require.Zero(t, c.walks("15"))

	c = onGrid(t)
	c.Append(nil, &ClientEnter{Alias: 7, DO: do.WellKnown(5), Location: cell(100)})
	c.Append(nil, &ClientLeaveOwner{Alias: 7, Reason: LeaveMoved})
	require.Zero(t, c.walks("15"))
}

func TestJSONClientReturns(t *testing.T) {
	token, text := bytes.Repeat([]byte{0xab}, TokenSize), "0x"+strings.Repeat("ab", TokenSize)
	c := newTalk(t)
	c.AwaitHello()
	c.fails(`{"method":"Crier.Ask"}`, "must be Hello or Return")
	sum := c.Schema.Fingerprint()
	require.Equal(t, &ClientHello{Version: "1.2", Schema: sum[:], Meta: "JSON", Reads: ReadsCaughtUp | ReadsToken | ReadsMoving | ReadsHeirs},
		c.sends(`{"method":"Hello","message":{"version":"1.2","enters":true}}`))
	c.gets(&ClientToken{Token: token, Linger: 30}, `{"method":"Token","message":{"token":"`+text+`","linger":30}}`)

	c = newTalk(t)
	c.AwaitHello()
	c.fails(`{"method":"Return","message":{"session":"#3"}}`, "the token")
	require.Equal(t, &ClientReturn{Session: do.WellKnown(3), Token: token, Anew: true},
		c.sends(`{"method":"Return","message":{"session":"#3","token":"`+text+`"}}`))
	c.fails(`{"method":"Crier.Ask"}`, "wait for Returned")
	require.False(t, c.Greeted())
	c.gets(&ClientReturned{Token: token, Frames: 40}, `{"method":"Returned","message":{"token":"`+text+`"}}`)
	require.EqualValues(t, 41, c.sends(`{"method":"Crier.Ask"}`).(*ClientCall).Call, "the agent would answer an old number from memory")
	c.gets(&ClientReply{Call: 39}) // of the connection before
	c.gets(&ClientUpdate{Alias: 7, Value: fields.AppendInt(nil, 1)})
}

func TestJSONPongHasTheIDOfItsPing(t *testing.T) {
	c := newTalk(t)
	c.sends(`{"method":"Ping"}`)
	c.sends(`{"method":"Ping","id":"b"}`)
	c.gets(&ClientPong{T2: 2, T3: 3}, `{"method":"Pong","message":{"t1":0,"t2":2,"t3":3}}`)
	c.gets(&ClientPong{T2: 2, T3: 3}, `{"method":"Pong","id":"b","message":{"t1":0,"t2":2,"t3":3}}`)
}

func TestJSONClientHearsEventsOfUberDOGs(t *testing.T) {
	newTalk(t).gets(&ClientUpdate{Alias: UberDOGAlias(do.WellKnown(9)), Value: fields.AppendString(nil, "hi")},
		`{"method":"Updates","message":{"do":"#9","fields":{"News":"hi"}}}`)
}
