package static

import (
	"errors"
	"io"
	"io/fs"
)

// file is an open file that can seek, even if its fs.FS cannot, as in a zip archive.
type file struct {
	files fs.FS
	name  string
	info  fs.FileInfo
	below fs.File

	offset int64 // where below is, if that cannot seek
	wanted int64 // where the next Read begins then
}

func open(files fs.FS, name string) (*file, error) {
	below, err := files.Open(name)
	if err != nil {
		return nil, err
	}

	info, err := below.Stat()
	if err != nil {
		return nil, errors.Join(err, below.Close())
	}
	return &file{files: files, name: name, info: info, below: below}, nil
}

// seeks reports whether seeking is cheap.
func (f *file) seeks() bool {
	_, ok := f.below.(io.Seeker)
	return ok
}

// Seek implements io.Seeker.
func (f *file) Seek(offset int64, whence int) (int64, error) {
	if seeker, ok := f.below.(io.Seeker); ok {
		return seeker.Seek(offset, whence)
	}

	switch whence {
	case io.SeekCurrent:
		offset += f.wanted
	case io.SeekEnd:
		offset += f.info.Size()
	}
	f.wanted = offset
	return offset, nil
}

// Read implements io.Reader.
func (f *file) Read(p []byte) (int, error) {
	if f.wanted != f.offset {
		if err := f.reopen(); err != nil {
			return 0, err
		}
	}

	n, err := f.below.Read(p)
	f.offset += int64(n)
	f.wanted = f.offset
	return n, err
}

// reopen reads the file again from its beginning, up to the wanted offset.
func (f *file) reopen() error {
	again, err := f.files.Open(f.name)
	if err != nil {
		return err
	}

	f.Close()
	f.below = again
	f.offset, err = io.CopyN(io.Discard, again, f.wanted)
	return err
}

// copyTo writes the whole content to w.
func (f *file) copyTo(w io.Writer) error {
	if _, err := f.Seek(0, io.SeekStart); err != nil {
		return err
	}

	_, err := io.Copy(w, f)
	return err
}

// Close closes the file. It was only read, so an error loses nothing.
func (f *file) Close() { _ = f.below.Close() }
