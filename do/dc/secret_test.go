package dc_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/do/dc"
	"github.com/otpd/otpd/internal/class/evolve"
)

func safeSchemas(t *testing.T) (marked, plain *do.Schema) {
	of := func(class any) *do.Schema {
		r := do.NewRegistry()
		require.NoError(t, r.Class(class))
		return r.Schema()
	}
	{
		type Safe struct {
			do.Object
			Pin  string                `do:"required,db,secret,default=1234"`
			Hint string                `do:"required,db"`
			Both do.Molecular          `do:"of=Pin|Hint"`
			Open do.Call[string, bool] `do:"clsend,secret,timeout=3s"`
		}
		marked = of(Safe{})
	}
	type Safe struct {
		do.Object
		Pin  string                `do:"required,db,default=1234"`
		Hint string                `do:"required,db"`
		Both do.Molecular          `do:"of=Pin|Hint"`
		Open do.Call[string, bool] `do:"clsend,timeout=3s"`
	}
	return marked, of(Safe{})
}

func secrets(s *do.Schema) (names []string) {
	for _, f := range s.Class("Safe").Fields() {
		if f.Secret {
			names = append(names, f.Name)
		}
	}
	return names
}

func TestSecretChangesNothingForClients(t *testing.T) {
	marked, plain := safeSchemas(t)
	require.Equal(t, plain.Fingerprint(), marked.Fingerprint())
	require.Equal(t, plain.Class("Safe").Fingerprint(), marked.Class("Safe").Fingerprint())
	require.Empty(t, evolve.Differences(plain, marked))
	want, err := dc.BrowserSchema(plain)
	require.NoError(t, err)
	got, err := dc.BrowserSchema(marked)
	require.NoError(t, err)
	require.Equal(t, string(want), string(got))
	// Older releases skip the comment.
	require.Equal(t, string(plain.Text()), strings.ReplaceAll(string(marked.Text()), " /* secret */", ""))
}

func TestSecretSurvivesTextsAndMerges(t *testing.T) {
	marked, plain := safeSchemas(t)
	must := func(s *do.Schema, err error) *do.Schema {
		require.NoError(t, err)
		return s
	}
	read := func(text []byte, err error) (*do.Schema, error) {
		require.NoError(t, err)
		file, err := dc.Read(dc.Source{Name: "safe.dc", Text: text})
		require.NoError(t, err)
		s, _, err := file.Schema()
		return s, err
	}
	for name, s := range map[string]*do.Schema{
		"declared":               marked,
		"parsed":                 must(do.ParseSchema(marked.Text())),
		"a .dc file":             must(read(marked.Text(), nil)),
		"for Panda3D":            must(read(dc.PandaText(marked))),
		"written by hand":        must(read([]byte(strings.ReplaceAll(string(marked.Text()), "db /* secret */", "/*secret*/ db")), nil)),
		"a new version marks it": must(evolve.Merge(plain, marked)),
		"an old version joins":   must(evolve.Merge(marked, plain)),
	} {
		require.Equal(t, []string{"Pin", "Both", "Open"}, secrets(s), name)
	}
	require.Empty(t, secrets(plain))
}

func TestSecretOnAMemberIsRefusedRatherThanIgnored(t *testing.T) {
	type Safe struct {
		do.Object
		Open do.Event[struct {
			Pin string `do:"secret"`
		}] `do:"clsend"`
	}
	require.ErrorContains(t, do.NewRegistry().Class(Safe{}), `"secret" belongs to the whole field`)
}
