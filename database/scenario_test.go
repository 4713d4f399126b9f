package database

import (
	"testing"

	"github.com/otpd/otpd/internal/test/scenario"
)

// Each file of testdata is a story.
func TestScenarios(t *testing.T) {
	scenario.Run(t, "testdata/*.txt", func(t *testing.T) func(scenario.Command) (string, error) { return newStage(t).run })
}
