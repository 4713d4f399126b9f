package main

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestOnlyAFailureAfterTheLoginsIsALoss(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := &players{count: 1, entered: map[int]bool{0: true}}
		p.fail(errors.New("the server was busy"))

		wave, err := p.await()
		require.NoError(t, err)
		require.Equal(t, 1, wave.Failures)

		lost := errors.New("ejected")
		time.AfterFunc(time.Second, func() { p.fail(lost) })
		require.ErrorIs(t, p.awaitLoss(), lost)
	})
}

func TestAWaveFailsUnlessAllComeIn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := &players{count: 2, entered: map[int]bool{0: true}}

		_, err := p.await()
		require.ErrorContains(t, err, "1 of 2 came in")
	})
}
