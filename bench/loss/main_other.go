//go:build !linux

package main

import "log"

func main() { log.Fatal("loss runs on Linux only") }
