package commands

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/otpd/otpd/internal/daemon/printable"
	"github.com/otpd/otpd/internal/operator/api"
)

const (
	// exportSilence is how long a daemon may send nothing of an export.
	exportSilence = answerTime + api.BelongingsTime
	// exportProgress is after how many elements of a list the command reports its progress.
	exportProgress = 50_000
)

// printExport prints an export while it arrives.
func (c *Client) printExport(ctx context.Context, r request, indented bool) error {
	if check, ok := r.body.(laterBody); ok {
		if _, err := check(ctx, c); err != nil {
			return err
		}
	}

	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	silence := time.AfterFunc(exportSilence, cancel)
	defer silence.Stop()

	resp, err := c.send(ctx, http.MethodGet, r.path, nil)
	if err != nil {
		return err
	}
	defer func() { _ = resp.Body.Close() }()

	if err := copyJSON(os.Stdout, watchedReader{resp.Body, silence}, indented); err != nil {
		return fmt.Errorf("the export is incomplete, so repeat it (otpd audit may have the cause): %w", err)
	}
	return nil
}

// watchedReader starts a timer again at each read.
type watchedReader struct {
	io.Reader
	silence *time.Timer
}

func (r watchedReader) Read(p []byte) (int, error) {
	r.silence.Reset(exportSilence)
	return r.Reader.Read(p)
}

// jsonCopier holds only one element of an export's long lists at a time.
type jsonCopier struct {
	in       *json.Decoder
	out      *bufio.Writer
	indented bool
}

// copyJSON copies an export, and escapes what a terminal would obey. After an error, the output is no valid JSON.
func copyJSON(to io.Writer, from io.Reader, indented bool) error {
	c := jsonCopier{json.NewDecoder(from), bufio.NewWriter(to), indented}
	if err := c.each(0, c.member); err != nil {
		return err
	}

	fmt.Fprintln(c.out)
	return c.out.Flush()
}

// each copies the brackets and commas of an object or a list, and calls element for what is between them.
func (c *jsonCopier) each(depth int, element func() error) error {
	if err := c.bracket(); err != nil {
		return err
	}

	separator := ""
	for c.in.More() {
		fmt.Fprint(c.out, separator, c.newline(depth+1))
		separator = ","
		if err := element(); err != nil {
			return err
		}
	}

	if separator != "" {
		fmt.Fprint(c.out, c.newline(depth))
	}
	return c.bracket()
}

func (c *jsonCopier) bracket() error {
	token, err := c.in.Token()
	if err != nil {
		return err
	}
	if _, ok := token.(json.Delim); !ok {
		return fmt.Errorf("the answer has a %T in the place of an object or a list", token)
	}

	_, err = fmt.Fprint(c.out, token)
	return err
}

func (c *jsonCopier) member() error {
	name, err := c.in.Token()
	if err != nil {
		return err
	}
	fmt.Fprintf(c.out, "%q:", name)
	if c.indented {
		fmt.Fprint(c.out, " ")
	}
	if name != "ledger" && name != "objects" {
		return c.value(1)
	}

	n := 0
	return c.each(1, func() error {
		n++
		if n%exportProgress == 0 {
			Notef("%s: %d exported so far", name, n)
		}
		return c.value(2)
	})
}

func (c *jsonCopier) value(depth int) error {
	var value json.RawMessage
	if err := c.in.Decode(&value); err != nil {
		return err
	}

	if c.indented {
		var lines bytes.Buffer
		if err := json.Indent(&lines, value, strings.Repeat("  ", depth), "  "); err != nil {
			return err
		}
		value = lines.Bytes()
	}

	_, err := c.out.WriteString(printable.JSON(string(value)))
	return err
}

func (c *jsonCopier) newline(depth int) string {
	if !c.indented {
		return ""
	}
	return "\n" + strings.Repeat("  ", depth)
}
