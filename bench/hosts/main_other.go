//go:build !linux

package main

import "log"

func main() { log.Fatal("hosts runs on Linux only") }
