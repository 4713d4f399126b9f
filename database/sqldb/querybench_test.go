package sqldb

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/internal/rig/testpg"
)

// typicalQuestions returns the queries of the benchmark. See leagueFields for the values.
func (l *league) typicalQuestions() []question {
	ask := func(kind database.OpKind, where, order string, from int) question {
		return question{kind: kind, where: parseTests(where), order: strings.Fields(order), from: from}
	}
	const sel, count, rank = database.OpSelect, database.OpCount, database.OpRank

	middle := l.size/2 + 1
	before := ask(sel, "Key ^ 0", "Key", middle)
	before.backward = true

	return []question{
		ask(sel, "Name = 00000077", "", 0),
		ask(sel, "Club = 7", "", 0),
		ask(sel, "Player = 77", "", 0),
		ask(sel, "Player = 77, Season = 1", "", 0),
		ask(sel, "Key ^ 0", "Key", middle),
		before,
		ask(sel, "", "-Rating", 0),
		ask(sel, "Season = 1", "-Rating", 0),
		ask(sel, "Season = 2", "-Rating", 0),
		ask(sel, "Level = 1", "-XP", middle),
		ask(sel, "Season = 1", "Region -Rating", 0),
		ask(sel, "Rating = 500, Season = 1", "-XP", 0),
		ask(sel, fmt.Sprintf("Level = 0, Player >= %d", middle), "-Rating", 0),
		ask(count, "Season = 1, Club = 7", "", 0),
		ask(count, "Season = 1, Rating >= 990", "", 0),
		ask(count, "Season = 1, Region = 1", "", 0),
		ask(count, "Season = 1, Rating >= 500", "", 0),
		ask(count, "Rating >= 500", "", 0),
		ask(rank, "", "-Rating", 121),
		ask(rank, "Season = 1", "-Rating", 121),
		ask(rank, "", "-Rating", middle),
	}
}

// BenchmarkQuery asks a table whose rows were just written, so that the database has no statistics of it.
func BenchmarkQuery(b *testing.B) {
	for _, rows := range []int{200_000, 2_000_000} {
		for _, kind := range []string{"sqlite", "postgres"} {
			b.Run(fmt.Sprintf("rows=%d/%s", rows, kind), func(b *testing.B) {
				address := "sqlite:" + filepath.Join(b.TempDir(), "otpd.db")
				if kind == "postgres" {
					address = testpg.URL(b)
				}

				l := newLeague(b, address, rows, false)
				l.insert(b, 1, rows)
				for _, q := range l.typicalQuestions() {
					b.Run(q.String(), func(b *testing.B) { l.benchmark(b, q) })
				}
			})
		}
	}
}

func (l *league) benchmark(b *testing.B, q question) {
	op := l.op(b, q)
	least := time.Hour // the mean says little on a busy machine
	for b.Loop() {
		began := time.Now()
		done(b, l.backend, l.schema, op)
		least = min(least, time.Since(began))
	}
	b.ReportMetric(float64(least), "least-ns/op")
}
