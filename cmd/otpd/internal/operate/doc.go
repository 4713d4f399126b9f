// Package operate has the commands that stand on the admin API, such as otpd object. Each embeds Flags, asks with a Client, and prints
// with Flags.Print: tables for people, or the API's answer with --json.
package operate
