// Package paymentrow finds the receipts of payments in a game's schema. A game declares that class itself, as
// docs/games/outside.md shows, so it is known by the recipe's names.
package paymentrow

import "github.com/otpd/otpd/do"

// The names of the class, and of its field with the provider's id of the order.
const (
	ClassName = "Receipt"
	KeyName   = "Payment"
)

// Class returns the class of the receipts, or nil if a game has none.
func Class(schema *do.Schema) *do.Class {
	class := schema.Class(ClassName)
	if class == nil || class.FieldByName(KeyName) == nil {
		return nil
	}
	return class
}
