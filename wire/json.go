package wire

import (
	"bytes"
	"cmp"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"strconv"
	"strings"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/fieldset"
)

// JSON is the client link for clients that write and read JSON, one object at a time:
//
//	{"method": "Auth.SignIn", "message": {"Name": "ann"}, "id": 1}       a call to an UberDOG, or to the AI of an object
//	{"method": "Auth.SignIn", "message": {"Gold": 15}, "id": 1}          its answer, or "error": {"code": 22, "text": "..."}
//	{"method": "AddInterest", "message": {"parent": "#1", "zones": [7]}} a frame, without "Client"
//
// Classes and fields have their names, and objects their ids. It knows the objects that its client was told about, and which requests
// are not answered. It has one owner.
type JSON struct {
	Schema     *do.Schema // to be kept up to date; nil: there is none yet
	NoRelocate bool       // the agent ejects a client that moves an object, so a set never becomes a move

	phase   jsonPhase
	grids   map[do.ID]do.Grid // by parent
	pings   []json.RawMessage // the ids of unanswered pings, the oldest first
	objects map[do.ID]*jsonObject
	aliases map[uint32]*jsonObject
	asked   map[uint32]jsonRequest // by context, or number of a call
	last    uint32                 // of asked
}

// jsonObject is an object that the client may name.
type jsonObject struct {
	id    do.ID
	alias uint32
	class uint32
	why   uint8 // the client sees it, owns it, or was told about it

	at      do.Location
	heading do.Location // of the newest move of the client
	moves   int         // that have not been answered
}

// Why a client knows an object.
const (
	jsonSeen uint8 = 1 << iota
	jsonOwned
	jsonDeclared
)

// jsonRequest is what the answer to a request needs.
type jsonRequest struct {
	method string
	id     json.RawMessage
	reply  *fields.Type // of a call
	move   jsonMove
}

// jsonError is why a request failed.
type jsonError struct {
	Code Code   `json:"code"`
	Text string `json:"text"`
}

// jsonMessage is what a client sends and gets.
type jsonMessage struct {
	Method  string          `json:"method,omitempty"`
	ID      json.RawMessage `json:"id,omitempty"`
	Message any             `json:"message,omitempty"`
	Error   *jsonError      `json:"error,omitempty"`
}

// learn notes that the client knows an object.
func (j *JSON) learn(alias uint32, id do.ID, class uint32, why uint8) *jsonObject {
	if j.objects == nil {
		j.objects, j.aliases = map[do.ID]*jsonObject{}, map[uint32]*jsonObject{}
	}
	o := j.objects[id]
	if o == nil {
		o = &jsonObject{id: id}
		j.objects[id] = o
	}
	delete(j.aliases, o.alias)
	o.alias, o.class, o.why = alias, class, o.why|why
	j.aliases[alias] = o
	return o
}

// byAlias returns the id and the class of an object or an UberDOG. The id is zero if the client does not know it.
func (j *JSON) byAlias(alias uint32) (do.ID, *do.Class) {
	if o := j.aliases[alias]; o != nil {
		return o.id, j.class(o.class)
	}
	if alias >= UberDOGAliases && j.Schema != nil {
		for _, b := range j.Schema.UberDOGs() {
			if UberDOGAlias(b.ID) == alias {
				return b.ID, j.Schema.Class(b.Class)
			}
		}
	}
	return do.ID{}, nil
}

// forget notes that the client has lost one reason to know an object.
func (j *JSON) forget(alias uint32, why uint8) {
	if o := j.aliases[alias]; o != nil {
		if o.why &^= why; o.why == 0 {
			delete(j.aliases, alias)
			delete(j.objects, o.id)
		}
	}
}

func (j *JSON) class(number uint32) *do.Class {
	if j.Schema == nil {
		return nil
	}
	return j.Schema.ByNumber(number)
}

// Append appends what the client gets for a frame: nothing, a message, or two with a newline between them.
func (j *JSON) Append(dst []byte, f Frame) []byte {
	switch f := f.(type) {
	case *ClientEnter:
		j.learn(f.Alias, f.DO, f.Class, jsonSeen).at = f.Location
	case *ClientEnterOwner:
		j.learn(f.Alias, f.DO, f.Class, jsonOwned).at = f.Location
	case *ClientDeclare:
		j.learn(f.Alias, f.DO, f.Class, jsonDeclared)
	case *ClientLeave:
		defer j.forget(f.Alias, jsonSeen)
	case *ClientLeaveOwner:
		defer j.forget(f.Alias, jsonOwned)
	case *ClientUndeclare:
		defer j.forget(f.Alias, jsonDeclared)
	case *ClientUpdate:
		return j.Append(dst, &ClientUpdates{Alias: f.Alias, Fields: oneField(f.Field, f.Value)})
	case *ClientLatest:
		return j.Append(dst, &ClientUpdates{Alias: f.Alias, Fields: oneField(f.Field, f.Value)})
	case *ClientValues:
		return j.Append(dst, &ClientUpdates{Alias: f.Alias, Fields: f.Fields})
	case *ClientCalled:
		return j.appendCalled(dst, f)
	case *ClientGround:
		return j.appendGround(dst, f)
	case *ClientLocation:
		if o := j.aliases[f.Alias]; o != nil {
			o.at = f.Location
		}
	case *ClientDone:
		if stepped := j.moved(f.Context, true); stepped != nil {
			if dst = j.Append(dst, stepped); j.asked[f.Context].id != nil {
				dst = append(dst, '\n')
			}
		}
	case *ClientRefused:
		j.moved(f.Context, false)
	case *ClientReturned:
		j.returned(f)
		return j.appendFrame(dst, &ClientReturned{Token: f.Token})
	case *ServerHeartbeat, *ClientLatestDone:
		return dst // for clients that count frames, or predict what they see
	}
	return j.appendFrame(dst, f)
}

// appendFrame appends the message that has the members of a frame.
func (j *JSON) appendFrame(dst []byte, f Frame) []byte {
	w := jsonWriter{j: j}
	f.code(&coder{mode: describing, sink: &w})
	if w.stale && w.request.method == "" {
		return dst
	}
	if _, pong := f.(*ClientPong); pong && len(j.pings) > 0 {
		w.request.id, j.pings = j.pings[0], j.pings[1:]
	}
	m := jsonMessage{Method: cmp.Or(w.request.method, strings.TrimPrefix(f.FrameType().String(), "Client")), ID: w.request.id}
	if w.result != nil {
		m.Message = w.result
	} else if len(w.out) > 0 {
		m.Message = append(w.out, '}')
	}
	if w.failed.Code != CodeOK {
		m.Error = &jsonError{w.failed.Code, cmp.Or(w.failed.Text, w.failed.Code.String())}
	}
	if _, done := f.(*ClientDone); done && m.ID == nil {
		return dst
	}
	return m.append(dst)
}

// appendCalled appends a call to the owner of an object, who answers with the same method and id.
func (j *JSON) appendCalled(dst []byte, f *ClientCalled) []byte {
	if o := j.aliases[f.Alias]; o != nil && j.class(o.class) != nil {
		if field := j.class(o.class).Field(f.Field); field != nil && field.Type != nil { // nobody calls a molecular
			m := jsonMessage{Method: o.id.String() + "." + field.Name, ID: strconv.AppendUint(nil, uint64(f.Call), 10), Message: json.RawMessage(AppendValueJSON(nil, field.Type, f.Args))}
			return m.append(dst)
		}
	}
	return dst
}

func (m *jsonMessage) append(dst []byte) []byte { return appendMarshaled(dst, m) }

// appendMarshaled appends what consists of texts and JSON. People may read it, so <3 stays <3.
func appendMarshaled(dst []byte, v any) []byte {
	b := bytes.NewBuffer(dst)
	e := json.NewEncoder(b)
	e.SetEscapeHTML(false)
	if err := e.Encode(v); err != nil {
		panic(err)
	}
	return bytes.TrimSuffix(b.Bytes(), []byte("\n"))
}

// jsonWriter is the sink that writes the members of a frame as those of an object. What is 0, false or empty is left out, and so is
// what is for clients that have a schema, or order what overtakes.
type jsonWriter struct {
	j       *JSON
	out     json.RawMessage
	list    bool // its elements have no names
	class   *do.Class
	named   bool // the object was
	stale   bool // the frame is about an object or a request of an earlier connection
	request jsonRequest
	result  json.RawMessage // of a call
	failed  jsonError
}

// name begins a member or an element.
func (w *jsonWriter) name(name string) {
	switch n := len(w.out); {
	case n == 0:
		w.out = append(w.out, '{')
	case w.out[n-1] != '[' && w.out[n-1] != '{':
		w.out = append(w.out, ',')
	}
	if !w.list && name != "" {
		w.out = append(strconv.AppendQuote(w.out, name), ':')
	}
}

func (w *jsonWriter) text(name, text string) {
	if text != "" {
		w.name(name)
		w.out = AppendValueJSON(w.out, textJSON, fields.AppendString(nil, text))
	}
}

func (w *jsonWriter) nested(name string, v coded) {
	w.name(name)
	list := w.list
	w.list, w.out = false, append(w.out, '{')
	v.code(&coder{mode: describing, sink: w})
	w.list, w.out = list, append(w.out, '}')
}

func (w *jsonWriter) openList(name string, _ any) {
	w.name(name)
	w.list, w.out = true, append(w.out, '[')
}

func (w *jsonWriter) closeList() { w.list, w.out = false, append(w.out, ']') }

func (w *jsonWriter) member(name string, value any) {
	switch v := value.(type) {
	case do.Version:
	case []byte:
		if name == "token" { // and not the schema's fingerprint
			w.text(name, "0x"+hex.EncodeToString(v))
		}
	case Code:
		w.failed.Code = v
	case classNumber:
		if w.class = w.j.class(uint32(v)); w.class != nil {
			w.text(name, w.class.Name())
		}
	case do.ID:
		if !v.IsZero() && (name != "do" || !w.named) {
			w.text(name, v.String())
		}
	case do.Location:
		if !v.IsZero() {
			w.text(name, v.String())
		}
	case SessionState, LeaveReason:
		w.text(name, fmt.Sprint(v))
	case fields.Map:
		w.fields(name, v)
	case rawValue:
		if w.request.reply != nil && w.failed.Code == CodeOK {
			w.result = AppendValueJSON(nil, w.request.reply, v)
		}
	case string:
		if name == "text" && w.failed.Code != CodeOK {
			w.failed.Text = v
		} else {
			w.text(name, v)
		}
	case int64:
		w.name(name)
		w.out = AppendValueJSON(w.out, intJSON, fields.AppendInt(nil, v))
	default:
		w.number(name, value)
	}
}

// number writes a bool or a small number, which may stand for something else.
func (w *jsonWriter) number(name string, value any) {
	n, _ := value.(uint32)
	switch {
	case name == "context", name == "call":
		w.request = w.j.asked[n]
		w.stale = n != 0 && w.request.method == ""
		delete(w.j.asked, n)
	case name == "alias":
		if id, class := w.j.byAlias(n); id.IsZero() {
			w.stale = true
		} else {
			w.class, w.named = class, true
			w.text("do", id.String())
		}
	case name == "serial", name == "now", !w.list && reflect.ValueOf(value).IsZero():
	default:
		text, _ := json.Marshal(value) // a number or a bool
		w.name(name)
		w.out = append(w.out, text...)
	}
}

func (w *jsonWriter) fields(name string, m fields.Map) {
	if w.class == nil || m.Len() == 0 {
		return
	}
	w.name(name)
	w.out = append(w.out, '{')
	for it := m.Iter(); it.Next(); {
		if f := w.class.Field(it.Number()); f != nil {
			w.name(f.Name)
			w.out = AppendFieldJSON(w.out, f, it.Value())
		}
	}
	w.out = append(w.out, '}')
}

// A JSON client only sets its position. When that leaves the cell of a grid, the set becomes a move to the next cell, as in the client
// libraries (rule 169).

// jsonMove is a move that has not been answered.
type jsonMove struct {
	object *jsonObject // nil: the request is not a move
	to     do.Location
	step   bool // it was a set, so the client does not know where it leads
}

// destination returns where an object will be after the unanswered moves of the client.
func (o *jsonObject) destination() do.Location {
	if o.moves > 0 {
		return o.heading
	}
	return o.at
}

// appendGround notes the grid below a parent, and tells the client.
func (j *JSON) appendGround(dst []byte, f *ClientGround) []byte {
	ground := struct {
		Parent string   `json:"parent"`
		Grid   *do.Grid `json:"grid,omitempty"`
	}{Parent: f.Parent.String()}
	delete(j.grids, f.Parent)
	if g, err := fieldset.ParseGrid(f.Grid); err == nil && g != (do.Grid{}) {
		if j.grids == nil {
			j.grids = map[do.ID]do.Grid{}
		}
		j.grids[f.Parent], ground.Grid = g, &g
	}
	return (&jsonMessage{Method: "Ground", Message: ground}).append(dst)
}

// set returns the frame for the newest request, which is a set.
func (j *JSON) set(f *ClientSet) Frame {
	alias, _ := f.Ref.Alias()
	o := j.aliases[alias]
	if o == nil || o.why&jsonOwned == 0 || j.NoRelocate {
		return f
	}
	at := o.destination()
	grid := j.grids[at.Parent]
	x, y, ok := fieldset.PositionIn(j.class(o.class), f.Fields)
	if !ok || !grid.Contains(at.Zone) {
		return f
	}
	zone, ok := grid.Next(at.Zone, x, y)
	if !ok || zone == at.Zone { // the agent refuses a position outside of the grid
		return f
	}
	return j.move(&ClientMove{Context: f.Context, Ref: f.Ref, Location: do.Location{Parent: at.Parent, Zone: zone}, Fields: f.Fields}, true)
}

// move notes that the newest request is a move.
func (j *JSON) move(f *ClientMove, step bool) Frame {
	alias, _ := f.Ref.Alias()
	if o := j.aliases[alias]; o != nil {
		o.moves, o.heading = o.moves+1, f.Location
		request := j.asked[f.Context]
		request.move = jsonMove{o, f.Location, step}
		j.asked[f.Context] = request
	}
	return f
}

// moved notes the answer to a request, which may be a move. The agent sends no ClientLocation to the mover, so moved returns one if the
// client needs it.
func (j *JSON) moved(context uint32, done bool) *ClientLocation {
	m := j.asked[context].move
	if m.object == nil {
		return nil
	}
	if m.object.moves--; !done {
		return nil
	}
	if m.object.at = m.to; !m.step || j.aliases[m.object.alias] != m.object {
		return nil
	}
	return &ClientLocation{Alias: m.object.alias, Location: m.to}
}

// oneField returns the fields of a set of one field.
func oneField(n fields.Number, value []byte) fields.Map {
	if len(value) == 0 { // a decoded frame has no value for a field that was unset
		value = fields.AppendNil(nil)
	}
	return fields.MapOf(fields.Pair{Number: n, Value: value})
}

// How the session of a JSON client starts, and how the client returns to it. It always returns with Anew, as a reloaded page does. So it
// counts no frames, and nothing of the translation has to outlive a connection or move to another agent.

// jsonPhase is how far a connection has come.
type jsonPhase uint8

const (
	jsonPlaying   jsonPhase = iota
	jsonGreeting            // the client is to send Hello or Return
	jsonReturning           // it has sent Return, which has not been answered
)

// Hello returns the first frame for a client that does not send one itself. Its session ends with its connection.
func (j *JSON) Hello(version string) []byte {
	return AppendFrame(nil, j.hello(&ClientHello{Version: version}))
}

// AwaitHello lets the client send the first message: Hello, for a session to which it can return, or Return.
func (j *JSON) AwaitHello() { j.phase = jsonGreeting }

// Greeted reports whether heartbeats may be sent: the hello has been made, or the client has returned.
func (j *JSON) Greeted() bool { return j.phase == jsonPlaying }

// hello completes a hello with what concerns only the translation.
func (j *JSON) hello(f *ClientHello) *ClientHello {
	hello := &ClientHello{Version: f.Version, Schema: make([]byte, 32), Meta: "JSON", Reads: f.Reads | ReadsCaughtUp}
	if f.Meta != "" {
		hello.Meta = f.Meta
	}
	if j.Schema != nil {
		sum := j.Schema.Fingerprint()
		hello.Schema = sum[:]
	}
	return hello
}

// expects returns an error if a client may not send that method now.
func (j *JSON) expects(method string) error {
	first := method == "Hello" || method == "Return"
	switch {
	case j.phase == jsonGreeting && !first:
		return errors.New("the first message must be Hello or Return")
	case j.phase == jsonReturning:
		return errors.New("wait for Returned before you send anything else")
	case j.phase == jsonPlaying && first:
		return errors.New(method + " must be the first message of a connection to /json?resume")
	}
	return nil
}

// greet returns the frame for a client's own Hello.
func (j *JSON) greet(f *ClientHello) Frame {
	j.phase = jsonPlaying
	f.Reads = f.Reads&(ReadsDraining|ReadsTo) | ReadsToken | ReadsMoving | ReadsHeirs
	return j.hello(f)
}

// comeBack returns the frame for a client's Return.
func (j *JSON) comeBack(f *ClientReturn) (Frame, error) {
	if f.Session.IsZero() || len(f.Token) != TokenSize {
		return nil, errors.New("it needs the session of Welcome, and the token of Token or Returned")
	}
	j.phase = jsonReturning
	return &ClientReturn{Session: f.Session, Token: f.Token, Anew: true}, nil
}

// returned notes that the session goes on. The agent answers a repeated call from memory, so no number may be used again. Each number was
// that of one frame, so none is above the count of frames.
func (j *JSON) returned(f *ClientReturned) {
	j.phase, j.last = jsonPlaying, uint32(f.Frames)
}
