// Package belongings finds, exports and restores the stored objects of one account. The Auth UberDOG, the admin API and
// the commands that read a backup share it, so that all of them mean the same objects.
//
// The rules:
//
//   - A row belongs to the account that its field Account names. The game may list others, or leave some out.
//   - So does each persistent object inside of these, at any depth, unless it names an account itself.
//   - A restore keeps the ids. So it never makes a second copy of an object, and repeating it changes nothing.
//   - Messages to these objects are exported and deleted with them, and never restored.
//   - So are their scores on leaderboards.
//   - Their hooks are messages, too. A deletion waits for OnBeforeErase, and keeps notes so that it sends each once.
//   - Receipts of payments are only exported.
//   - A restore is one bundle: steps for the objects in memory, and writes with versions for the other rows.
//   - The things on a map are restored in the same way, by zone or id. Many of them take several bundles.
//
// The package only sends requests and waits for their answers, so nothing is left to clean up if its process dies.
package belongings
