package daemon

import (
	"testing"

	"github.com/otpd/otpd/internal/daemon/worldfile"
	nodes "github.com/otpd/otpd/internal/messagedirector/registry"
	"github.com/otpd/otpd/internal/messagedirector/worldtime"
	"github.com/otpd/otpd/internal/test/frozen"
)

func TestJSONIsThatOfTheLevel(t *testing.T) {
	forms := frozen.Forms{}
	forms.AddJSON("order", order{})
	forms.AddJSON("result", result{}, "status") // which is public, and so may only grow
	forms.AddJSON("world", worldfile.Header{})
	forms.AddJSON("request", nodes.Request{})
	forms.AddJSON("answer", nodes.Answer{}, "records")
	forms.AddJSON("change", nodes.Change{}, "record")
	forms.AddJSON("vote", nodes.Vote{})
	forms.AddJSON("time", worldtime.Report{})
	frozen.Check(t, "json", forms)
}
