package sim

import (
	"reflect"
	"strings"
)

// Counters are the situations that a run met, each with its name for people. If one that is not rare stays zero over several
// hundred seeds, the simulation does not do its work.
type Counters struct {
	MovesInOpening       int `count:"moves during an opening"`        // an object moved from or to a zone that was being opened
	CrossPartitionMoves  int `count:"cross-partition moves"`          // to a parent in another partition
	PendingRemoved       int `count:"handles removed while pending"`  // a handle was removed before its opening was done
	PendingAltered       int `count:"handles altered while pending"`  // a handle was altered before its opening was done
	Reopened             int `count:"handles opened again"`           // a handle was opened where one was just closed
	OwnerChangesInFlight int `count:"owner changes in flight"`        // the owner changed again, or while a set of the old one was under way
	AIChangesInFlight    int `count:"AI changes in flight"`           // the same of AIs
	CyclesTried          int `count:"cycles tried across partitions"` // moves that would make an object its own ancestor, over several partitions
	ChildrenFirst        int `count:"children before their parents"`  // children that were made before their parent
	Relays               int `count:"sequences of handlers"`          // whose order was judged
	RanAgain             int `count:"handlers that ran again"`        // among them
	GaveWay              int `count:"sequences in which a handler gave way,rare"`
	WildSets             int `count:"sets of random fields"` // sets of fields that were drawn at random
	Declared             int `count:"declared objects"`      // objects that were declared to a client
	Granted              int `count:"granted fields"`        // fields that were granted to a client
	Reviewed             int `count:"reviewed values"`       // values of clients that an AI reviewed
	AliasesReused        int `count:"aliases used again"`
	DatagramsLost        int `count:"lost datagrams"`
	LinksCut             int `count:"cut links"`
	StateLinksCut        int `count:"cut links of States"` // among them, between States
	MessagesLate         int `count:"late messages"`       // because of that
	MessagesLost         int `count:"lost messages"`       // of those that died
	AIsDied              int `count:"AIs that died"`
	AIsCast              int `count:"AIs declared dead that came back"` // declared dead while they lived
	AIsCutOff            int `count:"AIs cut off that came back"`       // came back before they were
	TillsPaid            int `count:"payments to a role"`
	RolesTaken           int `count:"times that a process took a role"`
	RolesLost            int `count:"processes that lost their role"`     // while they were cut off
	DaemonsDied          int `count:"daemons that died"`                  // all servers at once
	Rejoined             int `count:"AIs that joined again"`              // AIs that came back
	Restored             int `count:"restores"`                           // times in which an AI put back what was gone
	PutBack              int `count:"things put back"`                    // things that it put back
	Queries              int `count:"questions about objects"`            // questions about objects
	AIsOpened            int `count:"judged interests of AIs"`            // interests of AIs that were judged when they were done
	Borrowed             int `count:"diaries borrowed"`                   // lives of a diary with another AI
	LastWords            int `count:"last words"`                         // written by AIs of an object that went
	LastWordsAfar        int `count:"last words of lives that were lost"` // among them, by AIs that were cut off or came back
	Woken                int `count:"handlers older than their link"`     // handlers that had begun before their AI came back
	AgentsDied           int `count:"agents that died"`
	AgentsEnded          int `count:"agents that ended in order"`
	SessionsMoved        int `count:"sessions that moved"`
	SentOn               int `count:"clients sent on to their session"`
	MoversDied           int `count:"agents that died while sessions moved,rare"`
	StatesDied           int `count:"States that died"`
	Moved                int `count:"States that moved"`
	MovedBesides         int `count:"moves at the same time"`      // that began while another one was under way
	Kept                 int `count:"messages kept during a move"` // at their senders
	Resumed              int `count:"owners that resumed"`         // instead of moving
	FailedOver           int `count:"failovers"`
	StandbysDied         int `count:"standbys that died"`
	InputsKept           int `count:"inputs that promoted standbys had kept"`
	SentAgain            int `count:"outputs that they sent again"`
	ClockJumps           int `count:"clock jumps"`
	Redials              int `count:"sessions dialled again"` // sessions of a client after its first
	LinesBroken          int `count:"connections that broke"`
	LinesBeside          int `count:"connections beside an old one"` // that was there still
	ReturnsTried         int `count:"returns tried"`                 // clients that wanted to go on with their session
	Returns              int `count:"returns"`                       // those that did
	ReturnsLate          int `count:"returns that came too late"`
	FramesAgain          int `count:"frames of clients sent again"`
	PresenceHeard        int `count:"clients that the game heard to be away or back"`
	EndsHeard            int `count:"ends of sessions that the game heard of"`
	Ejects               int `count:"ejected clients"`  // of clients that misbehaved or did not read
	Refused              int `count:"refused messages"` // messages that a State refused
	CallsAnswered        int `count:"calls answered"`
	CallsFailed          int `count:"calls failed"`
	Repairs              int `count:"repaired views,rare"`      // views that agents found to be wrong
	Pauses               int `count:"paused sessions"`          // sessions that did not read, and were told nothing more until they did
	Activated            int `count:"activated objects"`        // objects of the database that came to life
	Unique               int `count:"unique values set"`        // sets of unique values that were accepted
	SwapsDone            int `count:"bundles over two objects"` // bundles over two objects
	Ticks                int `count:"ticks"`
	TickSets             int `count:"sets in a SetEach"`
	LatestBatches        int `count:"batches of latest values"`
	TicksPaid            int `count:"payments in ticks"` // that Atomic has sent
	SpreadVisits         int `count:"visits of ticks in several parts"`
	TicksForged          int `count:"ticks that tried to make gold"`
	EventsPassed         int `count:"events passed on to the next AI,rare"`
	ZonesTaken           int `count:"zones taken"`
	Inputs               int `count:"inputs used"`
	InputsInTicks        int `count:"inputs taken in ticks,rare"`
	InputsUnanswered     int `count:"inputs that agents acknowledged themselves"`
	Corrections          int `count:"predictions corrected"`
	DungeonsDeleted      int `count:"dungeons deleted by autodelete,rare"`
	DungeonsMissed       int `count:"moves too late for a dungeon,rare"`
	DungeonsSeen         int `count:"objects seen in dungeons,rare"`
	FriendsSeen          int `count:"watched objects seen,rare"`
	PrizesWon            int `count:"prizes won"`
	BundlesRecorded      int `count:"bundles decided by the database"`
	CommitsCrashed       int `count:"deaths during a two-phase commit"`
	CoffersPaid          int `count:"payments between rows"` // handlers that set rows of several partitions
	LettersSent          int `count:"letters sent"`
	LettersTaken         int `count:"letters taken"`
	LettersInConflict    int `count:"letters that others took first"`
	PrizesInConflict     int `count:"prizes refused in conflict,rare"` // whose handler was told that others were faster
	SwapsInDoubt         int `count:"bundles refused in doubt"`        // those that were refused because a State had not said what it has
	DatabaseAway         int `count:"failures of the database"`
	DatabaseWentBack     int `count:"failovers to a replica that is behind"`
	DatabaseRefuses      int `count:"times without writes"` // times in which it took no writes
	RowsRefused          int `count:"values that the database never takes"`
	Followed             int `count:"handles that follow"`               // handles that follow an object
	OuterOpened          int `count:"outer follows judged on the way"`   // of these, around parents above, whose DONE was judged
	OuterSeen            int `count:"objects seen around parents above"` // objects that entered because they are around a parent above
	CellsCrossed         int `count:"cells crossed while followed"`      // by objects that are followed, on a grid
	GridsChanged         int `count:"grids changed while followed over"` // while somebody followed over them
	EdgesChanged         int `count:"edges changed while followed over"`
	ThroughDoors         int `count:"moves through edges"` // moves of clients out of or into a zone with edges
	AutosOpened          int `count:"auto zones opened"`   // auto zones that opened by themselves
	AutosAltered         int `count:"auto zones altered"`  // other auto zones while open
	Permitted            int `count:"permits"`             // zones that an AI permitted a session to open
	PermitsRevoked       int `count:"permits taken back"`
	GrantsRevoked        int `count:"grants taken back"`      // fields that may be set no more
	OpenedByRight        int `count:"interests by right"`     // interests that not everybody may have
	InterestsDenied      int `count:"interests denied"`       // for lack of a permission
	TradesCommitted      int `count:"transactions committed"` // transactions over several objects
	TradesRefused        int `count:"transactions refused"`
	TradesUnknown        int `count:"transactions unknown,rare"`        // the asker got no final answer
	TradesBroadcast      int `count:"transactions broadcast"`           // effects on one object
	TradesInDoubt        int `count:"transactions in doubt at a crash"` // under way when their coordinator, a State or an AI of theirs died
	DatabasesDied        int `count:"database roles that died"`
	Moleculars           int `count:"sets of molecular fields"`     // several random fields set as one
	Led                  int `count:"interests opened for clients"` // interests that AIs opened for clients
	Erased               int `count:"rows erased"`                  // rows deleted for good
	EventsHeard          int `count:"events heard"`
	Tellings             int `count:"values seen in their order"` // values that a view went on to
	PatchesWritten       int `count:"patches written by AIs"`
	PatchesHeard         int `count:"patches sent to clients"`
	Plans                int `count:"plans of others seen in a party"`
	WaysRefused          int `count:"ways and positions refused"` // moves and positions of clients that grid or edges do not let through
}

// Count is one counter.
type Count struct {
	Name string
	N    int
	Must bool // it is not rare
}

// Table is the counters by name, in their order.
func (c *Counters) Table() (list []Count) {
	v := reflect.ValueOf(c).Elem()
	for i := range v.NumField() {
		name, _, rare := strings.Cut(v.Type().Field(i).Tag.Get("count"), ",")
		list = append(list, Count{name, int(v.Field(i).Int()), !rare})
	}
	return list
}

// Add sums up runs.
func (c *Counters) Add(o Counters) {
	sum, one := reflect.ValueOf(c).Elem(), reflect.ValueOf(o)
	for i := range sum.NumField() {
		sum.Field(i).SetInt(sum.Field(i).Int() + one.Field(i).Int())
	}
}
