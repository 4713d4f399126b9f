package games

import (
	"testing"

	"github.com/otpd/otpd/wire"
)

// found has the games that once failed, as they were printed.
var found = map[string]Game{
	"Atomic meets a Transact of what the handler has changed": {DatabaseLag: 8, Steps: []Step{
		Call{Player: 1, Do: Script{Give{From: Me, To: Me}, Transact{From: Me, To: First}}},
		Call{Do: Script{Post{From: First}, Atomic{}}},
	}},
	"the same within a tick": {Lag: [2]Millis{2, 0}, Steps: []Step{
		Call{Do: Script{Transact{From: Me, To: NextDoor}}},
		Tick{Do: Instant{Build{From: Me, At: Here}, Atomic{}}},
	}},
	"a chest is smashed while Transact takes from it": {Lag: [2]Millis{2, 0}, Steps: []Step{
		Call{Do: Script{Transact{From: First, To: Second}}},
		Call{Do: Script{Ask{Who: Me, Do: Script{Smash{Chest: First, To: Me}}}}},
	}},
	"a call fails after it has paid, while its hero changes maps": {Lag: [2]Millis{8, 0}, Steps: []Step{
		Call{Do: Script{Give{From: Me, To: Me}, Sleep{For: 5}, Fail{Code: wire.CodeNoObject}}},
		Wait{For: 9},
		Travel{},
	}},
	"the next process smashes a chest whose transaction is undecided": {Steps: []Step{
		Call{},
		Stall{},
		Do{Do: Script{Post{From: First}}},
		Update{},
		Call{Do: Script{Smash{Chest: First, To: Me}}},
	}},
	"a tick visits a chest that was just built on the other map": {Lag: [2]Millis{2, 0}, Steps: []Step{
		Call{Do: Script{Build{From: Me, At: OtherMap}}},
		Tick{Chests: true, Do: Instant{Look{}}},
	}},
	"OnGenerate of a chest that was built on the other map looks around": {Steps: []Step{
		On{Event: ChestGenerate, Do: Script{Look{}}},
		Do{Do: Script{Build{From: Second, At: OtherMap}}},
	}},
	"the tank of a hero is drained behind its change of map": {Lag: [2]Millis{8, 0}, Steps: []Step{
		Call{Player: 1},
		Travel{},
		Call{Player: 1, Do: Script{Give{From: Ann, To: Me, FromTank: true}}},
	}},
	"a handler drains its hero's tank after it has moved the hero": {Lag: [2]Millis{2, 0}, Steps: []Step{
		Call{Do: Script{Move{Who: First, To: OtherMap}}},
		Call{Do: Script{Move{Who: Me, To: OtherMap}, Give{From: Me, To: First, FromTank: true}}},
	}},
	"Transact takes a hero that has logged out since it was paid": {Lag: [2]Millis{2, 0}, Steps: []Step{
		Call{Do: Script{
			Transact{From: Me, To: Me, Rows: true}, Smash{Chest: NextDoor, To: Me}, Transact{From: Second, To: Me},
		}},
		Logout{},
	}},
	"a tick's set arrives after a logout": {Seed: 422546101466, Lag: [2]Millis{8, 0}, DatabaseLag: 2, Steps: []Step{
		Call{},
		Tick{Do: Instant{Give{From: Me, To: Me}}},
		Logout{},
	}},
	"a job always returns a conflict": {Steps: []Step{
		Call{Do: Script{Job{Do: Script{Give{From: First, To: First}, Fail{Code: wire.CodeConflict}}}}},
	}},
	"the method of a message cancels that message": {Steps: []Step{
		Call{Do: Script{Send{From: Me, To: Me, Visit: true, Do: Instant{Recall{To: Me}}}}},
	}},
	"a message is sent for a time between two microseconds": {Lag: [2]Millis{8, 0}, Steps: []Step{
		Call{Do: Script{Send{From: Me, To: Bob, Later: true, In: 100}}},
	}},
	"a process starts at the same time as its predecessor, and has to hear of the other program": {
		Split: true, Steps: []Step{Call{}, Kill{}, Call{}, Kill{}, Call{Do: Script{Arm{Who: Bank}}}},
	},
	"a new process gets a message for the other program before it has heard of that": {
		Lag: [2]Millis{8, 0}, Homes: [3]Cell{2, 0, 0}, Split: true,
		Steps: []Step{Update{Map: 1}, Call{Do: Script{Endow{From: Me}}}},
	},
	"one side of a transfer between tanks is written": {Lag: [2]Millis{8, 0}, Steps: []Step{
		Call{Do: Script{Give{From: Me, To: First, FromTank: true, ToTank: true}}},
		Call{Do: Script{Post{From: Me}}},
	}},
	"a call that has waited for a new process starts a Do, and fails": {Steps: []Step{
		Update{Late: true},
		Call{Do: Script{Hand{From: Me, To: Me, ByDo: true}, Fail{}}},
	}},
	"a visit takes a token out of a large stock, and starts a timer": {Production: true, Heavy: true, Steps: []Step{
		Tend{},
		Tick{Chests: true, Plain: true, Do: Instant{Hand{From: First, To: NextDoor}, Hand{From: Me, To: Me}}},
		Call{Do: Script{Hand{From: First, To: Me}}},
	}},
	"a visit stops a timer that is due at the same moment": {Steps: []Step{
		Tick{Period: 8, Do: Instant{Hand{From: Me, To: Me, Abandon: true}}},
		Tick{},
		Call{Do: Script{Hand{From: Me, To: Me, In: 7}}},
	}},
	"a timer fills a chest that is being smashed": {MoreShards: 2, DatabaseLag: 30, Steps: []Step{
		Call{},
		Tick{Do: Instant{Hand{From: Me, To: Me, Far: true}}},
		Tend{},
		Leave{Logout: true, Do: Instant{Smash{Chest: First, To: Me}, Hand{From: First, To: Me, Far: true, In: 85}}},
		Leave{Logout: true, Disable: true},
	}},
	"a Do stores the refused payment of a hero who has logged out": {
		Lag: [2]Millis{8, 0}, Steps: []Step{
			On{Event: HeroGenerate, Do: Script{Hand{From: Me, To: Me, ByDo: true}}},
			Call{Do: Script{Send{From: Me, To: Me}}},
			Logout{},
		},
	},
	"a visit sends a token out of a large stock, and calls Atomic": {Production: true, Heavy: true, Steps: []Step{
		Call{},
		Tick{Plain: true, Do: Instant{Send{From: Me, To: Me}, Atomic{}}},
	}},
	"a visit pays from a large stock for a chest in a sleeping cell": {Production: true, Heavy: true, Steps: []Step{
		Call{},
		Tend{},
		Tick{Plain: true, Do: Instant{Build{From: Me, At: NextCell}}},
	}},
	"a visit steps, and saves a chest that waits for a Transact": {Lag: [2]Millis{2, 0}, Steps: []Step{
		Call{Do: Script{Transact{From: First, To: Me}}},
		Tick{Chests: true, Plain: true, Do: Instant{Smash{Chest: Me, To: Bank, Empty: true}}},
	}},
	"a visit only changes large stocks": {Production: true, Heavy: true, Steps: []Step{
		Call{},
		Tick{Plain: true, Do: Instant{Give{From: Me, To: First}}},
	}},
	"a visit fails after another has only changed large stocks": {Production: true, Heavy: true, Steps: []Step{
		Call{},
		Tick{Plain: true, Period: 2, Do: Instant{Give{From: Me, To: First}}},
		Tick{Plain: true, Period: 3, Do: Instant{Fail{}}},
	}},
	"a visit pays after another has only changed large stocks": {Production: true, Heavy: true, Steps: []Step{
		Call{},
		Tick{Plain: true, Period: 2, Do: Instant{Give{From: Me, To: First}}},
		Tick{Plain: true, Period: 3, Do: Instant{Post{From: Me}}},
	}},
	"OnDisable builds a chest from a hero that a crash has taken": {Lag: [2]Millis{8, 0}, DatabaseLag: 8, Steps: []Step{
		Leave{Disable: true, Do: Instant{Build{From: Me, At: Here}}},
		Leave{Player: 1},
		Crash{},
		Leave{},
		Rest{},
	}},
	"OnDisable commits its own object by Repository.Commit": {Steps: []Step{
		Call{},
		On{Event: HeroDisable, Do: Script{Give{From: Me, To: Me}, Sleep{}}},
		Logout{},
	}},
	"an edit overtakes the answer to a bundle": {Seed: 261789716576, MoreShards: 2, DatabaseLag: 2, Steps: []Step{
		Call{Player: 1},
		Call{Do: Script{Hand{From: Me, To: Me}, Redeem{To: Me}}},
		Wait{For: 10},
		Call{Player: 2, Do: Script{Redeem{To: Me}, Redeem{To: Me}}},
		Logout{},
		Call{Do: Script{Transact{From: Me, To: Me, Rows: true}}},
		Wait{For: 7},
		Leave{Player: 1},
		Leave{Player: 1, Do: Instant{Smash{Chest: First, To: Me}}},
		Edit{},
		Call{Do: Script{Post{From: Me}}},
		Wait{For: 9},
		Do{Do: Script{Collect{To: Me}}},
		Wait{For: 10},
		Call{Player: 2, Do: Script{Endow{From: Me}}},
		Wait{For: 2},
		Wait{For: 2},
		Wait{For: 2},
		Edit{Row: 2},
	}},
}

func TestFound(t *testing.T) {
	for name, g := range found {
		t.Run(name, func(t *testing.T) { playKept(t, g) })
	}
}

func playKept(t *testing.T, g Game) {
	t.Helper()

	if r := play(t, g); r.fault != "" {
		t.Fatalf("%s: %s\n%s\n%s", r.fault, r.detail, goText(g), r.story())
	} else if *trace {
		t.Log("\n" + r.story())
	}
}
