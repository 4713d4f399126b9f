package logging

import (
	"bufio"
	"encoding/json"
	"io"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"
)

func TestALineIsWrittenBeforeTheProgramGoesOn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out strings.Builder
		logTo(&out, slog.LevelInfo, "json", false).Info("last words")
		require.Contains(t, out.String(), "last words")
	})
}

func TestAReaderThatStallsHoldsUpNobody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, w := io.Pipe()
		log := logTo(w, slog.LevelInfo, "json", false)
		const lines = 5000
		for n := range lines {
			log.Info(strings.Repeat("x", 1000), "n", n)
		}
		go func() {
			Flush(w, `{"msg":"exit"}`+"\n")
			_ = w.Close()
		}()
		var got []map[string]any
		for all := bufio.NewScanner(r); all.Scan(); {
			var line map[string]any
			require.NoError(t, json.Unmarshal(all.Bytes(), &line))
			got = append(got, line)
		}
		kept := len(got) - 2
		require.Greater(t, kept, mostQueued/1100)
		for n, line := range got[:kept] {
			require.EqualValues(t, n, line["n"])
		}
		require.EqualValues(t, lines-kept, got[kept]["lines"], "a warning counts what was dropped")
		require.Equal(t, "exit", got[kept+1]["msg"])
	})
}

func TestAProgramExitsAlthoughNobodyReadsItsLog(t *testing.T) {
	synctest.Test(t, func(*testing.T) { // it fails if Flush blocks
		w := make(unread)
		defer close(w)
		logTo(w, slog.LevelInfo, "text", false).Info("unread")
		Flush(w, "exit")
	})
}

// unread blocks writers until it is closed. Those of an io.Pipe would wait for a mutex, which stops synctest's clock.
type unread chan struct{}

func (u unread) Write([]byte) (int, error) {
	<-u
	return 0, io.ErrClosedPipe
}
