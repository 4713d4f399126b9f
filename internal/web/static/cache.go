package static

import (
	"bytes"
	"crypto/sha256"
	byteorder "encoding/binary"
	"encoding/hex"
	"errors"
	"hash/crc32"
	"io"
	"net/http"
	"sync"
	"time"

	"github.com/klauspost/compress/gzip"
)

const (
	// maxCompressed is the memory for compressed files. Those that do not fit are sent as they are.
	maxCompressed = 256 << 20
	// maxEntries bounds the cache where a file has many names, as on a disk that ignores case.
	maxEntries = 1 << 17
	// keepTime is how long a file stays in the cache without a request. It may have been deleted.
	keepTime = 24 * time.Hour
	// minCompressed is the size below which compression saves no packet.
	minCompressed = 512
)

// cache has what is expensive to find out about files. It is safe for concurrent use.
type cache struct {
	compressing sync.Mutex // held for a large file, so that visitors take only one core from the game

	mu sync.Mutex
	// Guarded by mu.
	entries map[string]*entry
	room    int64 // bytes that are left for compressed files
	swept   time.Time
}

// entry is what is known about one version of a file.
type entry struct {
	version version

	mu sync.Mutex // held while the file is read, so that a crowd reads it once
	// Guarded by mu, and read-only once it is set.
	description

	zipOnce sync.Once
	zipped  []byte // Set under zipOnce. nil: the file is sent as it is

	// Guarded by the cache's mu.
	used    time.Time
	charged int64 // bytes of the cache's room
}

// version tells whether a file has changed.
type version struct {
	size, modified int64
	small          description // of a small file, which a game may generate, and rewrite with the same size and date
}

// description is what the content of a file says.
type description struct {
	digest  string
	sniffed string // its Content-Type

	checksum trailer // what a gzip file with this content ends with
	end      trailer // what this file ends with
}

func newCache() *cache {
	return &cache{entries: map[string]*entry{}, room: maxCompressed}
}

// lookup returns the entry of a file that was just opened.
func (c *cache) lookup(f *file) (_ *entry, err error) {
	v := version{size: f.info.Size(), modified: f.info.ModTime().UnixNano()}
	if v.size <= smallFile {
		v.small, err = describe(f)
		if err != nil {
			return nil, err
		}
	}

	e := c.entry(f.name, v, time.Now())
	e.mu.Lock()
	defer e.mu.Unlock()

	if e.digest == "" {
		e.description, err = describe(f)
	}
	return e, err
}

// entry returns the entry for a version of a file, which replaces that of any other version.
func (c *cache) entry(name string, v version, now time.Time) *entry {
	c.mu.Lock()
	defer c.mu.Unlock()

	if full := len(c.entries) >= maxEntries; full || now.Sub(c.swept) > keepTime {
		c.swept = now
		for other, e := range c.entries {
			if full || now.Sub(e.used) > keepTime {
				c.forget(other)
			}
		}
	}

	e := c.entries[name]
	if e == nil || e.version != v {
		c.forget(name)
		e = &entry{version: v, description: v.small}
		c.entries[name] = e
	}
	e.used = now
	return e
}

// forget is called with mu held.
func (c *cache) forget(name string) {
	if e := c.entries[name]; e != nil {
		c.room += e.charged
		delete(c.entries, name)
	}
}

// describe reads a file that was just opened.
func describe(f *file) (description, error) {
	const sniffLength = 512

	var d description
	sum, crc := sha256.New(), crc32.NewIEEE()
	all := io.MultiWriter(sum, crc, &d.end)
	head, err := io.ReadAll(io.TeeReader(io.LimitReader(f, sniffLength), all))
	if err != nil {
		return description{}, err
	}

	if _, err := io.Copy(all, f); err != nil {
		return description{}, err
	}

	d.digest = hex.EncodeToString(sum.Sum(nil)[:16])
	d.sniffed = http.DetectContentType(head)
	byteorder.LittleEndian.PutUint32(d.checksum[:4], crc.Sum32())
	byteorder.LittleEndian.PutUint32(d.checksum[4:], uint32(f.info.Size()))
	return d, nil
}

// compressed returns the file of an entry in gzip, or nil if that saves little or there is no room for it.
func (c *cache) compressed(e *entry, f *file) []byte {
	e.zipOnce.Do(func() {
		size := e.version.size
		if size < minCompressed || size > maxCompressed {
			return
		}

		if size > 16*smallFile {
			c.compressing.Lock()
			defer c.compressing.Unlock()
		}

		var zipped bytes.Buffer
		w := gzip.NewWriter(&zipped)
		err := f.copyTo(w)
		err = errors.Join(err, w.Close())
		if err == nil && int64(zipped.Len()) <= size-size/10 {
			c.keep(f.name, e, bytes.Clone(zipped.Bytes()))
		}
	})
	return e.zipped
}

// keep gives an entry its compressed file, if it is still in the cache and there is room.
func (c *cache) keep(name string, e *entry, zipped []byte) {
	c.mu.Lock()
	defer c.mu.Unlock()

	if size := int64(len(zipped)); c.entries[name] == e && size <= c.room {
		c.room -= size
		e.charged = size
		e.zipped = zipped
	}
}
