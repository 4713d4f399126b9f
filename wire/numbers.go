package wire

import (
	"cmp"
	"iter"
	"reflect"
	"slices"
	"strconv"
)

// The numbers of messages that other code compares with. The others have theirs in their method Type. Those below 5000 and from
// 9000 up are the numbers of the older OTP servers for messages with the same meaning. The layouts differ. A number is never reused.
const (
	TypeSetState        Type = 1000
	TypeEject           Type = 1004
	TypeDrop            Type = 1005
	TypeSessionInterest Type = 1200
	TypeSetFields       Type = 2021
	TypeGetZonesObjects Type = 2102
	TypeActivate        Type = 2201
	TypeGetActivated    Type = 2207
	TypeDBGet           Type = 3014
	TypeDBSet           Type = 3021
	TypeDBDelete        Type = 3032
	TypeAskEntries      Type = 5006
	TypeClaimObject     Type = 5071
	TypeSendFields      Type = 5027
	TypeDBCommit        Type = 5057
	TypeDBSelect        Type = 5090
	TypeDBFind          Type = 5100
	TypeDBTransact      Type = 5103
	TypeDBOutcome       Type = 5104
	TypeDBList          Type = 5106
	TypeSchemaSet       Type = 5111
	TypeFlush           Type = 5405
	TypeAddChannels     Type = 9000
)

// spec describes a type of message, frame or packet for decoders.
type spec[N ~uint16, B any] struct {
	number N
	name   string
	from   string // of a frame: the side that sends it
	empty  func() B
}

// specs has all messages, all frames or all packets, ascending by number.
type specs[N ~uint16, B any] []spec[N, B]

// find returns the spec of a number, nil if there is none.
func (all specs[N, B]) find(n N) *spec[N, B] {
	i, ok := slices.BinarySearchFunc(all, n, func(s spec[N, B], n N) int { return cmp.Compare(s.number, n) })
	if !ok {
		return nil
	}
	return &all[i]
}

// nameOf returns the name for a number, or the kind and the number if there is none.
func (all specs[N, B]) nameOf(n N, kind string) string {
	if s := all.find(n); s != nil {
		return s.name
	}
	return kind + " " + strconv.Itoa(int(n))
}

// of returns the spec of a struct.
func of[T any, B interface {
	*T
	Body
}]() spec[Type, Body] {
	return spec[Type, Body]{number: B(nil).Type(), name: reflect.TypeFor[T]().Name(), empty: func() Body { return B(new(T)) }}
}

// messages has every message, ascending by number.
var messages = specs[Type, Body]{
	of[SetState](),
	of[SetClientID](),
	of[Eject](),
	of[Drop](),
	of[GetNetworkAddress](),
	of[NetworkAddress](),
	of[DeclareObject](),
	of[UndeclareObject](),
	of[AddSessionObject](),
	of[RemoveSessionObject](),
	of[SetFieldsSendable](),
	of[OpenChannel](),
	of[CloseChannel](),
	of[SessionPostRemove](),
	of[ClearSessionPostRemoves](),
	of[SessionInterest](),
	of[RemoveSessionInterest](),
	of[SessionInterestDone](),
	of[Create](),
	of[DeleteAIObjects](),
	of[GetField](),
	of[GetFields](),
	of[GetFieldsResp](),
	of[GetAll](),
	of[GetAllResp](),
	of[SetFields](),
	of[DeleteFields](),
	of[DeleteRAM](),
	of[SetLocation](),
	of[ChangingLocation](),
	of[EnterLocation](),
	of[GetLocation](),
	of[GetLocationResp](),
	of[LocationAck](),
	of[SetAI](),
	of[ChangingAI](),
	of[EnterAI](),
	of[GetAI](),
	of[GetAIResp](),
	of[SetOwner](),
	of[ChangingOwner](),
	of[EnterOwner](),
	of[GetOwner](),
	of[GetOwnerResp](),
	of[GetZonesObjects](),
	of[GetChildren](),
	of[GetZonesCount](),
	of[GetZonesCountResp](),
	of[GetChildCount](),
	of[GetChildCountResp](),
	of[DeleteZones](),
	of[DeleteChildren](),
	of[GetActiveZones](),
	of[GetActiveZonesResp](),
	of[Activate](),
	of[GetActivated](),
	of[Activated](),
	of[DeleteDisk](),
	of[DBCreate](),
	of[DBGet](),
	of[DBObject](),
	of[DBSet](),
	of[DBDelete](),
	of[Update](),
	of[Deleted](),
	of[Unload](),
	of[WakeChildren](),
	of[ZonesObjects](),
	of[AskEntries](),
	of[ZoneEntries](),
	of[Children](),
	of[Bundle](),
	of[Call](),
	of[CallReply](),
	of[AskHeld](),
	of[GetClass](),
	of[GetClassResp](),
	of[Probe](),
	of[Probed](),
	of[AIEntered](),
	of[ChildrenHere](),
	of[ChildrenKnown](),
	of[AskChildren](),
	of[AskAIEntered](),
	of[AskLastWord](),
	of[LastWord](),
	of[ReviewFields](),
	of[SendFields](),
	of[TakeRole](),
	of[LeaveRole](),
	of[RestAI](),
	of[WakeAI](),
	of[StateDone](),
	of[ServeUberDOG](),
	of[Unserved](),
	of[Prepare](),
	of[Decision](),
	of[DecisionDone](),
	of[AskDecision](),
	of[DecisionHeard](),
	of[Vote](),
	of[DBCommit](),
	of[DBCommitted](),
	of[OpenTransaction](),
	of[Replica](),
	of[AskShard](),
	of[Shard](),
	of[Order](),
	of[PassEvents](),
	of[ClaimObject](),
	of[FindPlayers](),
	of[PlayersFound](),
	of[KeepOpen](),
	of[DBSelect](),
	of[DBCounted](),
	of[DBFind](),
	of[DBFound](),
	of[DBChanged](),
	of[DBTransact](),
	of[DBOutcome](),
	of[DBDecided](),
	of[DBList](),
	of[DBWriteAll](),
	of[DBWritten](),
	of[SchemaGet](),
	of[SchemaSet](),
	of[SchemaRecord](),
	of[SetEach](),
	of[DoneEach](),
	of[TickEnd](),
	of[DBWorked](),
	of[DBSchemaIs](),
	of[SessionFollow](),
	of[PermitInterest](),
	of[Announce](),
	of[OwnerAway](),
	of[SetSessionData](),
	of[GetSessionData](),
	of[SessionData](),
	of[TakeSessions](),
	of[DBWentBack](),
	of[LogRecord](),
	of[LogAck](),
	of[AdoptSession](),
	of[OfferHeir](),
	of[CutOff](),
	of[ClaimSession](),
	of[AskHealth](),
	of[Health](),
	of[TraceCommit](),
	of[ChannelsAdded](),
	of[LinkLost](),
	of[Done](),
	of[Failed](),
	of[Tick](),
	of[SessionOpened](),
	of[SessionFrames](),
	of[SessionClosed](),
	of[SessionDrained](),
	of[Flush](),
	of[Drain](),
	of[MoveSessions](),
	of[SendSessions](),
	of[LevelIs](),
	of[JournalIs](),
	of[HoldZones](),
	of[ZoneState](),
	of[PageZone](),
	of[ZonePaged](),
	of[AwaitRows](),
	of[AskHeldZones](),
	of[HeldZones](),
	of[SurveyZones](),
	of[ZonesSurveyed](),
	of[FlushPlaces](),
	of[PlacesFlushed](),
	of[ZoneCrowded](),
	of[DBGrid](),
	of[AskRoutes](),
	of[Routes](),
	of[HTTPRequest](),
	of[HTTPResponse](),
	of[Dispatching](),
	of[MessagesDue](),
	of[SetBudget](),
	of[Mute](),
	of[Maintenance](),
	of[DBSanctions](),
	of[DBSanctionsAre](),
	of[DBTraces](),
	of[DBTracesFound](),
	of[LeaveHook](),
	of[AskLeave](),
	of[Steps](),
	of[RecallLoan](),
	of[ReturnLoan](),
	of[RouteInputs](),
	of[Inputs](),
	of[SlowSteps](),
	of[InputsWait](),
	of[Handover](),
	of[LocalAIs](),
	of[AgentSynced](),
	of[Ejected](),
	of[PoolLoad](),
	of[PickAI](),
	of[PassAI](),
	of[Passing](),
	of[SeatSaved](),
	of[PoolClasses](),
	of[PickSeats](),
	of[SeatsPicked](),
	of[ListTrees](),
	of[Trees](),
	of[HoldEvent](),
	of[HandsBack](),
	of[AskHandBack](),
	of[HandedBack](),
	of[ReleaseTrees](),
	of[PassTrees](),
	of[Secrecy](),
	of[BeginAI](),
	of[KeepRole](),
	of[AddChannels](),
	of[RemoveChannels](),
	of[AddRanges](),
	of[RemoveRanges](),
	of[AddPostRemove](),
	of[ClearPostRemoves](),
}

// Messages yields an empty message of each type, ascending by number.
func Messages() iter.Seq[Body] {
	return func(yield func(Body) bool) {
		for _, s := range messages {
			if !yield(s.empty()) {
				return
			}
		}
	}
}

// String returns the name of the message, or its number if there is none.
func (t Type) String() string { return messages.nameOf(t, "message") }

// enumName returns the name of a value, or its kind and its number if it has none.
func enumName[T ~uint8](v T, kind string, names []string) string {
	if int(v) < len(names) && names[v] != "" {
		return names[v]
	}
	return kind + " " + strconv.Itoa(int(v))
}
