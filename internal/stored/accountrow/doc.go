// Package accountrow says how an account's name and ban are stored in its row. Package accounts writes these rows, and the admin API reads
// them, also while no AI runs.
package accountrow
