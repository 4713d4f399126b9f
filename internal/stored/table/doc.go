// Package table reads and writes the rows of otpd's own classes as Go structs, by requests on the bus. It needs no
// repository, so games' processes and operators' tools share it.
//
// The struct T that declares a class is the only description of its rows. It embeds do.Object directly, and all its
// other members are required db fields. Its first field is the key by which [Table.Find] and [Table.Range] look for
// rows, and has to be an indexed string.
//
// Another release may have added fields at the end of the class, or widened their limits. So reading skips unknown
// fields, and checks no limits. The database checks what is written.
package table
