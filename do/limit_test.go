package do_test

import (
	"testing"

	. "github.com/otpd/otpd/do"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/fields"
)

type seats struct {
	Object
	Seats map[string]uint32 `do:"required,db,limit"`
}

// Programs of the first release do not know the keyword limit: in a schema's text it stands in what they take for a comment.
func TestLimitIsInTheSchema(t *testing.T) {
	r := NewRegistry()
	require.NoError(t, r.Class(seats{}))
	text := r.Schema().Text()
	require.Contains(t, string(text), "Seats required db /*! limit */;")
	s, err := ParseSchema(text)
	require.NoError(t, err)
	require.Equal(t, r.Schema().Fingerprint(), s.Fingerprint())
	require.Equal(t, "Seats", s.Classes()[0].Marked(fields.Limit).Name)
}

// A limit for a class that does not exist would limit nothing, and nobody would notice.
func TestLimitNamesAClass(t *testing.T) {
	s, err := ParseSchema([]byte(`dclass Player { }; dclass Room { blob Seats required /*! limit */; //! type="map uint32" default="{\"Player\": 2}"
	};`))
	require.NoError(t, err)
	f := s.Class("Room").Marked(fields.Limit)
	seats := func(class string) []byte {
		return fields.AppendUint(fields.AppendString(fields.AppendMapHeader(nil, 1), class), 40)
	}
	require.NoError(t, f.Check(seats("Player")))
	err = f.Check(seats("Playr"))
	require.ErrorIs(t, err, fields.ErrRange)
	require.ErrorContains(t, err, "the class Playr, which does not exist")
	require.NoError(t, f.CheckForm(seats("Playr")), "the class may be newer than the receiver's schema")

	_, err = ParseSchema([]byte(`dclass Room { blob Seats required /*! limit */; //! type="map uint32" default="{\"Playr\": 2}"
	};`))
	require.ErrorIs(t, err, ErrSchema)
	require.ErrorContains(t, err, "field Seats")
}
