package sim

import (
	"fmt"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// During handovers the tool announces numbered news to all clients. Both agents of a handover hear those, and yet each
// session must get each once, and in order.

// Crier is the class whose events the news are.
type Crier struct {
	do.Object
	News do.Event[string] `do:"broadcast"`
}

// crierID is named in all news. There is no such object.
var crierID = do.NewID(1, epoch/ms, 1)

const newsFormat = "news %d"

func (w *world) sendNews() {
	if w.tool.part.gone {
		return
	}

	w.trace.names[crierID] = "crier"
	w.count.News++
	news := fields.AppendString(nil, fmt.Sprintf(newsFormat, w.count.News))
	for _, c := range w.clients {
		if c.conn != nil && c.conn.written.listens {
			c.conn.written.due = append(c.conn.written.due, due{crierID, string(news), w.now, w.tool.part})
		}
	}

	class := w.schema.Class("Crier")
	event := fields.MapOf(fields.Pair{Number: class.FieldByName("News").Number, Value: news})
	w.net.route(w.tool.part, []wire.Message{{
		To: []do.Channel{do.AllClients()}, From: toolChannel,
		Body: &wire.Announce{DO: crierID, Class: class.Number(), Fields: event},
	}})
}

// tellsNews checks an event that a session is told, if it is one of the news.
func (v *written) tellsNews(value []byte) {
	var n int
	news, _, _ := fields.ReadString(value)
	if _, err := fmt.Sscanf(string(news), newsFormat, &n); err != nil {
		return
	}

	if n <= v.news && n > v.oldNews {
		v.c.w.problem("%s is told news %d after news %d", v.c.who.name, n, v.news)
	}
	v.news = max(v.news, n)
	v.listens = true
	v.heard(crierID, string(value))
}
