package worldfile

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

func replica(from, to uint64) *wire.Replica {
	r := &wire.Replica{Partitions: []do.Partition{0}, Epoch: 3}
	for n := from; n < to; n++ {
		r.Images = append(r.Images, wire.Image{Entry: wire.Entry{DO: do.WellKnown(n)}, Is: wire.ImageAlive})
	}
	return r
}

// written is a file that was ended in order.
func written(t *testing.T) (path string, text []byte) {
	dir := t.TempDir()
	path = filepath.Join(dir, "world")
	f, err := Create(path+".end", 3, Header{Cluster: do.WellKnown(7), Schema: "dclass"})
	require.NoError(t, err)
	for _, r := range []*wire.Replica{replica(1, 2502), replica(3000, 3001)} {
		require.NoError(t, f.Add(r))
	}
	require.NoError(t, f.End())
	require.NoError(t, f.Replace(path))
	text, err = os.ReadFile(path)
	require.NoError(t, err)
	return path, text
}

func TestWrittenIsRead(t *testing.T) {
	path, _ := written(t)
	c, err := Read(path)
	require.NoError(t, err)
	require.Equal(t, Header{Cluster: do.WellKnown(7), Schema: "dclass"}, c.Header)
	require.True(t, c.Ended)
	require.EqualValues(t, 3, c.Epoch)
	n := 0
	for _, r := range c.Replicas {
		n += len(r.Images)
	}
	require.Equal(t, 2502, n)
	require.NoError(t, Restamp(path, 4))
	c, err = Read(path)
	require.NoError(t, err)
	require.EqualValues(t, 4, c.Epoch)
}

// Wherever a byte is wrong, or the file is cut off, it is noticed: a file that was ended in order has its end.
func TestDamageIsNoticed(t *testing.T) {
	path, text := written(t)
	for at := 0; at < len(text); at += 997 {
		damaged := append([]byte(nil), text...)
		damaged[at] ^= 0x10
		require.NoError(t, os.WriteFile(path, damaged, 0o600))
		_, err := Read(path)
		require.Error(t, err, "byte %d", at)
		require.NoError(t, os.WriteFile(path, text[:at], 0o600))
		_, err = Read(path)
		require.Error(t, err, "%d bytes", at)
	}
}

// A daemon that was killed may have been writing. Half of its changes could be half of a transaction.
func TestTheLastChangesAreReadWholeOrNotAtAll(t *testing.T) {
	path := filepath.Join(t.TempDir(), "world")
	f, err := Create(path, 3, Header{Always: true})
	require.NoError(t, err)
	require.NoError(t, f.Add(replica(1, 2)))
	before := f.Size()
	require.NoError(t, f.Add(replica(2, 2+2*chunk+1)))
	require.NoError(t, f.Close())

	text, err := os.ReadFile(path)
	require.NoError(t, err)
	c, err := Decode(text)
	require.NoError(t, err)
	require.Len(t, c.Replicas, 4)

	for size := f.Size() - 1; size >= before; size -= 997 {
		c, err := Decode(text[:size])
		require.NoError(t, err)
		require.False(t, c.Ended)
		require.Len(t, c.Replicas, 1, "%d bytes", size)
	}
}

// Another State's record would follow one that is cut off, and make the whole file unreadable.
func TestNothingIsAddedAfterAnError(t *testing.T) {
	f, err := Create(filepath.Join(t.TempDir(), "world"), 3, Header{Always: true})
	require.NoError(t, err)
	defer f.Close()

	working := f.f
	f.f = nil
	require.Error(t, f.Add(replica(1, 2)))
	f.f = working
	require.Error(t, f.Add(replica(2, 3)))
}
