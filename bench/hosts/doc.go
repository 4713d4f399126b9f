// Command hosts runs a cluster on several hosts, and measures what each of them pays when the world grows.
//
//	go run ./bench/hosts                  # 2, 4 and 8 hosts that all start the same program
//	go run ./bench/hosts -apart           # three more hosts: the shard's owner, its standby, and an idle bystander
//	go run ./bench/hosts -stay            # players stay at the host that they dialed, as behind a load balancer
//	go run ./bench/hosts -faults -hosts 4 # kills and cuts off hosts, and checks that nothing is lost or doubled
//	go run ./bench/hosts -restarts        # the same check while the daemons restart in turn
//
// It needs Linux, root, iproute2 and PostgreSQL's programs, and runs in the root of a checkout. The game is
// bench/realms, with the settings of otpd new.
//
// Hosts are network namespaces. The command itself moves into another one, which has the switches, the players and the
// database's port. None has a route to the outside or a name, so the kernel removes them when the command ends.
// With -restarts, hosts are addresses on loopback instead, which needs neither root nor iproute2. That run also checks
// that each map runs once and is never lost, and counts the connections to PostgreSQL.
//
// All hosts share this machine's cores, so trust counts and bytes more than CPU times. Bytes include all headers. A
// busy machine gathers more messages into a packet, which lowers them, and keeps steps from taking the bypass, which
// raises them.
package main
