package main

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/uberdog/auth"
)

func (p *player) clan() *Clan { return client.Find[Clan](p.Repository, p.profile.Clan) }

func TestAClanIsLoadedForItsMembers(t *testing.T) {
	play(t, func(t *testing.T, w *world) {
		anna, bert := w.join("anna"), w.join("bert")
		call(anna, &anna.profile.Found, "Wolves")
		refused(bert, &bert.profile.Found, "WOLVES", "")
		for range maxPosts + 1 {
			call(anna, &anna.profile.Post, "anybody?")
		}

		id := anna.profile.Clan
		anna.logout()
		w.Advance(30 * time.Second)
		require.Nil(t, ai.Find[Clan](w.game.repo, id))

		call(bert, &bert.profile.Join, "wolves")
		require.Len(t, bert.clan().Posts, maxPosts)

		w.crash()
		anna, bert = anna.back(), bert.back()
		require.Len(t, anna.clan().Members, 2)

		call(anna, &anna.profile.Leave, none{})
		require.Equal(t, bert.id(), bert.clan().Members[0].ID)
		call(bert, &bert.profile.Leave, none{})
		refused(anna, &anna.profile.Join, "Wolves", "no clan has that name")
	})
}

func TestClanAndFriendsHearOfARenameAndADeletion(t *testing.T) {
	play(t, func(t *testing.T, w *world) {
		anna, bert := w.friends()
		call(anna, &anna.profile.Found, "Wolves")
		call(anna, &anna.profile.Post, "I lead")
		call(bert, &bert.profile.Join, "Wolves")
		call(anna, &anna.avatar.Fish, none{})

		a, err := client.UberDOG[auth.Auth](anna.Repository, auth.ID())
		require.NoError(t, err)
		call(anna, &a.SignUp, auth.Login{Name: "zoë", Password: "correct horse battery"})
		require.Equal(t, "zoë", bert.clan().Members[0].Name)
		require.NoError(t, w.RenameAccount(anna.Session().Account, "annabel"))
		w.Advance(time.Second)
		require.Equal(t, "annabel", bert.clan().Members[0].Name)
		require.Equal(t, "annabel", anna.avatar.Name)
		require.Equal(t, "annabel", call(bert, &bert.avatar.Anglers, none{})[0].Name)

		account := anna.Session().Account
		anna.logout()
		require.NoError(t, w.DeleteAccount(account))
		w.Advance(time.Second)
		require.Equal(t, []Person{{bert.id(), bert.profile.Name}}, bert.clan().Members)
		require.Empty(t, bert.clan().Posts)
		require.Empty(t, bert.profile.Friends)
	})
}
