package main

import (
	"fmt"
	"io"

	"github.com/otpd/otpd/do/dc"
	"github.com/otpd/otpd/wire"
)

// schemaCSCmd is `otpd schema cs`.
type schemaCSCmd struct {
	Schema    string `arg:"" help:"A .dc file (several with commas), a data directory, a database's address, or a join URL."`
	Namespace string `default:"Game" help:"The namespace of the classes."`
}

// Run prints the source.
func (c schemaCSCmd) Run(out io.Writer, notices noticeWriter) error {
	s, files, err := loadSchema(c.Schema, notices)
	if err != nil {
		return fmt.Errorf("schema cs: %w", err)
	}
	var names map[string]string
	if files != nil {
		names = files.TypeNames()
	}
	source, err := dc.CSharp(s, c.Namespace, names)
	if err != nil {
		return fmt.Errorf("schema cs: %w", err)
	}
	const (
		head     = "    /// <summary>%s: the %s of a ServerException.</summary>\n    public static class %[2]s\n    {\n"
		constant = "        /// <summary>%s</summary>\n        public const int %s = %d;\n"
	)
	source = fmt.Appendf(source, "\nnamespace %s\n{\n", c.Namespace)
	source = fmt.Appendf(source, head, "Why a request failed", "Code")
	for _, code := range wire.Codes()[1:] {
		source = fmt.Appendf(source, constant, code.String(), code.Name(), uint16(code))
	}
	source = fmt.Appendf(append(source, "    }\n\n"...), head, "Why a session ended", "Reason")
	for _, r := range wire.Reasons() {
		source = fmt.Appendf(source, constant, r.Text, r.Name, uint16(r.Reason))
	}
	_, err = out.Write(append(source, "    }\n}\n"...))
	return err
}
