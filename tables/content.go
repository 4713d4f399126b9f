package tables

import (
	"crypto/sha256"
	"encoding/base64"
	"hash/crc32"
	"math/bits"
	"slices"
	"unsafe"

	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/internal/operator/sheet"
)

// content has the rows of one version. It is immutable.
type content[K Key, T any] struct {
	sheet *sheet.Sheet
	flat  bool // a copy of a row shares nothing with the row
	rows  []T
	index map[K]int

	// What clients get. Both are empty if the table has no columns for them.
	names []string
	pages map[string]page[K, T]
}

// contentOf makes the content of the sheet that read returns. It takes long, and runs outside of the loop.
func (t *Table[K, T]) contentOf(read func(*sheet.Layout) (*sheet.Sheet, error)) (*content[K, T], error) {
	layout, err := t.layout()
	if err != nil {
		return nil, err
	}
	s, err := read(layout)
	if err != nil {
		return nil, err
	}

	n := len(s.Rows)
	c := &content[K, T]{sheet: s, flat: s.IsFlat(), rows: make([]T, n), index: make(map[K]int, n)}
	for i := range c.rows {
		c.decode(i, &c.rows[i])
		c.index[keyOf[K](&c.rows[i])] = i
	}
	if err := c.validate(); err != nil {
		return nil, err
	}

	if s.Columns[0].Shown {
		c.cutPages()
	}
	return c, nil
}

// unpack makes the content of a stored version.
func (t *Table[K, T]) unpack(packed []byte) (*content[K, T], error) {
	return t.contentOf(func(l *sheet.Layout) (*sheet.Sheet, error) { return l.Unpack(packed) })
}

// keyOf returns the first member of a row, whose type layoutOf has checked.
func keyOf[K Key, T any](row *T) K { return *(*K)(unsafe.Pointer(row)) }

func (c *content[K, T]) decode(i int, into *T) {
	_, _ = c.sheet.Codec.Decode(unsafe.Pointer(into), c.sheet.Rows[i].Data) // each cell was checked
}

// row returns a copy of a row that the game may keep and change.
func (c *content[K, T]) row(i int) T {
	if c.flat {
		return c.rows[i]
	}

	var row T
	c.decode(i, &row)
	return row
}

// validate calls the game's method Validate, if there is one.
func (c *content[K, T]) validate() error {
	if _, ok := any(new(T)).(validator[K, T]); !ok {
		return nil
	}

	all := make(map[K]T, len(c.rows))
	for key, i := range c.index {
		all[key] = c.row(i)
	}

	var problems sheet.Problems
	for i := range c.rows {
		if err := any(new(c.row(i))).(validator[K, T]).Validate(all); err != nil {
			problems.Add(api.TableProblem{Row: c.sheet.Rows[i].Number, Text: err.Error()})
		}
	}
	return problems.Err()
}

// Clients download a table in pages, which are named by a hash of what clients see of them. A page ends after a row
// whose key has a certain checksum. So a row that is added or removed changes one page, and does not shift the others.
const (
	usualPages   = 32
	minPageRows  = 256       // on average
	maxPageBytes = 512 << 10 // and one more row, which is still less than a value may have
)

func (c *content[K, T]) cutPages() {
	pageRows := max(minPageRows, uint32(1)<<bits.Len(uint(len(c.rows)/usualPages)))
	c.pages = map[string]page[K, T]{}

	var columns []byte // a page has another name if the same bytes mean something else
	for _, column := range c.sheet.Columns {
		if column.Shown {
			columns = append(columns, column.Name+" "+column.Type.String()+"\n"...)
		}
	}

	first, shown := 0, slices.Clone(columns)
	for i, row := range c.sheet.Rows {
		shown = c.appendShown(shown, row)

		atBorder := crc32.ChecksumIEEE(row.Key())%pageRows == 0
		if atBorder || len(shown) >= maxPageBytes || i == len(c.rows)-1 {
			sum := sha256.Sum256(shown)
			name := base64.RawURLEncoding.EncodeToString(sum[:12])
			c.names, c.pages[name] = append(c.names, name), c.rows[first:i+1]
			first, shown = i+1, shown[:len(columns)]
		}
	}
}

// appendShown appends the values that clients get of a row.
func (c *content[K, T]) appendShown(dst []byte, row sheet.Row) []byte {
	column := 0
	for value := range row.Values() {
		if c.sheet.Columns[column].Shown {
			dst = append(dst, value...)
		}
		column++
	}
	return append(dst, 0, 0, 0) // counts for the header of the row
}
