package matchmaking_test

import (
	"fmt"
	"log"
	"time"

	"github.com/otpd/otpd/ai/matchmaking"
)

func ExampleFill() {
	now := time.Now()
	queue := []matchmaking.Ticket[string]{
		{Party: "Ann and Bob", Size: 2, Skill: 1500, Since: now.Add(-5 * time.Second)},
		{Party: "Cem", Size: 1, Skill: 1400, Since: now.Add(-2 * time.Second)},
		{Party: "Dua", Size: 1, Skill: 1620, Since: now},
		{Party: "Eli", Size: 1, Skill: 2400, Since: now},
	}
	rules := matchmaking.Rules{Teams: 2, Size: 2, Window: 100, Widen: 10, FillAfter: 30 * time.Second}

	result, err := matchmaking.Fill(queue, rules, now)
	if err != nil {
		log.Fatal(err)
	}

	for _, match := range result.Matches {
		for i, team := range match.Teams {
			for _, ticket := range team {
				fmt.Println("team", i, "has", ticket.Party)
			}
		}
	}
	// Output:
	// team 0 has Cem
	// team 0 has Dua
	// team 1 has Ann and Bob
}
