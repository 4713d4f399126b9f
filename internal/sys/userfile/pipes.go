package userfile

import (
	"bytes"
	"io/fs"
	"os"
	"slices"
	"sync"
)

// pipes has the contents of the pipes that this process has read. A pipe can be read only once, but a daemon reads its
// configuration again, and an AI its join file. The second read would find nothing, or wait for ever.
var pipes pipeContents

type pipeContents struct {
	mu  sync.Mutex
	all []pipe
}

type pipe struct {
	info     fs.FileInfo
	contents func() ([]byte, error)
}

// read returns the contents of a pipe. It calls first only if the pipe has not been read yet.
func (c *pipeContents) read(info fs.FileInfo, first func() ([]byte, error)) ([]byte, error) {
	c.mu.Lock()
	i := slices.IndexFunc(c.all, func(p pipe) bool { return os.SameFile(p.info, info) })
	if i < 0 {
		i = len(c.all)
		c.all = append(c.all, pipe{info, sync.OnceValues(first)})
	}
	contents := c.all[i].contents
	c.mu.Unlock()

	text, err := contents()
	return bytes.Clone(text), err
}
