package main

import (
	"fmt"
	"io"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/do/dc"
	"github.com/otpd/otpd/wire"
)

// schemaGDCmd is `otpd schema gd`.
type schemaGDCmd struct {
	Schema string `arg:"" help:"A .dc file (several with commas), a data directory, a database's address, or a join URL."`
	Name   string `default:"Game" help:"The class_name of the script, which is the client's node."`
	Prefix string `help:"Text in front of each class and struct, if the project has a class_name of its own such as Player."`
}

// Run prints the script.
func (c schemaGDCmd) Run(out io.Writer, notices noticeWriter) error {
	s, files, err := loadSchema(c.Schema, notices)
	if err != nil {
		return fmt.Errorf("schema gd: %w", err)
	}
	options := dc.GDScriptOptions{Name: c.Name, Prefix: c.Prefix}
	if files != nil {
		options.Names = files.TypeNames()
	}
	source, err := gdScript(s, options)
	if err != nil {
		return fmt.Errorf("schema gd: %w", err)
	}
	_, err = out.Write(source)
	return err
}

// gdScript is dc.GDScript with the protocol's codes and reasons.
func gdScript(s *do.Schema, o dc.GDScriptOptions) ([]byte, error) {
	for _, code := range wire.Codes()[1:] {
		o.Codes = append(o.Codes, dc.GDScriptConstant{Name: code.Name(), Doc: code.String(), Value: int(code)})
	}
	for _, r := range wire.Reasons() {
		o.Reasons = append(o.Reasons, dc.GDScriptConstant{Name: r.Name, Doc: r.Text, Value: int(r.Reason)})
	}
	return dc.GDScript(s, o)
}
