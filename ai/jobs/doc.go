// Package jobs runs work outside of the world that must not be lost, such as a request to a service. An AI adds a named
// job with arguments, and some process of the cluster runs it, at least once, whatever crashes meanwhile. Goods inside
// the world travel by message instead, which takes effect exactly once: see
// https://github.com/otpd/otpd/blob/main/docs/games/messages.md.
//
//	added, err := jobs.Add(ctx, repo, "welcome", account.String(), Email{To: address})
//
// When Add returns without error, the job is in the cluster's database. Its name and key are unique there, so after an unknown outcome
// Add can simply be repeated. A process that runs such jobs has a worker:
//
//	w, err := jobs.NewWorker(repo, jobs.Config{})
//	err = jobs.Handle(w, "welcome", jobs.Policy{}, func(ctx context.Context, t jobs.Task, e Email) error { ... })
//	w.Start()
//
// [Insert] adds a job together with a handler's other changes, and [AddAt] adds one for later. [Move], [Schedule] and
// [Cancel] change one that exists, and [Repeat] makes one run periodically.
//
// # At least once
//
// To take a job, a worker writes its id and the end of its lease into the job's row, and extends the lease while the handler runs. If
// the worker dies, the lease ends and another worker takes the job. If the handler fails, the job is repeated after a random pause whose
// mean doubles each time. After the policy's number of attempts the job has failed, and waits for a person ([List], [Retry]). The death
// of a worker counts as an attempt. A conflict does not, if the run has saved, sent and offloaded nothing, up to 70
// times in a row.
//
// So a handler may run twice, possibly at the same time, and has to be idempotent. Give a service the job's key, by
// which it can recognize a repeat. If the handler changes stored fields, store the result and the fact that it is there
// in the same transaction:
//
//	if shift > a.PaidShift {
//		a.Gold += wage
//		a.PaidShift = shift
//		err = a.Commit(ctx)
//	}
//
// When a handler returns nil, the job is done for good, so its effects must be durable by then: use Commit and not Save. The unsent
// changes of a failing handler are undone, as in every handler.
//
// Workers compare the times in rows with their own clocks, which must agree to well within a lease.
//
// # Order
//
// Jobs of a name begin approximately in the order in which they are due, several at once. There is no guarantee.
package jobs
