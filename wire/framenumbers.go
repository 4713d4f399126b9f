package wire

import "reflect"

// The numbers of frames. The most frequent ones are below 128: one byte. 1 to 5 and those from 120 up are the numbers of the
// older OTP servers. A number is never reused.
const (
	FrameClientHello          FrameType = 1
	FrameClientWelcome        FrameType = 2
	FrameClientDisconnect     FrameType = 3
	FrameClientEject          FrameType = 4
	FrameClientHeartbeat      FrameType = 5
	FrameServerHeartbeat      FrameType = 6
	FrameClientReturn         FrameType = 7
	FrameClientReturned       FrameType = 8
	FrameClientToken          FrameType = 9
	FrameClientMove           FrameType = 10
	FrameClientCall           FrameType = 11
	FrameClientReply          FrameType = 12
	FrameClientRefused        FrameType = 13
	FrameClientState          FrameType = 14
	FrameClientSchema         FrameType = 15
	FrameClientInterestOpened FrameType = 16
	FrameClientCalled         FrameType = 17
	FrameClientAnswer         FrameType = 18
	FrameClientDeclare        FrameType = 19
	FrameClientUndeclare      FrameType = 20
	FrameClientGround         FrameType = 21
	FrameClientCaughtUp       FrameType = 22
	FrameClientDraining       FrameType = 23
	FrameClientMoving         FrameType = 24
	FrameClientAliases        FrameType = 25
	FrameClientAliasesTaken   FrameType = 26
	FrameClientHeirs          FrameType = 27
	FrameClientAdopted        FrameType = 28
	FrameClientLatest         FrameType = 110
	FrameClientSetLatest      FrameType = 111
	FrameClientUpdates        FrameType = 112
	FrameClientDone           FrameType = 113
	FrameClientLatestDone     FrameType = 114
	FrameClientPing           FrameType = 115
	FrameClientPong           FrameType = 116
	FrameClientEnters         FrameType = 117
	FrameClientValues         FrameType = 118
	FrameClientLatestBatch    FrameType = 119
	FrameClientUpdate         FrameType = 120
	FrameClientSet            FrameType = 121
	FrameClientLeave          FrameType = 132
	FrameClientLocation       FrameType = 140
	FrameClientEnter          FrameType = 143
	FrameClientLeaveOwner     FrameType = 161
	FrameClientEnterOwner     FrameType = 173
	FrameClientAddInterest    FrameType = 200
	FrameClientRemoveInterest FrameType = 203
	FrameClientInterestDone   FrameType = 204
	FrameClientFollow         FrameType = 205
)

// Senders of frames.
const (
	fromClient = "client"
	fromAgent  = "agent"
)

// frame returns the spec of a struct.
func frame[T any, F interface {
	*T
	Frame
}](from string) spec[FrameType, Frame] {
	return spec[FrameType, Frame]{F(nil).FrameType(), reflect.TypeFor[T]().Name(), from, func() Frame { return F(new(T)) }}
}

// frames is every frame, ascending by number.
var frames = specs[FrameType, Frame]{
	frame[ClientHello](fromClient),
	frame[ClientWelcome](fromAgent),
	frame[ClientDisconnect](fromClient),
	frame[ClientEject](fromAgent),
	frame[ClientHeartbeat](fromClient),
	frame[ServerHeartbeat](fromAgent),
	frame[ClientReturn](fromClient),
	frame[ClientReturned](fromAgent),
	frame[ClientToken](fromAgent),
	frame[ClientMove](fromClient),
	frame[ClientCall](fromClient),
	frame[ClientReply](fromAgent),
	frame[ClientRefused](fromAgent),
	frame[ClientState](fromAgent),
	frame[ClientSchema](fromAgent),
	frame[ClientInterestOpened](fromAgent),
	frame[ClientCalled](fromAgent),
	frame[ClientAnswer](fromClient),
	frame[ClientDeclare](fromAgent),
	frame[ClientUndeclare](fromAgent),
	frame[ClientGround](fromAgent),
	frame[ClientCaughtUp](fromAgent),
	frame[ClientDraining](fromAgent),
	frame[ClientMoving](fromAgent),
	frame[ClientAliases](fromAgent),
	frame[ClientAliasesTaken](fromClient),
	frame[ClientHeirs](fromAgent),
	frame[ClientAdopted](fromAgent),
	frame[ClientLatest](fromAgent),
	frame[ClientSetLatest](fromClient),
	frame[ClientUpdates](fromAgent),
	frame[ClientDone](fromAgent),
	frame[ClientLatestDone](fromAgent),
	frame[ClientPing](fromClient),
	frame[ClientPong](fromAgent),
	frame[ClientEnters](fromAgent),
	frame[ClientValues](fromAgent),
	frame[ClientLatestBatch](fromAgent),
	frame[ClientUpdate](fromAgent),
	frame[ClientSet](fromClient),
	frame[ClientLeave](fromAgent),
	frame[ClientLocation](fromAgent),
	frame[ClientEnter](fromAgent),
	frame[ClientLeaveOwner](fromAgent),
	frame[ClientEnterOwner](fromAgent),
	frame[ClientAddInterest](fromClient),
	frame[ClientRemoveInterest](fromClient),
	frame[ClientInterestDone](fromAgent),
	frame[ClientFollow](fromClient),
}

// FromClient reports whether t is a frame that clients send.
func (t FrameType) FromClient() bool {
	s := frames.find(t)
	return s != nil && s.from == fromClient
}

// String is the name of the frame, or its number if there is no such frame.
func (t FrameType) String() string { return frames.nameOf(t, "frame") }
