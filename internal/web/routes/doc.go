// Package routes carries HTTP requests from the players' port to the handlers of a game, wherever that runs.
//
// Each daemon has a [Gateway], and each AI process a [Server]. Both are participants of their own on the bus, so
// requests never pass through a game's loop, and a game in a daemon's process takes the same path as any other.
//
//   - A Server announces its patterns when they change and when it joins. Gateways also ask for them each second.
//   - A Server lives for as long as its channel is subscribed. It takes a new channel each time that it joins.
//   - A Gateway keeps the patterns of a Server that has ended, and answers them with 503, until another one with the
//     same name has announced its own.
//   - A request goes to one Server, once. If that ends or is late, the client gets 503, and decides whether to repeat.
package routes
