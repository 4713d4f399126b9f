// Command loss measures how far the players of examples/arena fall behind when IP packets are lost, so that TCP and
// QUIC have to recover as they would on a real path. docs/games/csharp.md has the results.
//
//	bash scripts/csharp.sh loss    # builds the arena and the players, and runs this command
//
// It needs Linux, root, /dev/net/tun and iproute2. Everything stays in a network namespace that ends with the command.
package main
