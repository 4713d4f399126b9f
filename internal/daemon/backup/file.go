package backup

import (
	"archive/zip"
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/otpd/otpd/internal/sys/userfile"
)

// ErrDamaged says that a backup or a database is not as it was written.
var ErrDamaged = errors.New("it is damaged")

// The folders of the archive.
const (
	DataFolder     = "data"
	SettingsFolder = "settings"
)

const (
	format       = 1
	manifestName = "backup.json"
	maxArchive   = 256 << 20 // bytes of its unpacked files, which are held in memory
)

// Manifest describes a backup.
type Manifest struct {
	Format  int       `json:"format"`
	Release string    `json:"release"` // of otpd
	World   string    `json:"world"`
	Time    time.Time `json:"time"`
	Regular bool      `json:"regular"` // a daemon has made it, and may remove it
	Size    int64     `json:"size"`    // of the database
	SHA256  string    `json:"sha256"`  // of the database
}

// File is a backup. A database that another program has copied is one, too, whose Manifest has only a Size.
type File struct {
	Manifest
	Postgres bool
	Files    map[string][]byte // by their paths in the archive

	contents io.ReaderAt
}

// wrongFiles says what to do with a file of a certain format.
var wrongFiles = map[userfile.Format]string{
	userfile.PostgresSQL: "load it into a new database with psql, and use that one",
	userfile.SQLiteSQL:   "load it into a new file with sqlite3, and pass that one",
	userfile.Gzip:        "unpack it first",
	userfile.Zstd:        "unpack it first",
	userfile.Zip:         "unpack it first",
	userfile.RichText:    "save it as plain text",
}

// Misfit says what a file is, and what to do with it, if people are known to take such files for a backup.
func Misfit(head []byte) string {
	format := userfile.FormatOf(head)
	if advice, ok := wrongFiles[format]; ok {
		return string(format) + ": " + advice
	}
	return ""
}

// Open reads the backup at a path. It stays readable until closeFile, also if the process becomes another user.
func Open(path string) (f *File, closeFile func(), err error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil, nil, errors.Unwrap(err) // the caller names the file
	}
	if !info.Mode().IsRegular() {
		return nil, nil, errors.New("it is not a file")
	}

	file, err := os.Open(path)
	if err != nil {
		return nil, nil, errors.Unwrap(err)
	}
	closeFile = func() { _ = file.Close() } // nothing was written

	if f, err = Read(file, info.Size()); err != nil {
		closeFile()
		return nil, nil, err
	}
	return f, closeFile, nil
}

// Read reads a backup except for its database, which CopyDatabase checks.
func Read(contents io.ReaderAt, size int64) (*File, error) {
	head := make([]byte, 100)
	if _, err := contents.ReadAt(head, 0); err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	f := &File{Manifest: Manifest{Size: size}, Postgres: bytes.HasPrefix(head, []byte("PGDMP")), contents: contents}

	switch isSQLite := bytes.HasPrefix(head, []byte("SQLite format 3\x00")); {
	case size == 0:
		return nil, errors.New("it is empty")
	case !isSQLite && !f.Postgres:
		return nil, explainWrongFile(head)
	case isSQLite && size == sqliteSize(head):
		return f, nil
	}

	archive, err := zip.NewReader(contents, size)
	switch {
	case errors.Is(err, zip.ErrFormat) && f.Postgres: // pg_restore notices if more than the archive is missing
		return f, nil
	case err != nil:
		return nil, fmt.Errorf("%w: its end is missing or changed", ErrDamaged)
	}

	if err := f.readArchive(archive); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	if f.Format != format {
		return nil, fmt.Errorf("it was made by otpd %q: use that release", f.Release)
	}
	if f.Size <= 0 || f.Size > size || f.SHA256 == "" {
		return nil, fmt.Errorf("%w: a part of it is missing", ErrDamaged)
	}
	return f, nil
}

func explainWrongFile(head []byte) error {
	if what := Misfit(head); what != "" {
		return errors.New("it is " + what)
	}
	if bytes.HasPrefix(head, []byte("\xff\xfe")) {
		return errors.New("it is UTF-16 text, as > writes it in PowerShell: copy the backup again, with scp")
	}
	if bytes.HasPrefix(head, []byte("age-encryption")) {
		return errors.New("it is encrypted: restore it by its s3:// URL, or decrypt it with the program age first")
	}
	return errors.New("it is not a backup, or its beginning is damaged")
}

// sqliteSize returns the size that the header of a database states: https://www.sqlite.org/fileformat.html.
func sqliteSize(head []byte) int64 {
	page := int64(binary.BigEndian.Uint16(head[16:]))
	if page == 1 {
		page = 1 << 16
	}
	return page * int64(binary.BigEndian.Uint32(head[28:]))
}

func (f *File) readArchive(archive *zip.Reader) error {
	f.Files = map[string][]byte{}
	room := uint64(maxArchive)

	for _, entry := range archive.File {
		if _, err := filepath.Localize(entry.Name); err != nil || entry.UncompressedSize64 > room {
			return fmt.Errorf("it cannot have the file %q", entry.Name)
		}
		room -= entry.UncompressedSize64

		contents, err := fs.ReadFile(archive, entry.Name) // which compares the file's size and checksum
		if err != nil {
			return err
		}
		f.Files[entry.Name] = contents
	}

	manifest := f.Files[manifestName]
	delete(f.Files, manifestName)
	return json.Unmarshal(manifest, &f.Manifest)
}

// writeArchive writes what follows the database.
func (f *File) writeArchive(w io.Writer) error {
	manifest, err := json.MarshalIndent(f.Manifest, "", "  ")
	if err != nil {
		return err
	}
	files := map[string][]byte{manifestName: manifest}
	maps.Copy(files, f.Files)

	archive := zip.NewWriter(w)
	archive.SetOffset(f.Size)
	for _, name := range slices.Sorted(maps.Keys(files)) {
		header := &zip.FileHeader{Name: name, Modified: f.Time}
		header.SetMode(0o600)

		entry, err := archive.CreateHeader(header)
		if err != nil {
			return err
		}
		if _, err := entry.Write(files[name]); err != nil {
			return err
		}
	}
	return archive.Close()
}

// Database returns the SQLite file or the dump, without checking it.
func (f *File) Database() io.Reader { return io.NewSectionReader(f.contents, 0, f.Size) }

// CopyDatabase writes the database to w, and then returns ErrDamaged if its checksum is wrong.
func (f *File) CopyDatabase(ctx context.Context, w io.Writer) error {
	sum, err := checksum(ctx, io.TeeReader(f.Database(), w))
	if err == nil && f.SHA256 != "" && sum != f.SHA256 {
		return fmt.Errorf("%w: its checksum is wrong", ErrDamaged)
	}
	return err
}

// Verify reads a whole backup, and returns the size of its file. It does not move the file's offset.
func Verify(ctx context.Context, file *os.File) (size int64, err error) {
	info, err := file.Stat()
	if err != nil {
		return 0, err
	}

	f, err := Read(file, info.Size())
	if err != nil {
		return 0, err
	}
	return info.Size(), f.CopyDatabase(ctx, io.Discard)
}

func checksum(ctx context.Context, r io.Reader) (string, error) {
	hash := sha256.New()
	for ctx.Err() == nil {
		_, err := io.CopyN(hash, r, stepSize)
		if errors.Is(err, io.EOF) {
			return hex.EncodeToString(hash.Sum(nil)), nil
		}
		if err != nil {
			return "", err
		}
	}
	return "", ctx.Err()
}
