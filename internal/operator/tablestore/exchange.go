package tablestore

import (
	"bytes"
	"encoding/json"
	"regexp"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/operator/api"
)

// Only the game has a table's struct and its method Validate. So the admin API checks who may ask, and passes each
// request on to a process of the game, by a call of the table's UberDOG. Games and daemons of different releases meet
// here: only add members.

// OperateField is the name of that call.
const OperateField = "Operate"

// ValidName matches the names of tables.
var ValidName = regexp.MustCompile(`^[a-z][a-z0-9_-]{0,62}$`)

// ID returns the id of the UberDOG of a table. Games number their own from 1, far below these.
func ID(name string) do.ID { return do.WellKnown(idBase | hash(name)%idBase) }

const idBase = 1 << 30 // clients name an UberDOG in 31 bits

// IsTable reports whether an UberDOG of a schema is that of a table.
func IsTable(s *do.Schema, b do.Binding) bool {
	inRange := b.ID.Compare(do.WellKnown(idBase)) >= 0 && b.ID.Compare(do.WellKnown(2*idBase)) < 0
	return inRange && s.Class(b.Class).FieldByName(OperateField) != nil
}

// PieceBytes is the most bytes in the Data of a Piece.
const PieceBytes = 512 << 10

// Piece is the argument and the result of the call. A request or an answer may be larger than a value can be.
//
// The caller sends the pieces of a request, and gets an empty result for all but the last. That one's result is the
// first piece of the answer. While More is set there, the caller asks for the next piece, with Fetch.
type Piece struct {
	Ticket uint64 // random, and the same in all calls of an exchange
	Offset uint32 // of Data in the request or the answer
	Data   []byte
	More   bool
	Fetch  bool
}

// Action is what an operator asks for.
type Action string

// The actions.
const (
	Describe Action = "describe"
	Push     Action = "push"
	Rollback Action = "rollback"
	Export   Action = "export"
)

// InForce is the Version of a Request for the one that is in force.
const InForce = -1

// Request is what the admin API asks. A pushed file follows it.
type Request struct {
	Action   Action    `json:"action"`
	Operator string    `json:"operator,omitempty"`
	DryRun   bool      `json:"dry_run,omitempty"`
	Seen     string    `json:"seen,omitempty"`
	Version  int       `json:"version,omitempty"`
	From     time.Time `json:"from,omitzero"`
	File     string    `json:"file,omitempty"` // its name
	JSON     bool      `json:"json,omitempty"` // the form of an export
}

// Answer is what the game answers. An exported file follows it.
type Answer struct {
	Table   api.Table       `json:"table,omitzero"`
	Change  api.TableChange `json:"change,omitzero"`
	Refusal *Refusal        `json:"refusal,omitempty"`
}

// Refusal is an error after which nothing has changed, with its HTTP status.
type Refusal struct {
	Status int    `json:"status"`
	Text   string `json:"text"`
}

func (r *Refusal) Error() string { return r.Text }

// Join returns the bytes of a Request or an Answer with its file: a line of JSON, and then the file.
func Join(head any, file []byte) ([]byte, error) {
	line, err := json.Marshal(head)
	return append(append(line, '\n'), file...), err
}

// Split is the inverse of Join.
func Split(joined []byte, head any) (file []byte, err error) {
	line, file, _ := bytes.Cut(joined, []byte("\n"))
	return file, json.Unmarshal(line, head)
}
