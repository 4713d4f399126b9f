package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/database/sqldb"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/do/dc"
	"github.com/otpd/otpd/internal/class/evolve"
	"github.com/otpd/otpd/internal/daemon"
	"github.com/otpd/otpd/internal/operator/rollout"
	"github.com/otpd/otpd/internal/stored/migration"
	"github.com/otpd/otpd/wire"
)

// schemaCmd is `otpd schema`. Its commands take a schema in any of these forms: a .dc file, or several separated by commas, the
// data directory of a daemon, a postgres:// or sqlite: address, or the join URL of a running cluster.
type schemaCmd struct {
	Export schemaExportCmd `cmd:"" help:"Print a schema as canonical .dc text: of files, of a database, or of a running cluster."`
	Import schemaImportCmd `cmd:"" help:"Print the Go types of a schema."`
	TS     schemaTSCmd     `cmd:"" name:"ts" help:"Print the TypeScript types of a schema, for clients in browsers."`
	CS     schemaCSCmd     `cmd:"" name:"cs" help:"Print the C# classes of a schema, for clients in Unity and .NET."`
	GD     schemaGDCmd     `cmd:"" name:"gd" help:"Print the GDScript classes of a schema, for clients in Godot."`
	Diff   schemaDiffCmd   `cmd:"" help:"Show how two schemas differ, and what it takes to deploy the new one; exit status 1 if they are incompatible."`
	Hash   schemaHashCmd   `cmd:"" help:"Print the fingerprints of a schema, and the 32-bit hashes of Panda3D and Astron."`
}

// schemaExportCmd is `otpd schema export`.
type schemaExportCmd struct {
	Schema  string `arg:"" optional:"" help:"A .dc file (several with commas), a data directory, a database's address, or a join URL."`
	DB      string `xor:"from" placeholder:"URL" help:"The database at a postgres:// URL."`
	Data    string `xor:"from" placeholder:"DIR" help:"The SQLite database in a daemon's data directory."`
	Join    string `xor:"from" placeholder:"URL" help:"The running cluster with this join URL."`
	Panda3D bool   `name:"panda3d" help:"Write what Panda3D's own reader accepts. otpd reads it as the same schema."`
}

// Run prints the text.
func (c schemaExportCmd) Run(out io.Writer, notices noticeWriter) error {
	from := c.Schema + c.DB + c.Join
	if c.Data != "" {
		from += "sqlite:" + filepath.Join(c.Data, daemon.DatabaseFile)
	}
	if from == "" || c.Schema != "" && from != c.Schema {
		return fmt.Errorf("schema export: name one place to take the schema from: a file, --db, --data or --join: %w", daemon.ErrConfig)
	}
	return printSource(out, notices, "export", from, func(s *do.Schema, _ map[string]string) ([]byte, error) {
		if c.Panda3D {
			return dc.PandaText(s)
		}
		return s.Text(), nil
	})
}

// schemaImportCmd is `otpd schema import`.
type schemaImportCmd struct {
	Schema  string `arg:"" help:"A .dc file (several with commas), a data directory, a database's address, or a join URL."`
	Package string `default:"game" help:"The package's name."`
}

// errGo is the error of import if Go cannot declare the whole schema.
var errGo = errors.New("schema import: the printed types are not the whole schema")

// Run prints the source.
func (c schemaImportCmd) Run(out io.Writer, notices noticeWriter) error {
	var problems []string
	err := printSource(out, notices, "import", c.Schema, func(s *do.Schema, names map[string]string) (source []byte, err error) {
		source, problems, err = dc.GoSource(s, c.Package, names)
		return source, err
	})
	if err != nil || len(problems) == 0 {
		return err
	}
	fmt.Fprintln(notices, strings.Join(problems, "\n"))
	return errGo
}

// printSource prints what a command generates from a schema. generate gets the names of structs if the schema is from .dc files.
func printSource(out, notices io.Writer, command, from string, generate func(s *do.Schema, names map[string]string) ([]byte, error)) error {
	s, files, err := loadSchema(from, notices)
	if err != nil {
		return fmt.Errorf("schema %s: %w", command, err)
	}
	var names map[string]string
	if files != nil {
		names = files.TypeNames()
	}
	source, err := generate(s, names)
	if err != nil {
		return fmt.Errorf("schema %s: %w", command, err)
	}
	_, err = out.Write(source)
	return err
}

// schemaTSCmd is `otpd schema ts`.
type schemaTSCmd struct {
	Schema string `arg:"" help:"A .dc file (several with commas), a data directory, a database's address, or a join URL."`
	Strict bool   `help:"Print types that say what a client may see, set and send, with named structs and constants for codes. Use this for new games."`
}

// Run prints the module.
func (c schemaTSCmd) Run(out io.Writer, notices noticeWriter) error {
	return printSource(out, notices, "ts", c.Schema, c.module)
}

func (c schemaTSCmd) module(s *do.Schema, names map[string]string) ([]byte, error) {
	if !c.Strict {
		return dc.TypeScript(s)
	}
	source, err := dc.StrictTypeScript(s, names)
	if err != nil {
		return nil, err
	}
	source = append(source, "\n/** Why a request failed: the code of a ServerError. */\nexport const Code = {\n"...)
	for _, code := range wire.Codes()[1:] {
		source = fmt.Appendf(source, "  /** %s */\n  %s: %d,\n", code.String(), code.Name(), uint16(code))
	}
	source = append(source, "} as const\n\n/** Why a session ended: the reason of a ServerError. */\nexport const Reason = {\n"...)
	for _, r := range wire.Reasons() {
		source = fmt.Appendf(source, "  /** %s */\n  %s: %d,\n", r.Text, r.Name, uint16(r.Reason))
	}
	return append(source, "} as const\n"...), nil
}

// schemaDiffCmd is `otpd schema diff`.
type schemaDiffCmd struct {
	Old string `arg:"" help:"The older schema."`
	New string `arg:"" help:"The newer one."`
}

// Run prints the differences.
func (c schemaDiffCmd) Run(out io.Writer, notices noticeWriter) error {
	older, err := loadClasses(c.Old, notices)
	if err != nil {
		return fmt.Errorf("schema diff: %w", err)
	}
	newer, err := loadClasses(c.New, notices)
	if err != nil {
		return fmt.Errorf("schema diff: %w", err)
	}
	for _, d := range evolve.Differences(older, newer) {
		verdict := "incompatible"
		if d.Compatible {
			verdict = "compatible  "
		}
		fmt.Fprintf(out, "%s  %s\n", verdict, d.Text)
	}
	// Schemas with only compatible differences may still have no common superset.
	compat, _ := evolve.Compare(older, newer)
	_, err = evolve.Merge(older, newer)
	if err != nil {
		compat, err = evolve.Incompatible, fmt.Errorf("schema diff: %w", err)
	}
	pending := cmp.Or(migration.Pending(older, newer), strings.Join(migration.LoadingChanges(older, newer), "; "))
	if pending != "" {
		fmt.Fprintf(out, "incompatible  %s\n", pending)
		compat, err = evolve.Incompatible, cmp.Or(err, fmt.Errorf("schema diff: %w: %s", do.ErrIncompatible, pending))
	} else if database.Grown(older, newer) != nil {
		fmt.Fprintln(out, "types have grown: otpd migrate up --grow keeps all values, and programs with the old schema keep the rest")
	}
	// A schema that no database takes gets no advice, but can be compared.
	if advice, err := rollout.Advise(older, newer); err == nil && (compat != evolve.Same || len(advice.Notes) > 0) {
		fmt.Fprintln(notices, strings.Join(advice.Lines(), "\n"))
	}
	if compat == evolve.Same {
		fmt.Fprintln(out, "the schemas are the same")
		return nil
	}
	fmt.Fprintf(out, "the schemas are %s\n", compat)
	return err
}

// loadClasses is loadSchema for a comparison. It refuses an empty schema, which would be compatible with any other.
func loadClasses(from string, notices io.Writer) (*do.Schema, error) {
	s, _, err := loadSchema(from, notices)
	if err != nil {
		return nil, err
	}
	if len(s.Classes()) == 0 {
		return nil, fmt.Errorf("%s has no classes: a failed --print-schema leaves an empty file, "+
			"so print it again", from)
	}
	return s, nil
}

// schemaHashCmd is `otpd schema hash`.
type schemaHashCmd struct {
	Schema  string `arg:"" help:"A .dc file (several with commas), a data directory, a database's address, or a join URL."`
	Classes bool   `help:"Print the fingerprint of each class, too."`
}

// Run prints the fingerprints.
func (c schemaHashCmd) Run(out io.Writer, notices noticeWriter) error {
	s, files, err := loadSchema(c.Schema, notices)
	if err != nil {
		return fmt.Errorf("schema hash: %w", err)
	}
	fmt.Fprintf(out, "otpd     %x\n", s.Fingerprint())
	if files == nil {
		// The stored text is also a .dc file.
		if files, err = dc.Read(dc.Source{Name: c.Schema, Text: s.Text()}); err != nil {
			return fmt.Errorf("schema hash: %w", err)
		}
	}
	printLegacy(out, "panda3d", files.PandaHash)
	printLegacy(out, "astron", files.AstronHash)
	if c.Classes {
		for _, class := range s.Classes() {
			fmt.Fprintf(out, "class    %x  %s\n", class.Fingerprint(), class)
		}
	}
	return nil
}

// printLegacy prints a legacy hash, or why there is none.
func printLegacy(out io.Writer, whose string, hash func() (uint32, error)) {
	h, err := hash()
	if err != nil {
		fmt.Fprintf(out, "%-8s none: %v\n", whose, err)
		return
	}
	fmt.Fprintf(out, "%-8s 0x%08x\n", whose, h)
}

// schemaTimeout is how long a database or cluster may take to answer.
const schemaTimeout = 15 * time.Second

// loadSchema loads a schema in any of the forms. files is the contents of its .dc files, or nil. Notices are printed for what the
// files say and the schema cannot express.
func loadSchema(from string, notices io.Writer) (s *do.Schema, files *dc.File, err error) {
	ctx, cancel := context.WithTimeout(untilSignal(), schemaTimeout)
	defer cancel()
	info, statErr := os.Stat(from)
	switch {
	case strings.HasPrefix(from, "postgres://"), strings.HasPrefix(from, "postgresql://"), strings.HasPrefix(from, "sqlite:"):
		s, err = storedSchema(ctx, from)
	case strings.Contains(from, "://"), strings.HasPrefix(from, "file:"):
		s, err = runningSchema(ctx, from)
	case statErr == nil && info.IsDir():
		s, err = storedSchema(ctx, "sqlite:"+filepath.Join(from, daemon.DatabaseFile))
	default:
		return fileSchema(from, notices)
	}
	return s, nil, err
}

// fileSchema reads .dc files, separated by commas.
func fileSchema(paths string, notices io.Writer) (*do.Schema, *dc.File, error) {
	s, files, left, err := daemon.ReadSchema(paths)
	for _, n := range left {
		fmt.Fprintln(notices, n)
	}
	return s, files, err
}

// errNoSchema says that a database has no schema record, or does not exist.
var errNoSchema = errors.New("there is no schema yet")

// storedSchema reads the schema record of a database. It does not create the database.
func storedSchema(ctx context.Context, address string) (*do.Schema, error) {
	if path, ok := strings.CutPrefix(address, "sqlite:"); ok {
		if _, err := os.Stat(path); err != nil {
			return nil, fmt.Errorf("%w; a daemon that uses PostgreSQL has the schema there, so name the postgres:// URL", err)
		}
	}
	backend, err := sqldb.OpenAsIs(ctx, address)
	if err != nil {
		return nil, err
	}
	record, err := backend.Schema(ctx)
	if err := errors.Join(err, backend.Close()); err != nil {
		return nil, err
	}
	if record.Version == 0 {
		return nil, errNoSchema
	}
	return do.ParseSchema(record.Text)
}

// runningSchema asks a running cluster.
func runningSchema(ctx context.Context, url string) (*do.Schema, error) {
	r, err := ai.Connect(ctx, ai.Config{URL: url, Registry: do.NewRegistry(), Name: "otpd schema", Guest: true, Wait: -1, Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		return nil, err
	}
	defer r.Close()
	return r.Schema(), nil
}

// schemaCSCmd is `otpd schema cs`.
type schemaCSCmd struct {
	Schema    string `arg:"" help:"A .dc file (several with commas), a data directory, a database's address, or a join URL."`
	Namespace string `default:"Game" help:"The namespace of the classes."`
}

// Run prints the source.
func (c schemaCSCmd) Run(out io.Writer, notices noticeWriter) error {
	return printSource(out, notices, "cs", c.Schema, c.file)
}

func (c schemaCSCmd) file(s *do.Schema, names map[string]string) ([]byte, error) {
	source, err := dc.CSharp(s, c.Namespace, names)
	if err != nil {
		return nil, err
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
	return append(source, "    }\n}\n"...), nil
}

// schemaGDCmd is `otpd schema gd`.
type schemaGDCmd struct {
	Schema string `arg:"" help:"A .dc file (several with commas), a data directory, a database's address, or a join URL."`
	Name   string `default:"Game" help:"The class_name of the script, which is the client's node."`
	Prefix string `help:"Text in front of each class and struct, if the project has a class_name of its own such as Player."`
}

// Run prints the script.
func (c schemaGDCmd) Run(out io.Writer, notices noticeWriter) error {
	return printSource(out, notices, "gd", c.Schema, func(s *do.Schema, names map[string]string) ([]byte, error) {
		return gdScript(s, dc.GDScriptOptions{Name: c.Name, Prefix: c.Prefix, Names: names})
	})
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
