package realms

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
)

func TestAuditFindsWhatIsLostOrDoubled(t *testing.T) {
	ann, bob := do.WellKnown(1), do.WellKnown(2)
	var books Books
	books.open(ann)
	books.open(bob)
	books.record(ann, bob, 1, nil)
	books.record(ann, bob, 0, errors.New("refused"))
	books.record(ann, bob, 0, client.CodeUnknown)
	books.Paid(bob)

	audit := func(spent, received, gems int64) error {
		return books.Audit([]Row{
			{ID: ann, Gold: startGold - spent, Spent: spent},
			{ID: bob, Gold: startGold + received, Gems: gems},
		})
	}
	assert.NoError(t, audit(1, 1, 1))
	assert.NoError(t, audit(2, 2, 1))
	assert.ErrorContains(t, audit(0, 0, 1), "0 coins spent")
	assert.ErrorContains(t, audit(3, 3, 1), "3 coins received")
	assert.ErrorContains(t, audit(2, 1, 1), "1999 coins instead of 2000")
	assert.ErrorContains(t, audit(1, 1, 0), "0 gems")
	assert.ErrorContains(t, audit(1, 1, 2), "2 gems")

	books.record(ann, bob, 1, nil)
	assert.ErrorContains(t, audit(1, 1, 1), "1 coins spent", "the server has forgotten an answered trade")
}
