package fails

import (
	"os"
	"testing"
)

func TestRight(t *testing.T) { t.Log("chatter") }
func TestWrong(t *testing.T) { t.Error("the gold is gone") }

func TestCrash(t *testing.T) {
	t.Log("last words")
	os.Exit(3)
}
