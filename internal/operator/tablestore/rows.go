package tablestore

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/stored/table"
	"github.com/otpd/otpd/wire"
)

// TableHistory is the row with the versions of a table. Its id follows from the name.
type TableHistory struct {
	do.Object
	Name     string `do:"required,db,unique,maxlen=63"`
	Versions string `do:"required,db"` // a JSON array of Version
}

// TablePart is a row with a piece of the stored form of a version. Its id follows from its Key.
type TablePart struct {
	do.Object
	Key  string `do:"required,db,index,maxlen=100"` // table/version/part
	Data []byte `do:"required,db,secret"`
}

const (
	// partBytes is the size of the Data of a TablePart.
	partBytes = 512 << 10
	// MaxPacked is the most bytes of a version's stored form. Its transaction is a single message.
	MaxPacked = 12 << 20
)

// Register registers the classes of the rows.
func Register(r *do.Registry) error {
	return errors.Join(r.Class(TableHistory{}), r.Class(TablePart{}))
}

// Store reads and writes the rows.
type Store struct {
	bus       table.Bus
	histories table.Table[TableHistory]
	parts     table.Table[TablePart]
}

// Open returns the store of a world. ok is false if its schema lacks the classes.
func Open(schema *do.Schema, bus table.Bus) (_ *Store, ok bool) {
	histories, parts := table.ClassIn[TableHistory](schema), table.ClassIn[TablePart](schema)
	if histories == nil || parts == nil {
		return nil, false
	}
	return &Store{bus, table.Of[TableHistory](histories, bus), table.Of[TablePart](parts, bus)}, true
}

// hash returns 64 bits that follow from a key.
func hash(key string) uint64 {
	sum := sha256.Sum256([]byte("table " + key))
	return binary.BigEndian.Uint64(sum[:])
}

func rowID(key string) do.ID { return do.NewID(0, 0, hash(key)) }

func partKey(name string, v Version, part int) string {
	return fmt.Sprintf("%s/%d/%d", name, v.Number, part)
}

// History returns the versions of a table.
func (s *Store) History(ctx context.Context, name string) (History, error) {
	row, err := s.histories.Get(ctx, rowID(name))
	if row == nil {
		return History{Table: name}, err
	}
	return historyOf(row)
}

// Histories returns those of all tables that were ever pushed.
func (s *Store) Histories(ctx context.Context) ([]History, error) {
	const page = 1000 // more than any game has

	rows, err := s.histories.Range("", "~").First(ctx, page)
	if err != nil {
		return nil, err
	}

	all := make([]History, len(rows))
	for i := range rows {
		if all[i], err = historyOf(&rows[i]); err != nil {
			return nil, err
		}
	}
	return all, nil
}

func historyOf(row *table.Row[TableHistory]) (History, error) {
	h := History{Table: row.Value.Name, Revision: row.Version}
	if err := json.Unmarshal([]byte(row.Value.Versions), &h.Versions); err != nil {
		return h, fmt.Errorf("%w: the list of versions: %w", ErrDamaged, err)
	}
	return h, nil
}

// ErrDamaged is wrapped by the errors about rows that somebody has changed or removed by other means.
var ErrDamaged = errors.New("the stored table is damaged")

// Packed returns the stored form of a version.
func (s *Store) Packed(ctx context.Context, name string, v Version) ([]byte, error) {
	var packed []byte
	for part := range v.Parts {
		row, err := s.parts.Get(ctx, rowID(partKey(name, v, part)))
		if err != nil {
			return nil, err
		}
		if row != nil {
			packed = append(packed, row.Value.Data...)
		}
	}

	if sumOf(packed) != v.Sum {
		return nil, fmt.Errorf("%w: the rows of version %d are missing or changed", ErrDamaged, v.Number)
	}
	return packed, nil
}

func sumOf(packed []byte) string {
	sum := sha256.Sum256(packed)
	return hex.EncodeToString(sum[:16])
}

// Push stores a version, and completes it by its Parts and Sum. It fails with ErrChanged unless h is current.
func (s *Store) Push(ctx context.Context, h History, v *Version, packed []byte) error {
	var writes []wire.DBWrite
	for piece := range slices.Chunk(packed, partBytes) {
		key := partKey(h.Table, *v, len(writes))
		writes = append(writes, s.parts.Put(rowID(key), 0, &TablePart{Key: key, Data: piece}))
	}
	v.Parts, v.Sum = len(writes), sumOf(packed)

	next, forgotten := h.With(*v)
	for _, old := range forgotten {
		for part := range old.Parts {
			id := rowID(partKey(h.Table, old, part))

			// Removing a row that is missing would fail the transaction, and so every later push.
			exists, err := s.bus.Exists(ctx, id)
			if err != nil {
				return err
			}
			if exists {
				writes = append(writes, s.parts.Delete(id))
			}
		}
	}
	return s.Save(ctx, next, writes...)
}

// ErrChanged means that somebody else has pushed or taken back a version since the history was read.
var ErrChanged = errors.New("the table's versions have changed meanwhile")

// Save stores a history, together with other writes. It fails with ErrChanged unless its Revision is current.
func (s *Store) Save(ctx context.Context, h History, with ...wire.DBWrite) error {
	versions, err := json.Marshal(h.Versions)
	if err != nil {
		return err
	}

	head := s.histories.Put(rowID(h.Table), h.Revision, &TableHistory{Name: h.Table, Versions: string(versions)})
	err = s.bus.Commit(ctx, append([]wire.DBWrite{head}, with...)...)
	if errors.Is(err, wire.CodeConflict) || errors.Is(err, wire.CodeExists) || errors.Is(err, wire.CodeUnique) {
		return ErrChanged
	}
	return err
}
