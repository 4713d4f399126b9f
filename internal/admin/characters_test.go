package admin

import "testing"

func TestCharactersNamePlayers(t *testing.T) { play(t, "characters") }
func TestPartsOfNames(t *testing.T)          { play(t, "names") }
func TestTheRoleSupport(t *testing.T)        { play(t, "support") }
func TestMaintenance(t *testing.T)           { play(t, "maintenance") }
