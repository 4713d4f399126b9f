package main

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
)

// This file is not part of a new game.
func TestDeployedSchemaIsTheTemplates(t *testing.T) {
	classes := do.NewRegistry()
	require.NoError(t, new(game).classes(classes))
	text, err := os.ReadFile("deployed.dc")
	require.NoError(t, err)
	require.Equal(t, string(classes.Schema().Text()), string(text), "run: go run . --print-schema > deployed.dc")
}
