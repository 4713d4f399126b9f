package wire

import "strconv"

// Reason is the number that tells a client why its session ends. If a reason exists in the older OTP servers, it has the same
// number.
type Reason uint16

// The reasons.
const (
	ReasonFull              Reason = 1
	ReasonLoggedInElsewhere Reason = 100
	ReasonOversized         Reason = 106
	ReasonNoHello           Reason = 107
	ReasonBadType           Reason = 108
	ReasonTruncated         Reason = 109
	ReasonDenied            Reason = 113
	ReasonInterestDenied    Reason = 115
	ReasonNoObject          Reason = 117
	ReasonForbiddenField    Reason = 118
	ReasonForbiddenMove     Reason = 119
	ReasonVersion           Reason = 124
	ReasonSchema            Reason = 125
	ReasonNotReady          Reason = 126
	ReasonConstraint        Reason = 127
	ReasonNoSession         Reason = 128
	ReasonSessionObject     Reason = 153
	ReasonKicked            Reason = 154
	ReasonShutdown          Reason = 155
	ReasonHeartbeat         Reason = 345
	ReasonSlow              Reason = 346
	ReasonRate              Reason = 347
	ReasonInternal          Reason = 348
	ReasonOrigin            Reason = 349
)

// Fault says which side has caused an eject.
type Fault uint8

// Whose fault an eject is.
const (
	FaultNobody Fault = iota // somebody has decided so
	FaultClient              // the client's program, or somebody who has modified it
	FaultServer
	FaultLink // the network, or a machine that is too slow
)

// String is "nobody", "client", "server" or "link".
func (f Fault) String() string {
	return [...]string{"nobody", "client", "server", "link"}[min(f, FaultLink)]
}

// Advice says what a client should do after an eject.
type Advice uint8

// What a client should do.
const (
	AdviceStay  Advice = iota // do not reconnect: the session would end in the same way
	AdviceRetry               // reconnect after some seconds, with growing pauses
	AdviceSoon                // reconnect at once
)

// String is "stay away", "retry later" or "reconnect".
func (a Advice) String() string {
	return [...]string{"stay away", "retry later", "reconnect"}[min(a, AdviceSoon)]
}

// ReasonInfo describes a reason.
type ReasonInfo struct {
	Reason Reason
	Name   string // in one word, as in scenarios and metrics
	Text   string // for people, without a full stop
	Fault  Fault
	Advice Advice
}

// reasons is every reason, ascending.
var reasons = []ReasonInfo{
	{ReasonFull, "Full", "the server is full", FaultServer, AdviceRetry},
	{ReasonLoggedInElsewhere, "LoggedInElsewhere", "the account logged in elsewhere", FaultNobody, AdviceStay},
	{ReasonOversized, "Oversized", "a frame was too long, or bytes followed its end", FaultClient, AdviceStay},
	{ReasonNoHello, "NoHello", "the first frame was not a hello", FaultClient, AdviceStay},
	{ReasonBadType, "BadType", "an unknown frame, or one that the session's state does not allow", FaultClient, AdviceStay},
	{ReasonTruncated, "Truncated", "a frame or a value did not decode", FaultClient, AdviceStay},
	{ReasonDenied, "Denied", "login required", FaultClient, AdviceStay},
	{ReasonInterestDenied, "InterestDenied", "the interest is not allowed", FaultClient, AdviceStay},
	{ReasonNoObject, "NoObject", "the client named an object that it has never seen", FaultClient, AdviceStay},
	{ReasonForbiddenField, "ForbiddenField", "the client may not set the field", FaultClient, AdviceStay},
	{ReasonForbiddenMove, "ForbiddenMove", "the client may not move the object", FaultClient, AdviceStay},
	{ReasonVersion, "Version", "the server requires a different version of the game", FaultClient, AdviceStay},
	{ReasonSchema, "Schema", "the schema is incompatible with the server's", FaultClient, AdviceStay},
	{ReasonNotReady, "NotReady", "the server has no schema yet", FaultServer, AdviceRetry},
	{ReasonConstraint, "Constraint", "a value broke a constraint of its field", FaultClient, AdviceStay},
	{ReasonNoSession, "NoSession", "the session to resume has ended", FaultNobody, AdviceSoon},
	{ReasonSessionObject, "SessionObject", "an object that the session depends on is gone", FaultNobody, AdviceSoon},
	{ReasonKicked, "Kicked", "the session was ended by the game", FaultNobody, AdviceStay},
	{ReasonShutdown, "Shutdown", "the server is shutting down", FaultServer, AdviceRetry},
	{ReasonHeartbeat, "Heartbeat", "the client was silent for too long", FaultLink, AdviceSoon},
	{ReasonSlow, "Slow", "the client does not read fast enough", FaultLink, AdviceRetry},
	{ReasonRate, "Rate", "the client exceeded a rate limit", FaultClient, AdviceRetry},
	{ReasonInternal, "Internal", "internal server error", FaultServer, AdviceRetry},
	{ReasonOrigin, "Origin", "pages from this origin may not connect", FaultClient, AdviceStay},
}

// Games can use the reasons from ReasonGame to ReasonGameLast as they like.
const (
	ReasonGame     Reason = 500
	ReasonGameLast Reason = 999 // the close codes of WebSockets have room for no more
)

// Info describes r. An unknown reason comes from a newer server: nobody is at fault, and the client should retry.
func (r Reason) Info() ReasonInfo {
	for _, i := range reasons {
		if i.Reason == r {
			return i
		}
	}
	if r >= ReasonGame && r <= ReasonGameLast {
		return ReasonInfo{Reason: r, Name: "Game" + strconv.Itoa(int(r)), Text: "the game has ended the session: reason " + strconv.Itoa(int(r))}
	}
	return ReasonInfo{Reason: r, Name: "Reason" + strconv.Itoa(int(r)), Text: "reason " + strconv.Itoa(int(r)), Advice: AdviceRetry}
}

// Name returns the reason in one word, as in scenarios and metrics: BadType.
func (r Reason) Name() string { return r.Info().Name }

// String is the text of the reason.
func (r Reason) String() string { return r.Info().Text }

// Reasons returns all reasons, ascending.
func Reasons() []ReasonInfo { return append([]ReasonInfo(nil), reasons...) }
