package admin

import (
	"context"
	"math"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/admin/api"
)

// operatorPartition marks the channels of operators. No object and no AI has it in its id.
const operatorPartition do.Partition = math.MaxUint16

// Bus returns the Bus for the changes that the operator makes. Its channel shows whose they are: see OperatorOf.
func (r *Request) Bus() *Bus {
	b, _ := r.server.senders.LoadOrStore(r.Operator.Name, &Bus{server: r.server, partition: operatorPartition})
	return b.(*Bus)
}

// IsOperator reports whether a channel is that of a Request.Bus.
func IsOperator(c do.Channel) bool { return c == do.AI(c.ID) && c.ID.Partition() == operatorPartition }

// OperatorOf returns the name of the operator who has sent from a channel. It is empty if none has, or if the daemon that they used
// has stopped.
func (r *Request) OperatorOf(c do.Channel) string {
	if !IsOperator(c) {
		return ""
	}
	answers, _ := senderQuestion.AskAll(r, c.ID)
	for _, a := range answers {
		if a.Value != "" {
			return a.Value
		}
	}
	return ""
}

var senderQuestion = Question[do.ID, string]{"sender", (*Server).senderName}

func (s *Server) senderName(_ context.Context, _ api.Role, id do.ID) (found string, _ error) {
	for name, b := range s.senders.Range {
		if b.(*Bus).Self().ID == id {
			found = name.(string)
		}
	}
	return found, nil
}
