package wire

import (
	"encoding/json"
	"math"
	"reflect"
	"strings"
	"testing"
	"time"
	"unicode/utf8"
	"unsafe"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
)

const jsonSchema = `
dclass Avatar {
  string(0-24) Name required db broadcast;
  int16(0-100) HP = 100 required db broadcast ownsend;
  uint64 Seed ram ownrecv ownsend;
  float32 X ram broadcast ownsend;
  float32 Y ram broadcast ownsend;
  Say(string(1-200)) broadcast clsend airecv;
  Buy(blob) ownsend; //! type="{Item string}" reply="{Item string, Paid int64}"
  Ask(blob) ownrecv; //! type="string" reply="bool"
  Walk : X, Y;
  blob Leader ram broadcast ownsend; //! type="id"
  blob Since ram broadcast ownsend; //! type="{At time, For duration, Raw bytes, On bool, Place [2]float64}"
};
dclass Door {
  Enter(blob) clsend; //! type="{}" reply="bool"
};
//! uberdog #4670 Door anonymous;
`

// jsonWorld is a JSON client that owns one avatar and sees another.
func jsonWorld(t require.TestingT) (j *JSON, mine, other do.ID) {
	s, err := do.ParseSchema([]byte(jsonSchema))
	require.NoError(t, err)
	j = &JSON{Schema: s}
	mine, other = do.NewID(2, 1e12, 1), do.NewID(2, 1e12, 2)
	j.Append(nil, &ClientEnterOwner{Alias: 7, DO: mine})
	j.Append(nil, &ClientEnter{Alias: 8, DO: other})
	return j, mine, other
}

func frameOf(t testing.TB, b []byte) Frame {
	f, n, err := NextFrame(b)
	require.NoError(t, err)
	require.Len(t, b, n)
	return f
}

// What a client writes, and the frame that the agent gets.
func TestJSONToFrames(t *testing.T) {
	j, mine, other := jsonWorld(t)
	names := strings.NewReplacer("MINE", mine.String(), "OTHER", other.String())
	p := Printer{Schema: j.Schema, Names: map[do.ID]string{mine: "mine", other: "other"}}
	p.Frame(&ClientEnter{Alias: 7, DO: mine})
	p.Frame(&ClientEnter{Alias: 8, DO: other})
	p.Learn(do.WellKnown(4670), 1)
	for _, line := range []struct{ text, want string }{
		{`{"method":"Door.Enter"}`, `ClientCall call=1 #4670 Enter {}`},
		{`{"method":"#4670.Enter","message":{}}`, `ClientCall call=2 #4670 Enter {}`},
		{`{"method":"MINE.Buy","message":{"Item":"tea"},"id":"x"}`, `ClientCall call=3 mine Buy {Item:"tea"}`},
		{`{"method":"MINE.Ask","message":true,"id":9}`, `ClientAnswer call=9 true`},
		{`{"method":"MINE.Ask","error":{"text":"no"},"id":9}`, `ClientAnswer call=9 Handler text="no"`},
		{`{"method":"OTHER.Say","message":"<hi> \ud83d\ude00"}`, `ClientSet other {Say:"<hi> 😀"} context=4`},
		{`{"method":"MINE.Walk","message":{"X":1,"Y":2.5}}`, `ClientSet mine {Walk:[X:1 Y:2.5]} context=5`},
		{`{"method":"Set","message":{"do":"MINE","fields":{"HP":15.0,"X":"-Infinity","Seed":"18446744073709551615","Leader":"#7"}}}`, `ClientSet mine {HP:15 Seed:18446744073709551615 X:-Inf Leader:7} context=6`},
		{
			`{"method":"MINE.Since","message":{"At":"2026-01-02T03:04:05.5Z","For":90000000000,"Raw":"0x0a0b","Place":[1,2]}}`,
			`ClientSet mine {Since:{At:2026-01-02T03:04:05.5Z For:1m30s Raw:0x0a0b On:false Place:[1 2]}} context=7`,
		},
		{`{"method":"Move","message":{"do":"MINE","location":"#1/7"}}`, `ClientMove mine #1/7 context=8`},
		{`{"method":"AddInterest","message":{"parent":"#1","zones":[7,8],"handle":2}}`, `ClientAddInterest handle=2 parent=#1 zones=[7 8] context=9`},
		{`{"method":"Follow","message":{"do":"MINE"}}`, `ClientFollow mine context=10`},
		{`{"method":"Heartbeat","message":{"frames":12}}`, `ClientHeartbeat frames=12`},
		{`{"method":"Disconnect"}`, `ClientDisconnect`},
	} {
		frame, answer := j.Parse([]byte(names.Replace(line.text)))
		require.Empty(t, string(answer), line.text)
		require.Equal(t, line.want, p.Frame(frameOf(t, frame)), line.text)
	}
}

// What an agent sends, and what the client reads.
func TestFramesToJSON(t *testing.T) {
	j, mine, other := jsonWorld(t)
	avatar := j.Schema.Class("Avatar")
	set := func(texts ...string) fields.Map {
		var pairs []fields.Pair
		for i := 0; i < len(texts); i += 2 {
			f := avatar.FieldByName(texts[i])
			v, err := f.Type.ParseText(texts[i+1])
			require.NoError(t, err)
			pairs = append(pairs, fields.Pair{Number: f.Number, Value: v})
		}
		return fields.MapOf(pairs...)
	}
	one := func(name, text string) (fields.Number, []byte) {
		m := set(name, text)
		n := avatar.FieldByName(name).Number
		v, _ := m.Get(n)
		return n, v
	}
	ask := func(text string) {
		_, answer := j.Parse([]byte(strings.ReplaceAll(text, "MINE", mine.String())))
		require.Empty(t, string(answer))
	}
	street := do.Location{Parent: do.WellKnown(1), Zone: 7}
	version := do.Version{Inc: 1, N: 2, M: 3}
	says, hi := one("Say", "<hi>")
	x, far := one("X", "2.5")
	asks, who := one("Ask", "who?")
	receipt := fields.AppendInt(fields.AppendString(fields.AppendArrayHeader(nil, 2), "tea"), 3)
	walked := fields.AppendFloat32(fields.AppendFloat32(fields.AppendArrayHeader(nil, 2), 1), 2.5)
	for i, line := range []struct {
		f    Frame
		want string
	}{
		{&ClientWelcome{Session: do.WellKnown(3), Partitions: 4, Now: 1 << 60}, `{"method":"Welcome","message":{"session":"#3","partitions":4,"now":"1152921504606846976"}}`},
		{&ClientState{State: StateEstablished, Account: do.WellKnown(5)}, `{"method":"State","message":{"state":"established","account":"#5"}}`},
		{
			&ClientEnter{Alias: 8, DO: other, Location: street, Serial: 5, Version: version, Fields: set("Name", "Flippy", "HP", "15")},
			`{"method":"Enter","message":{"do":"OTHER","class":"Avatar","location":"#1/7","fields":{"Name":"Flippy","HP":15}}}`,
		},
		{&ClientUpdate{Alias: 8, Field: says, Value: hi}, `{"method":"Updates","message":{"do":"OTHER","fields":{"Say":"<hi>"}}}`},
		{&ClientLatest{Alias: 8, Serial: 5, Field: x, Value: far}, `{"method":"Updates","message":{"do":"OTHER","fields":{"X":2.5}}}`},
		{&ClientUpdate{Alias: 8, Field: avatar.FieldByName("Walk").Number, Value: walked}, `{"method":"Updates","message":{"do":"OTHER","fields":{"Walk":{"X":1,"Y":2.5}}}}`},
		{&ClientUpdate{Alias: 8, Field: avatar.FieldByName("Walk").Number, Value: far}, `{"method":"Updates","message":{"do":"OTHER","fields":{"Walk":null}}}`}, // by a broken peer
		{&ClientValues{Alias: 7, Fields: set("Seed", "18446744073709551615")}, `{"method":"Updates","message":{"do":"MINE","fields":{"Seed":"18446744073709551615"}}}`},
		{&ClientUpdates{Alias: 7, Fields: set("X", "NaN", "Y", "-Inf", "Leader", "1")}, `{"method":"Updates","message":{"do":"MINE","fields":{"X":"NaN","Y":"-Infinity","Leader":"#1"}}}`},
		{&ClientLocation{Alias: 8, Location: street}, `{"method":"Location","message":{"do":"OTHER","location":"#1/7"}}`},
		{&ClientLeave{Alias: 8, Reason: LeaveMoved}, `{"method":"Leave","message":{"do":"OTHER","reason":"moved"}}`},
		{&ClientCalled{Call: 3, Alias: 7, Field: asks, Args: who}, `{"method":"MINE.Ask","id":3,"message":"who?"}`},
		{&ClientReply{Call: 1, Result: receipt}, `{"method":"Avatar.Buy","id":"a","message":{"Item":"tea","Paid":3}}`},
		{&ClientReply{Call: 2, Code: CodeHandler, Text: "no tea"}, `{"method":"MINE.Buy","error":{"code":22,"text":"no tea"}}`},
		{&ClientDone{Context: 3, Version: version}, `{"method":"Avatar.HP","id":7}`},
		{&ClientDone{Context: 4, Version: version}, ``},
		{
			&ClientRefused{Context: 5, Alias: 7, Code: CodeRate, Fields: set("HP", "15"), Now: 3},
			`{"method":"Avatar.HP","message":{"do":"MINE","fields":{"HP":15}},"error":{"code":29,"text":"too many requests"}}`,
		},
		{&ClientInterestDone{Context: 6, Handle: 2}, `{"method":"AddInterest","id":[1],"message":{"handle":2}}`},
		{&ClientInterestOpened{Handle: 2, Parent: do.WellKnown(1), Zones: []do.Zone{0, 7}}, `{"method":"InterestOpened","message":{"handle":2,"parent":"#1","zones":[0,7]}}`},
		{&ClientInterestDone{Handle: 2}, `{"method":"InterestDone","message":{"handle":2}}`},
		{&ServerHeartbeat{Frames: 7}, ``},
		{&ClientEject{Reason: ReasonKicked, Text: "bye"}, `{"method":"Eject","message":{"reason":154,"text":"bye"}}`},
	} {
		if i == 11 { // OTHER has left, so there is one avatar
			ask(`{"method":"Avatar.Buy","message":{"Item":"tea"},"id":"a"}`)
			ask(`{"method":"MINE.Buy"}`)
			ask(`{"method":"Avatar.HP","message":3,"id":7}`)
			ask(`{"method":"Avatar.HP","message":4}`)
			ask(`{"method":"Avatar.HP","message":5}`)
			ask(`{"method":"AddInterest","id":[1]}`)
		}
		want := strings.NewReplacer("MINE", mine.String(), "OTHER", other.String()).Replace(line.want)
		require.Equal(t, want, string(j.Append(nil, line.f)))
	}
	require.Empty(t, j.asked)
	require.Len(t, j.objects, 1)
	j.Append(nil, &ClientLeaveOwner{Alias: 7})
	require.Empty(t, j.objects)
	require.Empty(t, j.aliases)
}

// A mistake is answered with what it is and where.
func TestWrongJSON(t *testing.T) {
	j, mine, _ := jsonWorld(t)
	long := strings.Repeat("x", 201)
	for text, want := range map[string]string{
		``:                                                    `no JSON at byte 0: unexpected end of JSON input`,
		`{"method":`:                                          `no JSON at byte 10: unexpected end of JSON input`,
		`hello`:                                               `no JSON at byte 1: invalid character 'h' looking for beginning of value`,
		`{"method":"Door.Enter"} 7`:                           `no JSON at byte 25: invalid character '7' after top-level value`,
		`{"method":"Door.Enter","mesage":1}`:                  `json: unknown field "mesage"`,
		`{"method":"Dor.Enter"}`:                              `you know no object "Dor"`,
		`{"method":"#12.Enter"}`:                              `you know no object "#12"`,
		`{"method":"Avatar.Say","message":"x"}`:               `there are several objects of class Avatar: name one by its id`,
		`{"method":"Door.Entr"}`:                              `Door has no field "Entr"`,
		`{"method":"Jump"}`:                                   `no method "Jump": want OBJECT.FIELD, or a frame such as AddInterest`,
		`{"method":"Enter"}`:                                  `no method "Enter": want OBJECT.FIELD, or a frame such as AddInterest`,
		`{"method":"MINE.HP","message":300}`:                  `HP: fields: check int16(0..100): value out of range`,
		`{"method":"MINE.HP","message":1e9}`:                  `HP: fields: check int16(0..100): value out of range`,
		`{"method":"MINE.HP","message":1.5}`:                  `HP: wrong text: "1.5" is no int16`,
		`{"method":"MINE.HP","message":"much"}`:               `HP: wrong text: "much" is no int16`,
		`{"method":"MINE.HP","message":[1]}`:                  `HP: a value expected for int16(0..100)`,
		`{"method":"MINE.Say","message":5}`:                   `Say: 5 is no text`,
		`{"method":"MINE.Say","message":"` + long + `"}`:      `Say: fields: check string(min 1, max 200): length out of bounds`,
		`{"method":"MINE.Buy","message":{"Itm":"tea"}}`:       `Buy: no member "Itm": there are Item`,
		`{"method":"MINE.Buy","message":["tea"]}`:             `Buy: an object expected for {Item string}`,
		`{"method":"MINE.Leader","message":"me"}`:             `Leader: do: parse "me": not a DoID`,
		`{"method":"MINE.Walk","message":{"X":1}}`:            `Walk: part Y is missing`,
		`{"method":"AddInterest","message":{"zone":7}}`:       `AddInterest: no member "zone": there are handle, parent, zones`,
		`{"method":"AddInterest","message":{"zones":7}}`:      `AddInterest: zones: an array expected for []uint32`,
		`{"method":"AddInterest","message":{"zones":[-7]}}`:   `AddInterest: zones: [0]: fields: check uint32: value out of range`,
		`{"method":"AddInterest","message":{"handle":70000}}`: `AddInterest: handle: fields: check uint16: value out of range`,
		`{"method":"AddInterest","message":7}`:                `AddInterest: the message is no object`,
		`{"method":"Move","message":{"location":"here"}}`:     `Move: do: you know no object ""`,
		`{"method":"Move","message":{"do":"MINE","location":{"parent":"#1","zone":7}}}`: `Move: location: want a string "parent/zone", such as "#1000/7"`,
		`{"method":"Move","message":{"do":"MINE"}}`:                                     `Move: location is missing: want "parent/zone"`,
		`{"method":"Move","message":{"do":"MINE","location":"MINE/7"}}`:                 `Move: location: an object cannot be its own parent`,
		`{"method":"AddInterest","message":{"parent":2}}`:                               `AddInterest: parent: want a string with an id, such as "#1000"`,
		`{"method":"Set","message":{"do":"MINE","fields":{"Buy":{}}}}`:                  `Set: fields: Buy is a call: use the method OBJECT.Buy`,
		`{"method":"Return"}`:                               `Return must be the first message of a connection to /json?resume`,
		"{\"method\":\"MINE.Say\",\"message\":\"caf\xe9\"}": `the message is not valid UTF-8`,
		"{\"method\":\"Door.Enter\",\"id\":\"\xff\"}":       `the message is not valid UTF-8`,
		`{"method":"Call","message":{"do":"Door"}}`:         `Call: field: use the method OBJECT.FIELD`,
	} {
		asked := len(j.asked)
		frame, answer := j.Parse([]byte(strings.ReplaceAll(text, "MINE", mine.String())))
		require.Empty(t, frame, text)
		require.Len(t, j.asked, asked)
		require.True(t, utf8.Valid(answer), "a browser closes the connection otherwise")
		var m struct{ Error jsonError }
		require.NoError(t, json.Unmarshal(answer, &m))
		require.Equal(t, jsonError{CodeMalformed, want}, m.Error, text)
	}
}

// everything has a value of each kind.
type everything struct {
	On     bool
	Small  int8
	Large  int64
	Count  uint64
	Near   float32
	Far    float64
	Name   string
	Raw    []byte
	For    time.Duration
	At     time.Time
	DO     do.ID
	Pair   [2]uint16
	Names  []string
	Prices map[string]int64
	Pos    packedPos
}

type packedPos struct {
	X float32 `do:"as=int16,scale=10"`
	Y float64 `do:"as=int32,scale=1000"`
}

// What becomes JSON and comes back is the same value, whatever its type is.
func TestValuesSurviveJSON(t *testing.T) {
	typ, err := fields.TypeOf(reflect.TypeFor[everything](), fields.Tag{})
	require.NoError(t, err)
	codec, err := fields.CodecOf(reflect.TypeFor[everything](), typ)
	require.NoError(t, err)
	rapid.Check(t, func(t *rapid.T) {
		v := everything{
			On: rapid.Bool().Draw(t, "On"), Small: rapid.Int8().Draw(t, "Small"), Large: rapid.Int64().Draw(t, "Large"),
			Count: rapid.Uint64().Draw(t, "Count"), Near: rapid.Float32().Draw(t, "Near"), Far: rapid.Float64().Draw(t, "Far"),
			Name: rapid.String().Draw(t, "Name"), Raw: rapid.SliceOf(rapid.Byte()).Draw(t, "Raw"),
			For: time.Duration(rapid.Int64().Draw(t, "For")), At: time.Unix(0, rapid.Int64().Draw(t, "At")), DO: randomID(t),
			Pair: [2]uint16{rapid.Uint16().Draw(t, "Pair")}, Names: rapid.SliceOf(rapid.String()).Draw(t, "Names"),
			Prices: rapid.MapOf(rapid.String(), rapid.Int64()).Draw(t, "Prices"),
			Pos:    packedPos{float32(rapid.Int16().Draw(t, "X")) / 10, float64(rapid.Int32().Draw(t, "Y")) / 1000},
		}
		encoded := codec.Append(nil, unsafe.Pointer(&v))
		text := AppendValueJSON(nil, typ, encoded)
		var parsed any
		require.NoError(t, fields.ParseJSON(text, &parsed), "%s", text)
		again, err := parseJSON(typ, parsed)
		require.NoError(t, err, "%s", text)
		require.Equal(t, encoded, again, "%s", text)
	})
}

// Whatever an agent sends, a client gets one object or nothing.
func TestEveryFrameInJSON(t *testing.T) {
	j, _, _ := jsonWorld(t)
	for _, s := range frames {
		t.Run(s.name, rapid.MakeCheck(func(t *rapid.T) {
			f := s.empty()
			fill(t, reflect.ValueOf(f).Elem(), 0)
			if text := j.Append(nil, f); len(text) > 0 {
				var m jsonMessage
				require.NoError(t, fields.ParseJSON(text, &m))
				require.NotEmpty(t, m.Method)
			}
		}))
	}
}

// What a client sends becomes one frame that the agent can decode, or an answer.
func FuzzJSON(f *testing.F) {
	j, mine, _ := jsonWorld(f)
	for _, s := range frames {
		f.Add([]byte(`{"method":"` + strings.TrimPrefix(s.name, "Client") + `","message":{"do":"Door","fields":{},"zones":[1]}}`))
	}
	for _, name := range []string{"Since", "Walk", "Leader", "Seed", "Buy", "Ask"} {
		f.Add([]byte(`{"method":"` + mine.String() + "." + name + `","message":{"X":1,"Y":"NaN","Place":[1,2]},"id":7}`))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		frame, answer := j.Parse(text)
		require.True(t, (frame == nil) != (answer == nil))
		if answer != nil {
			require.True(t, json.Valid(answer))
			return
		}
		require.True(t, frameOf(t, frame).FrameType().FromClient())
		clear(j.asked)
	})
}

func TestWhatJSONHasNoNumberForIsText(t *testing.T) {
	type odd struct {
		Floats []float64
		Ints   []int64
		Raw    []byte
		At     time.Time
		DO     do.ID
	}
	typ, err := fields.TypeOf(reflect.TypeFor[odd](), fields.Tag{})
	require.NoError(t, err)
	codec, err := fields.CodecOf(reflect.TypeFor[odd](), typ)
	require.NoError(t, err)

	v := odd{
		Floats: []float64{math.NaN(), math.Inf(1), math.Inf(-1), 1e21}, Ints: []int64{exact - 1, exact, -exact},
		Raw: []byte{1}, At: time.Unix(1, 5e8), DO: do.WellKnown(7),
	}
	const want = `[{"Floats":["NaN","Infinity","-Infinity",1e+21],` +
		`"Ints":[9007199254740991,"9007199254740992","-9007199254740992"],` +
		`"Raw":"0x01","At":"1970-01-01T00:00:01.5Z","DO":"#7"}`
	require.Equal(t, want, string(AppendValueJSON([]byte("["), typ, codec.Append(nil, unsafe.Pointer(&v)))))
}
