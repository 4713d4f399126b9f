package tables

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"sync"
	"unsafe"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/admin"
	"github.com/otpd/otpd/internal/operator/tablestore"
	"github.com/otpd/otpd/wire"
)

// served is the UberDOG of a table.
type served struct {
	name    string // of the table if a request has named it, and otherwise of its class
	id      do.ID
	operate *do.Field
}

// tablesOf returns the tables of the world's schema. That keeps those of earlier releases, too.
func tablesOf(r *admin.Request) ([]served, error) {
	schema, err := r.Server.Schema(r.Context())
	if err != nil {
		return nil, err
	}

	var all []served
	for _, b := range schema.UberDOGs() {
		if tablestore.IsTable(schema, b) {
			all = append(all, served{b.Class, b.ID, schema.Class(b.Class).FieldByName(tablestore.OperateField)})
		}
	}
	return all, nil
}

// tableOf returns the table that the path names.
func tableOf(r *admin.Request) (served, error) {
	all, err := tablesOf(r)
	if err != nil {
		return served{}, err
	}

	name := strings.ToLower(r.Param("table"))
	i := slices.IndexFunc(all, func(t served) bool { return t.id == tablestore.ID(name) })
	if i < 0 {
		return served{}, admin.Errorf(http.StatusNotFound,
			"the game has no table %.70q: otpd table list shows them", name)
	}
	return served{name, all[i].id, all[i].operate}, nil
}

// ask sends a request with its file to a process of the game, and returns the answer with its file.
func (t served) ask(
	r *admin.Request, request tablestore.Request, file []byte,
) (answer tablestore.Answer, _ []byte, _ error) {
	joined, err := tablestore.Join(request, file)
	if err != nil {
		return answer, nil, err
	}

	joined, err = t.exchange(r.Context(), r.Bus(), joined)
	if errors.Is(err, wire.CodeNoObject) || errors.Is(err, wire.CodeNoAI) {
		return answer, nil, admin.Errorf(http.StatusServiceUnavailable,
			"no running process of the game has the table %s", t.name)
	}
	if err != nil {
		return answer, nil, fmt.Errorf("table %s: %w", t.name, err)
	}

	if file, err = tablestore.Split(joined, &answer); err != nil {
		return answer, nil, err
	}
	if refusal := answer.Refusal; refusal != nil {
		return answer, nil, admin.Errorf(refusal.Status, "%s", refusal.Text)
	}
	return answer, file, nil
}

// exchange moves a request and its answer in pieces.
func (t served) exchange(ctx context.Context, bus *admin.Bus, request []byte) (answer []byte, err error) {
	var got tablestore.Piece
	sent := tablestore.Piece{Ticket: rand.Uint64()}
	for data := range slices.Chunk(request, tablestore.PieceBytes) {
		sent.Data, sent.More = data, int(sent.Offset)+len(data) < len(request)
		if got, err = t.call(ctx, bus, sent); err != nil {
			return nil, err
		}
		sent.Offset += uint32(len(data))
	}

	for answer = got.Data; got.More; answer = append(answer, got.Data...) {
		next := tablestore.Piece{Ticket: sent.Ticket, Offset: uint32(len(answer)), Fetch: true}
		if got, err = t.call(ctx, bus, next); err != nil {
			return nil, err
		}
	}
	return answer, nil
}

var pieceCodec = sync.OnceValues(func() (*fields.Codec, error) {
	rt := reflect.TypeFor[tablestore.Piece]()
	t, err := fields.TypeOf(rt, fields.Tag{})
	if err != nil {
		return nil, err
	}
	return fields.CodecOf(rt, t)
})

func (t served) call(ctx context.Context, bus *admin.Bus, sent tablestore.Piece) (got tablestore.Piece, _ error) {
	codec, err := pieceCodec()
	if err != nil {
		return got, err
	}

	result, err := bus.Call(ctx, do.UberDOG(t.id), t.operate, codec.Append(nil, unsafe.Pointer(&sent)))
	if err != nil {
		return got, err
	}
	_, err = codec.Decode(unsafe.Pointer(&got), result)
	return got, err
}
