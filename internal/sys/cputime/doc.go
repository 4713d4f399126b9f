// Package cputime tells how busy this process is, and what /proc says of others.
package cputime

import (
	"os"
	"strconv"
	"strings"
	"time"
)

// Used returns the CPU time that this process has used.
func Used() time.Duration {
	program, kernel := Parts()
	return program + kernel
}

// Resident returns the bytes in memory of a process, named by its id or "self"; 0 where the system does not have /proc.
func Resident(process string) uint64 {
	return uint64(Sum("/proc/"+process+"/statm", 1)) * uint64(os.Getpagesize())
}

// Sum adds the numbers at some positions in a file of /proc. What is missing counts as 0.
func Sum(path string, positions ...int) (sum float64) {
	b, _ := os.ReadFile(path)
	words := strings.Fields(string(b))
	for _, i := range positions {
		if i < len(words) {
			n, _ := strconv.ParseFloat(words[i], 64)
			sum += n
		}
	}
	return sum
}
