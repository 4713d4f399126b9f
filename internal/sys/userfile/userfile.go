// Package userfile reads the text files that a user names, within a size limit for each kind of file. So a backup that
// is passed by mistake gets an error that says what it is, and does not fill the memory of a server.
//
// It returns the bytes as they are, and imports only the standard library. Package textfile also decodes them.
package userfile

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"os"
	"strconv"
)

// Kind is a purpose for which a file is read.
type Kind struct {
	Name string // with its article, for errors
	Max  int64  // bytes
	Hint string // what to do about a text that is too large; may be empty
}

// The kinds of files. docs/games/limits.md states their limits.
var (
	Config      = Kind{Name: "a configuration file", Max: 1 << 20}
	Join        = Kind{Name: "a join file", Max: 1 << 20}
	Certificate = Kind{Name: "a certificate or key", Max: 4 << 20}
	Schema      = Kind{Name: "a schema", Max: 16 << 20}
	Script      = Kind{Name: "a script", Max: 64 << 20}

	// Export has room for the 64 MiB that a restore sends, with indentation. An export's ledger has no limit, but a
	// restore does not need it.
	Export = Kind{
		Name: "an export", Max: 1 << 30,
		Hint: `remove its members "ledger" and "set_aside", which a restore ignores`,
	}
)

// ErrWrongFile is matched by the errors about a file that cannot be of its kind, because it is too large or no text.
var ErrWrongFile = errors.New("wrong file")

type wrongFileError struct{ error }

func (wrongFileError) Is(target error) bool { return target == ErrWrongFile }

// Read returns the contents of a file. It reads only the beginning of a file that is too large or no text. A pipe or a
// device has no size, so it is read up to the limit. A pipe has the same contents each time.
func Read(path string, kind Kind) ([]byte, error) {
	info, err := os.Stat(path)
	switch {
	case err != nil: // read reports it
	case info.IsDir():
		return nil, wrongFileError{fmt.Errorf("%s cannot be %s: it is a directory", path, kind.Name)}
	case info.Mode()&fs.ModeNamedPipe != 0:
		return pipes.read(info, func() ([]byte, error) { return read(path, kind) })
	}
	return read(path, kind)
}

func read(path string, kind Kind) ([]byte, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer func() { _ = file.Close() }() // nothing was written

	info, err := file.Stat()
	if err != nil {
		return nil, err
	}

	in := bufio.NewReader(io.LimitReader(file, kind.Max+1))
	head, err := in.Peek(HeadSize)
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}

	format := FormatOf(head)
	if info.Size() > kind.Max {
		return nil, kind.tooLarge(path, mebibytes(info.Size()), format)
	}
	if format.isNoPlainText() {
		return nil, wrongFileError{fmt.Errorf("%s cannot be %s: it is %s", path, kind.Name, format)}
	}

	contents := bytes.NewBuffer(make([]byte, 0, info.Size()+bytes.MinRead))
	if _, err := contents.ReadFrom(in); err != nil {
		return nil, err
	}
	if int64(contents.Len()) > kind.Max {
		return nil, kind.tooLarge(path, "more than "+mebibytes(kind.Max), format)
	}
	return contents.Bytes(), nil
}

func (k Kind) tooLarge(path, size string, format Format) error {
	text := fmt.Sprintf("%s has %s, but %s may have at most %s", path, size, k.Name, mebibytes(k.Max))
	switch {
	case format != "":
		text += "; it is " + string(format)
	case k.Hint != "":
		text += "; " + k.Hint
	}
	return wrongFileError{errors.New(text)}
}

// mebibytes rounds up, so that a size just above a limit does not look like the limit.
func mebibytes(size int64) string {
	return strconv.FormatFloat(math.Ceil(float64(size)/(1<<20)*10)/10, 'f', -1, 64) + " MiB"
}
