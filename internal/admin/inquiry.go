package admin

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"net/http"
	"sync"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/admin/api"
)

// maxPart is the most bytes of an answer in one message. NATS carries 1 MiB, and base64 adds a third.
const maxPart = 512 << 10

// inquiry is a Question on its way to another daemon, or a request for the next part of its answer.
type inquiry struct {
	Question string          `json:"question,omitempty"`
	Role     api.Role        `json:"role,omitempty"`
	Body     json.RawMessage `json:"body,omitempty"`
	Rest     string          `json:"rest,omitempty"`
}

// reply is a part of an answer.
type reply struct {
	Part  []byte `json:"part,omitempty"`
	Rest  string `json:"rest,omitempty"` // the name under which the rest waits
	Error *Error `json:"error,omitempty"`
}

// askOther returns the JSON of another daemon's answer.
func (s *Server) askOther(ctx context.Context, daemon do.ID, q inquiry) (answer []byte, err error) {
	if s.Cluster == nil {
		return nil, Errorf(http.StatusNotFound, "there is no daemon %s", daemon)
	}
	for {
		text, err := json.Marshal(q)
		if err != nil {
			return nil, err
		}
		if text, err = s.Cluster.Ask(ctx, daemon, text); err != nil && ctx.Err() != nil { // it may have done what it was asked
			return nil, Errorf(http.StatusGatewayTimeout, "a daemon has not answered within %v", answerTime)
		} else if err != nil {
			return nil, Errorf(http.StatusServiceUnavailable, "a daemon does not answer: %v", err)
		}
		var r reply
		if err := json.Unmarshal(text, &r); err != nil {
			return nil, fmt.Errorf("the answer of daemon %s: %w", daemon, err)
		}
		if r.Error != nil {
			return nil, r.Error
		}
		if answer = append(answer, r.Part...); r.Rest == "" {
			return answer, nil
		}
		q = inquiry{Rest: r.Rest}
	}
}

// Answer answers what another daemon has passed to Cluster.Ask.
func (s *Server) Answer(request []byte) []byte {
	var r reply
	switch text, err := s.answer(request); {
	case err != nil:
		r.Error = errorOf(err)
	case len(text) > maxPart:
		r.Part, r.Rest = text[:maxPart], s.parts.keep(text[maxPart:])
	default:
		r.Part = text
	}
	text, _ := json.Marshal(r) // cannot fail
	return text
}

func (s *Server) answer(request []byte) ([]byte, error) {
	var in inquiry
	if err := json.Unmarshal(request, &in); err != nil {
		return nil, err
	}
	if in.Rest != "" {
		return s.parts.take(in.Rest)
	}
	q := s.questions[in.Question]
	if q == nil {
		return nil, Errorf(http.StatusNotImplemented, "the release of daemon %s cannot answer this yet", s.Name)
	}
	ctx, cancel := context.WithTimeout(s.ctx, answerTime)
	defer cancel()
	a, err := q.answer(ctx, s, in.Role, in.Body)
	if err != nil {
		return nil, err
	}
	return json.Marshal(a)
}

// parts keeps the rest of long answers, for answerTime.
type parts struct{ rest sync.Map }

func (p *parts) keep(rest []byte) (name string) {
	name = rand.Text()
	p.rest.Store(name, rest)
	time.AfterFunc(answerTime, func() { p.rest.Delete(name) })
	return name
}

func (p *parts) take(name string) ([]byte, error) {
	rest, ok := p.rest.LoadAndDelete(name)
	if !ok {
		return nil, Errorf(http.StatusGatewayTimeout, "a long answer was fetched too slowly")
	}
	return rest.([]byte), nil
}
