// Package courier sends and delivers durable messages. It is a pure core on top of a [repository.State], and reaches
// the cluster through its [Host].
//
// A durable message is a row (package messagerow). Its sender inserts it, and the transaction of its effect removes it.
// That alone makes it take effect once, however many processes try. Everything else here is about time and work.
//
// A process delivers to the objects that it runs. For each class, one process is the dispatcher. It delivers to rows,
// and tells the AIs of other objects.
//
// # Files
//
//	host.go     says what a courier needs of its AI
//	send.go     inserts the row, and tells all couriers when that is committed
//	courier.go  decides which process is the dispatcher of a class, and limits how much goes on at once
//	sweep.go    lets the dispatcher find the rows that nobody has been told of, or whose time has come
//	visit.go    finds a target, wakes its zone, and works through its messages in order
//	batch.go    runs the methods of some messages in one transaction, in memory or on the row
//	failed.go   records and counts the messages that could not be delivered
//
// Its tests play whole games, in internal/test/economy and internal/test/games.
package courier
