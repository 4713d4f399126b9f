package fields_test

import (
	"fmt"
	"log"

	"github.com/otpd/otpd/fields"
)

func ExampleParseTag() {
	tag, err := fields.ParseTag("required,db,broadcast,max=24")
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(tag.Keywords.Has(fields.DB), tag.Keywords.SettableBy(fields.Owns), tag.Max)
	// Output: true false 24
}
