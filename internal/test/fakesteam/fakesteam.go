// Package fakesteam stands in for AuthenticateUserTicket of Steam's Web API.
//
// A valid ticket begins with the byte 0x14, and its second byte is the number of a player. The publisher has banned
// player 0xff.
package fakesteam

import (
	"encoding/hex"
	"fmt"
	"net/http"
	"strconv"
	"strings"
)

// What the fake expects in each request.
const (
	AppID    = 480
	Key      = "5EC2E75EC2E75EC2E75EC2E75EC2E700"
	Identity = "mygame"
)

// Ticket returns a valid ticket of the greatest length.
func Ticket(player byte) string { return fmt.Sprintf("14%02x", player) + strings.Repeat("0A", 2558) }

// ID returns the SteamID of a player.
func ID(player byte) string { return strconv.FormatUint(76561197960265700+uint64(player), 10) }

// Serve answers a request.
func Serve(w http.ResponseWriter, r *http.Request) {
	query := r.URL.Query()
	ticket, err := hex.DecodeString(query.Get("ticket"))
	ours := query.Get("appid") == strconv.Itoa(AppID) && query.Get("identity") == Identity

	switch {
	case r.Method != http.MethodGet || r.URL.Path != "/ISteamUserAuth/AuthenticateUserTicket/v1/":
		http.NotFound(w, r)
	case query.Get("key") != Key:
		http.Error(w, "wrong key "+query.Get("key"), http.StatusForbidden)
	case err != nil || !ours || len(ticket) < 2 || ticket[0] != 0x14:
		fmt.Fprint(w, `{"response": {"error": {"errorcode": 101, "errordesc": "Invalid ticket"}}}`)
	default:
		fmt.Fprintf(w, `{"response": {"params": {"result": "OK", "steamid": %q, "ownersteamid": %q,
			"vacbanned": false, "publisherbanned": %t}}}`, ID(ticket[1]), ID(1), ticket[1] == 0xff)
	}
}
