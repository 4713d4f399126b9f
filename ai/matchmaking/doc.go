// Package matchmaking forms matches from a queue of parties.
//
// It is one pure function, [Fill]. You keep the queue in the fields of your objects, describe each waiting party by a
// [Ticket], and call Fill about once a second. For several modes or regions, call it once for each.
//
//   - A party always plays in one team. Sizes may be mixed, as in 3+2 against 4+1.
//   - The oldest ticket is served first. It gets the tickets that are nearest to it in skill, within its window.
//   - That window widens with the wait. Only the window of the ticket that is being served counts, so a master who has
//     waited long enough may meet a beginner who has just arrived.
//   - The teams of a match are balanced by skill.
//   - After [Rules.FillAfter], a match starts with empty seats, which you can give to bots.
//
// The guide is https://github.com/otpd/otpd/blob/main/docs/games/matches.md.
package matchmaking
