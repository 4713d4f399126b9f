// Package tables has the routes by which operators push, export and take back versions of a game's tables. The routes
// check rights and write the audit log. A process of the game does the rest: see package tablestore.
package tables

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/otpd/otpd/internal/admin"
	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/internal/operator/sheet"
	"github.com/otpd/otpd/internal/operator/tablestore"
	"github.com/otpd/otpd/internal/operator/when"
)

// Subject returns the routes.
func Subject() admin.Subject {
	return admin.Subject{Title: "Tables", Routes: []admin.Route{
		{
			Method: "GET", Path: "/tables", Role: api.RoleDesigner, Handle: list,
			Summary: "The game's tables, with their columns and versions.",
		},
		{
			Method: "GET", Path: "/tables/{table}/file", Role: api.RoleDesigner, Handle: export,
			Summary: "The version in force as a CSV file. Takes `version`, and `format=json`.",
		},
		{
			Method: "POST", Path: "/tables/{table}/versions", Role: api.RoleDesigner, Handle: push,
			MaxBody: sheet.MaxFileBytes,
			Summary: "Pushes the body, a CSV or JSON file. Takes `at`, the name of the `file`, " +
				"`dry_run` for a preview, and the `seen` of a preview.",
		},
		{
			Method: "DELETE", Path: "/tables/{table}/versions/{version}", Role: api.RoleDesigner, Handle: rollback,
			Summary: "Takes a version back. Takes `dry_run` for a preview, and the `seen` of a preview.",
		},
	}}
}

func list(r *admin.Request) (any, error) {
	games, err := tablesOf(r)
	if err != nil {
		return nil, err
	}

	var all api.Tables
	for _, g := range games {
		answer, _, err := g.ask(r, tablestore.Request{Action: tablestore.Describe}, nil)
		if err != nil {
			all.Unserved = append(all.Unserved, err.Error())
			continue
		}
		all.Tables = append(all.Tables, answer.Table)
	}

	slices.SortFunc(all.Tables, func(a, b api.Table) int { return strings.Compare(a.Name, b.Name) })
	return all, nil
}

func export(r *admin.Request) (any, error) {
	r, cancel := forFile(r)
	defer cancel()

	request := tablestore.Request{Action: tablestore.Export, JSON: r.Param("format") == "json"}
	if format := r.Param("format"); !slices.Contains([]string{"", "csv", "json"}, format) {
		return nil, admin.Errorf(http.StatusBadRequest, "format: %.60q is neither csv nor json", format)
	}

	var err error
	if request.Version, err = r.Int("version", tablestore.InForce, 0, maxVersion); err != nil {
		return nil, err
	}
	table, err := tableOf(r)
	if err != nil {
		return nil, err
	}
	_, file, err := table.ask(r, request, nil)
	if err != nil {
		return nil, err
	}

	kind := "text/csv; charset=utf-8"
	if request.JSON {
		kind = "application/json"
	}
	header := r.Writer.Header()
	header.Set("Content-Type", kind)
	header.Set("Content-Length", strconv.Itoa(len(file)))
	header.Set("Cache-Control", "no-store")
	_, _ = r.Writer.Write(file) // whoever asked may be gone
	return admin.Sent{}, nil
}

const maxVersion = 1<<31 - 1

// forFile gives a request the time to move a large file over a slow line.
func forFile(r *admin.Request) (*admin.Request, func()) {
	connection, end := http.NewResponseController(r.Writer), time.Now().Add(api.BelongingsTime)
	_ = connection.SetReadDeadline(end) // a test's recorder has no deadlines
	_ = connection.SetWriteDeadline(end)
	return r.ForBelongings()
}

func push(r *admin.Request) (any, error) {
	r, cancel := forFile(r)
	defer cancel()

	request := tablestore.Request{Action: tablestore.Push}
	if name := r.Param("file"); name != "" {
		request.File = fmt.Sprintf("%.100s", strings.ToValidUTF8(path.Base(strings.ReplaceAll(name, `\`, "/")), "?"))
	}

	file, err := io.ReadAll(r.Body)
	if _, tooLong := errors.AsType[*http.MaxBytesError](err); tooLong {
		return nil, admin.Errorf(http.StatusRequestEntityTooLarge,
			"the file has more than %d MiB, which is the limit", sheet.MaxFileBytes>>20)
	} else if err != nil {
		return nil, admin.Errorf(http.StatusBadRequest, "the file has not arrived whole: %v", err)
	}

	if at := r.Param("at"); at != "" {
		if request.From, err = when.Future(at, r.Server.Director.Now().UTC()); err != nil {
			return nil, admin.Errorf(http.StatusBadRequest, "at: %v", err)
		}
	}
	return change(r, request, file)
}

func rollback(r *admin.Request) (any, error) {
	version, err := r.Int("version", 0, 0, maxVersion)
	if err != nil {
		return nil, err
	}
	return change(r, tablestore.Request{Action: tablestore.Rollback, Version: version}, nil)
}

// change has the game preview or apply a push or a rollback.
func change(r *admin.Request, request tablestore.Request, file []byte) (any, error) {
	table, err := tableOf(r)
	if err != nil {
		return nil, err
	}

	request.Operator, request.Seen = r.Operator.Name, r.Param("seen")
	if text := r.Param("dry_run"); text != "" {
		if request.DryRun, err = strconv.ParseBool(text); err != nil {
			return nil, admin.Errorf(http.StatusBadRequest, "dry_run: %.60q is neither true nor false", text)
		}
	}

	var answer tablestore.Answer
	if request.DryRun {
		answer, _, err = table.ask(r, request, file)
		return answer.Change, err
	}

	entry := admin.Change{Action: "table " + string(request.Action), Target: table.name, New: factsOf(request, nil)}
	err = r.Audit(entry, func(c *admin.Change) error {
		if answer, _, err = table.ask(r, request, file); err != nil {
			return err
		}
		if !answer.Change.Applied {
			return admin.Unchanged("the table has these rows already")
		}

		c.Old, c.New = facts{Version: &answer.Change.Old}, factsOf(request, &answer.Change)
		return nil
	})
	return answer.Change, err
}

// facts is what the audit log says of a change.
type facts struct {
	Version   *int      `json:"version,omitempty"`
	TakenBack int       `json:"taken_back,omitempty"`
	File      string    `json:"file,omitempty"`
	From      time.Time `json:"from,omitzero"`

	Added   int      `json:"added,omitempty"`
	Removed int      `json:"removed,omitempty"`
	Changed int      `json:"changed,omitempty"`
	First   []string `json:"first,omitempty"` // of the changes
}

// factsOf describes a request, and its result unless that is nil.
func factsOf(request tablestore.Request, result *api.TableChange) facts {
	const listed = 20

	f := facts{TakenBack: request.Version, File: request.File, From: request.From}
	if result == nil {
		return f
	}

	d := result.Diff
	f.Version, f.From = &result.New, result.From
	f.Added, f.Removed, f.Changed = d.Added, d.Removed, d.Changed
	for _, row := range d.Rows[:min(listed, len(d.Rows))] {
		f.First = append(f.First, fmt.Sprintf("%.200s", row))
	}
	return f
}
