package clientagent

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/test/scenario"
	"github.com/otpd/otpd/wire"
)

// client plays what a client does; its name is the first word. ok is false if it is no such command.
//
//	connect client1 [datagrams]     a connection
//	join client1 [datagrams] [enters] [reads] [drains]   connect, hello, login, quietly
//	hello client1 [version=2] [schema=other|short] [early] [enters] [reads] [drains]
//	interest client1 handle=1 street/20,21 [context=N] / uninterest client1 handle=1 / follow client1 avatar1 handle=1 outer=1
//	send client1 avatar1 Motto=hi / latest client1 avatar1 Turn=3 serial=1 [datagram] / walk client1 avatar1 to=street/21
//	ask client1 avatar1 Buy={Item:"hat"} call=1 [timeout=500]
//	return client1 avatar1 Confirm=yes call=1 / return client1 avatar1 call=1 fail     to a call of an owner
//	back client1 [token=N] [frames=N] [anew [schema]]   returns on a new connection, with its N-th token, having received N frames
//	beat client1 / aliases client1 (taken) / ping client1 / bye client1 / gone client1 [goodbye] / raw client1 HEX / deaf client1 / ears client1
func (s *stage) client(cmd *scenario.Command) (ok bool, err error) {
	name := cmd.Word(0)
	if !strings.HasPrefix(name, "client") {
		return false, nil
	}
	switch cmd.Name {
	case "connect":
		s.connect(cmd)
		return true, nil
	case "join":
		s.connect(cmd)
		if err := s.hello(s.clients[name], cmd); err != nil {
			return true, err
		}
		s.login(name)
		s.flush()
		s.out.Take()
		return true, nil
	}
	c := s.clients[name]
	if c == nil {
		return false, nil
	}
	switch cmd.Name {
	case "hello":
		return true, s.hello(c, cmd)
	case "deaf", "ears":
		c.deaf = cmd.Name == "deaf"
		return true, nil
	case "gone":
		s.give(&wire.SessionClosed{Session: c.id, Reason: "connection lost", Goodbye: cmd.Has("goodbye")})
		return true, nil
	case "back":
		return true, s.back(c, cmd)
	case "raw":
		b, err := parseHex(cmd.Word(1))
		s.give(&wire.SessionFrames{Session: c.id, Bytes: b, Datagram: cmd.Has("datagram")})
		return true, err
	case "flood":
		return true, s.flood(c, cmd)
	}
	if !slices.Contains(clientWords, cmd.Name) {
		return false, nil
	}
	f, err := s.frame(c, cmd)
	if f != nil && err == nil {
		s.give(&wire.SessionFrames{Session: c.id, Bytes: wire.AppendFrame(nil, f), Datagram: cmd.Has("datagram")})
	}
	return f != nil || err != nil, err
}

// clientWords are the commands that send one frame.
var clientWords = strings.Fields("interest uninterest follow beat ping bye aliases send latest walk ask return")

// give passes an input to the agent.
func (s *stage) give(b wire.Body) {
	if f, ok := b.(*wire.SessionFrames); ok && s.piece != nil {
		s.piece.Session, s.piece.Bytes = f.Session, append(s.piece.Bytes, f.Bytes...)
		return
	}
	s.net.Send(wire.Message{To: []do.Channel{s.agent.self}, Body: b})
}

func (s *stage) connect(cmd *scenario.Command) {
	name := cmd.Word(0)
	c := &testClient{name: name, id: s.world.ID(name), session: s.world.ID(name), aliases: map[string]uint32{}}
	s.clients[name] = c
	s.order = append(s.order, c)
	s.open(c, cmd.Has("datagrams"))
}

// open gives a client a connection.
func (s *stage) open(c *testClient, datagrams bool) {
	s.give(&wire.SessionOpened{
		Session: c.id, Remote: "198.51.100.7:4000", Local: "192.0.2.1:7198", Datagrams: datagrams, Token: slices.Clone(c.id[:]), Carrier: "quic",
	})
}

// back returns to a client's session on a new connection.
func (s *stage) back(c *testClient, cmd *scenario.Command) error {
	f := &wire.ClientReturn{Session: c.session, Frames: c.frames, Token: make([]byte, wire.TokenSize)}
	n := len(c.tokens)
	for key, to := range map[string]func(int){"token": func(i int) { n = i }, "frames": func(i int) { f.Frames = uint64(i) }} {
		if text, ok := cmd.Get(key); ok {
			i, err := strconv.Atoi(text)
			if err != nil {
				return err
			}
			to(i)
		}
	}
	if n > 0 && n <= len(c.tokens) {
		f.Token = c.tokens[n-1]
	}
	if f.Anew = cmd.Has("anew"); f.Anew {
		c.frames, f.Frames = 0, 0
		clear(c.aliases)
	}
	if cmd.Has("schema") {
		f.Schema = make([]byte, 32)
	}
	s.returns++
	c.before, c.id = c.id, do.NewID(0, 1, s.returns)
	s.open(c, cmd.Has("datagrams"))
	s.give(&wire.SessionFrames{Session: c.id, Bytes: wire.AppendFrame(nil, f)})
	return nil
}

func (s *stage) hello(c *testClient, cmd *scenario.Command) error {
	sum := s.world.Schema.Fingerprint()
	h := &wire.ClientHello{Version: "1", Schema: sum[:], Meta: "ps5 build 7", Early: cmd.Has("early"), Enters: cmd.Has("enters")}
	if cmd.Has("reads") {
		h.Reads = wire.ReadsAll | wire.ReadsToken | wire.ReadsMoving
	}
	if cmd.Has("heirs") {
		h.Reads = wire.ReadsAll | wire.ReadsToken | wire.ReadsMoving | wire.ReadsHeirs
	}
	if cmd.Has("patches") {
		h.Reads |= wire.ReadsAll | wire.ReadsPatches
	}
	if cmd.Has("batches") {
		h.Reads |= wire.ReadsLatestBatch
	}
	if cmd.Has("maintenance") {
		h.Reads |= wire.ReadsMaintenance
	}
	if cmd.Has("drains") {
		h.Reads |= wire.ReadsDraining
	}
	if cmd.Has("moves") {
		h.Reads |= wire.ReadsTo
	}
	if v, ok := cmd.Get("version"); ok {
		h.Version = v
	}
	switch v, _ := cmd.Get("schema"); v {
	case "other":
		h.Schema = make([]byte, 32)
	case "short":
		h.Schema = []byte{1}
	case "":
	default: // a file
		sum := readSchema(s.t, "testdata/"+v).Fingerprint()
		h.Schema = sum[:]
	}
	s.give(&wire.SessionFrames{Session: c.id, Bytes: wire.AppendFrame(nil, h)})
	return nil
}

func (s *stage) login(name string) {
	id := s.world.ID(name)
	s.net.Send(wire.Message{To: []do.Channel{do.Session(id)}, From: do.AI(s.world.ID("ai1")), Body: &wire.SetState{State: wire.StateEstablished}})
}

// flood sends a frame many times in one piece: flood client1 times=5000.
func (s *stage) flood(c *testClient, cmd *scenario.Command) error {
	text, _ := cmd.Get("times")
	n, err := strconv.Atoi(text)
	var b []byte
	for range n {
		b = wire.AppendFrame(b, &wire.ClientHeartbeat{})
	}
	s.give(&wire.SessionFrames{Session: c.id, Bytes: b})
	return err
}

// frame returns the frame that a command sends.
func (s *stage) frame(c *testClient, cmd *scenario.Command) (wire.Frame, error) {
	number := func(key string, def uint64) uint64 {
		if v, ok := cmd.Get(key); ok {
			n, _ := strconv.ParseUint(v, 10, 32)
			return n
		}
		return def
	}
	c.context++
	context := uint32(number("context", uint64(c.context)))
	handle := uint16(number("handle", 1))
	switch cmd.Name {
	case "interest":
		parent, zones, _ := strings.Cut(cmd.Word(1), "/")
		list, err := s.world.Zones(zones)
		return &wire.ClientAddInterest{Context: context, Handle: handle, Parent: s.world.ID(parent), Zones: list}, err
	case "uninterest":
		return &wire.ClientRemoveInterest{Context: context, Handle: handle}, nil
	case "beat":
		return &wire.ClientHeartbeat{Frames: c.frames}, nil
	case "aliases":
		return &wire.ClientAliasesTaken{}, nil
	case "ping":
		return &wire.ClientPing{T1: 7}, nil
	case "bye":
		return &wire.ClientDisconnect{}, nil
	}
	object := cmd.Word(1)
	if cmd.Name == "follow" {
		return &wire.ClientFollow{Context: context, Handle: handle, Ref: s.ref(c, object), Outer: uint8(number("outer", 0))}, nil
	}
	class, err := s.classOf(object)
	if err != nil {
		return nil, err
	}
	set, err := s.world.Fields(class, cmd, "context", "serial", "to", "call", "timeout", "datagram")
	if err != nil {
		return nil, err
	}
	ref := s.ref(c, object)
	return s.fieldFrame(cmd, context, ref, set, number)
}

func (s *stage) fieldFrame(cmd *scenario.Command, context uint32, ref wire.Ref, set fields.Map, number func(string, uint64) uint64) (wire.Frame, error) {
	n, v := oneField(set)
	switch cmd.Name {
	case "send":
		return &wire.ClientSet{Context: context, Ref: ref, Fields: set}, nil
	case "latest":
		return &wire.ClientSetLatest{Ref: ref, Serial: uint16(number("serial", 1)), Field: n, Value: v}, nil
	case "walk":
		to, _ := cmd.Get("to")
		l, err := s.world.Location(to)
		return &wire.ClientMove{Context: context, Ref: ref, Location: l, Fields: set}, err
	case "ask":
		return &wire.ClientCall{Call: uint32(number("call", 1)), Ref: ref, Field: n, Args: v, Timeout: uint32(number("timeout", 0))}, nil
	case "return":
		a := &wire.ClientAnswer{Call: uint32(number("call", 1)), Result: v}
		if cmd.Has("fail") {
			a.Code, a.Text, a.Result = wire.CodeHandler, "not now", nil
		}
		return a, nil
	}
	return nil, nil
}

// cluster plays what AIs say about sessions, from ai1 unless said otherwise, with context 9; what it answers is printed.
//
//	setstate client1 anonymous|established / setid client1 account1 / eject client1 reason=154 / drop client1
//	declare client1 avatar1 / undeclare ... / session client1 avatar1 / unsession client1 avatar1
//	sendable client1 avatar1 HP,Secret / open client1 group / shut client1 group (or account1, street/20, clients) / will client1 avatar1 / nowill client1
//	address client1 / serve client1 handle=40000 street/20 / unserve client1 handle=40000 / lead client1 avatar1 handle=40000
//	permit client1 street/20,21 / permit client1 street all / permit client1 street
//	answer client1 [fail] [refuse=501] [keep=Team:red] / keep client1 Team red / kept client1 / tell client1 avatar1 Whisper=hi / tellall clients avatar1 Whisper=hi
//	announce: the newest schema / lostlink (or ai, #4670: gone; or states: they alone hear it)
func (s *stage) cluster(cmd *scenario.Command) (ok bool, err error) {
	name := cmd.Word(0)
	b, err := s.clusterBody(cmd)
	if err != nil || b == nil {
		switch cmd.Name {
		case "announce":
			s.announce(2, s.world.Schema)
			return true, nil
		case "lostlink":
			lost := &wire.LinkLost{}
			switch name {
			case "ai":
			case "#4669", "#4670":
				lost.Alone = []do.Channel{do.UberDOG(s.world.ID(name))}
			default: // a process that hosts objects of all partitions
				lost.Hosts = []do.Range{{Lo: do.PartitionRange(do.KindObject, 0).Lo, Hi: do.PartitionRange(do.KindObject, 1<<16-1).Hi}}
			}
			if name == "states" {
				s.net.Send(wire.Message{To: []do.Channel{do.Control(do.RoleStateServer)}, Body: lost})
			} else {
				s.give(lost)
			}
			return true, nil
		case "added":
			s.give(&wire.ChannelsAdded{})
			return true, nil
		}
		return err != nil, err
	}
	to, err := s.channel(name)
	from := do.AI(s.world.ID("ai1"))
	if reply, ok := b.(*wire.CallReply); ok {
		from = do.ObjectChannel(reply.DO)
	}
	if object, ofState := cmd.Get("by"); ofState {
		from, b = do.ObjectChannel(s.world.ID(object)), wire.Ejection(to, b).EjectionOrder()
	}
	if cmd.Has("shutdown") { // the order of the agent's own shell
		from, b = do.Channel{}, &wire.Eject{Reason: wire.ReasonShutdown}
	}
	s.net.Send(wire.Message{To: []do.Channel{to}, From: from, Body: b})
	return true, err
}

const clusterContext = 9

func (s *stage) clusterBody(cmd *scenario.Command) (wire.Body, error) {
	object := s.world.ID(cmd.Word(1))
	switch cmd.Name {
	case "setstate":
		return &wire.SetState{Context: clusterContext, State: map[string]wire.SessionState{
			"new": wire.StateNew, "anonymous": wire.StateAnonymous, "established": wire.StateEstablished,
		}[cmd.Word(1)]}, nil
	case "setid":
		return &wire.SetClientID{Context: clusterContext, Account: object}, nil
	case "eject":
		return &wire.Eject{Context: clusterContext, Reason: wire.ReasonKicked, Text: "kicked"}, nil
	case "drop":
		return &wire.Drop{Context: clusterContext}, nil
	case "declare":
		return &wire.DeclareObject{Context: clusterContext, DO: object, Class: s.world.Schema.Class("Avatar").Number()}, nil
	case "undeclare":
		return &wire.UndeclareObject{Context: clusterContext, DO: object}, nil
	case "session":
		return &wire.AddSessionObject{Context: clusterContext, DO: object}, nil
	case "unsession":
		return &wire.RemoveSessionObject{Context: clusterContext, DO: object}, nil
	case "address":
		return &wire.GetNetworkAddress{Context: clusterContext}, nil
	case "keep":
		return &wire.SetSessionData{Context: clusterContext, Name: cmd.Word(1), Value: cmd.Word(2)}, nil
	case "kept":
		return &wire.GetSessionData{Context: clusterContext}, nil
	case "will":
		return &wire.SessionPostRemove{Context: clusterContext, Message: wire.Message{
			To: []do.Channel{do.ObjectChannel(object)}, From: do.Session(s.world.ID(cmd.Word(0))), Body: &wire.DeleteRAM{DO: object},
		}}, nil
	case "nowill":
		return &wire.ClearSessionPostRemoves{Context: clusterContext}, nil
	case "open":
		c, err := s.audience(cmd.Word(1))
		return &wire.OpenChannel{Context: clusterContext, Channel: c}, err
	case "shut":
		c, err := s.audience(cmd.Word(1))
		return &wire.CloseChannel{Context: clusterContext, Channel: c}, err
	}
	return s.clusterMore(cmd, object)
}

// channel returns a channel by its name. Locations are parent/zone.
func (s *stage) channel(name string) (do.Channel, error) {
	switch {
	case name == "clients":
		return do.AllClients(), nil
	case strings.HasPrefix(name, "account"):
		return do.Account(s.world.ID(name)), nil
	case strings.Contains(name, "/"):
		l, err := s.world.Location(name)
		return do.At(l), err
	}
	return s.world.Channel(name)
}

// audience returns a channel that a session is told to listen to, by default a group.
func (s *stage) audience(name string) (do.Channel, error) {
	c, err := s.channel(name)
	if c.Kind == do.KindObject {
		c = do.Group(c.ID)
	}
	return c, err
}

func (s *stage) clusterMore(cmd *scenario.Command, object do.ID) (wire.Body, error) {
	handle := uint16(0)
	if v, ok := cmd.Get("handle"); ok {
		n, _ := strconv.ParseUint(v, 10, 16)
		handle = uint16(n)
	}
	switch cmd.Name {
	case "sendable":
		b := &wire.SetFieldsSendable{Context: clusterContext, DO: object}
		for name := range strings.SplitSeq(cmd.Word(2), ",") {
			if f := s.world.Schema.Class("Avatar").FieldByName(name); f != nil {
				b.Fields = append(b.Fields, f.Number)
			}
		}
		return b, nil
	case "serve":
		parent, zones, _ := strings.Cut(cmd.Word(1), "/")
		list, err := s.world.Zones(zones)
		return &wire.SessionInterest{Context: clusterContext, Handle: handle, Parent: s.world.ID(parent), Zones: list}, err
	case "lead":
		return &wire.SessionFollow{Context: clusterContext, Handle: handle, DO: object}, nil
	case "permit":
		parent, zones, some := strings.Cut(cmd.Word(1), "/")
		b := &wire.PermitInterest{Context: clusterContext, Parent: s.world.ID(parent), All: cmd.Has("all")}
		var err error
		if some {
			b.Zones, err = s.world.Zones(zones)
		}
		return b, err
	case "unserve":
		return &wire.RemoveSessionInterest{Context: clusterContext, Handle: handle}, nil
	case "tell", "tellall":
		class, err := s.classOf(cmd.Word(1))
		if err != nil {
			return nil, err
		}
		set, err := s.world.Fields(class, cmd)
		if cmd.Name == "tellall" {
			return &wire.Announce{DO: object, Class: class.Number(), Fields: set}, err
		}
		return &wire.SendFields{DO: object, Fields: set}, err
	case "answer":
		return s.answer(cmd)
	}
	return nil, nil
}

// answer answers the last call of a client.
func (s *stage) answer(cmd *scenario.Command) (wire.Body, error) {
	call, ok := s.called[cmd.Word(0)]
	if !ok {
		return nil, fmt.Errorf("%s has not called", cmd.Word(0))
	}
	r := &wire.CallReply{Context: call.Context, DO: call.DO, Field: call.Field}
	if cmd.Has("fail") {
		r.Code, r.Text = wire.CodeHandler, "too poor"
		return r, nil
	}
	if reason, ok := cmd.Get("refuse"); ok {
		n, err := strconv.Atoi(reason)
		r.Code, r.Text = wire.CodeReason+wire.Code(n), "get the new one"
		return r, err
	}
	if keep, ok := cmd.Get("keep"); ok {
		name, text, _ := strings.Cut(keep, ":")
		r.Result = fields.AppendTexts(nil, map[string]string{name: text})
		return r, nil
	}
	r.Result = fields.AppendArrayHeader(nil, 1)
	r.Result = fields.AppendInt(r.Result, 3)
	return r, nil
}
