package database

import "maps"

var _ Numberer = (*Memory)(nil)

// CanGoBack implements Numberer: see Restore.
func (*Memory) CanGoBack() bool { return true }

// Snapshot returns a copy of all that is stored, like a replica that stops following now.
func (b *Memory) Snapshot() *Memory {
	b.mu.Lock()
	defer b.mu.Unlock()
	return &Memory{memoryData: b.clone()}
}

// Restore replaces all that is stored by a snapshot, like a failover to a replica that is behind. Epochs stay.
func (b *Memory) Restore(snapshot *Memory) {
	data := snapshot.Snapshot().memoryData
	b.mu.Lock()
	defer b.mu.Unlock()
	data.epochs, data.epoch = b.epochs, b.epoch
	b.memoryData = data
}

func (d memoryData) clone() memoryData {
	d.epochs, d.tables, d.objects = maps.Clone(d.epochs), maps.Clone(d.tables), maps.Clone(d.objects)
	d.unique, d.outcomes = maps.Clone(d.unique), maps.Clone(d.outcomes)
	for name, table := range d.tables {
		d.tables[name] = maps.Clone(table)
	}
	for id, row := range d.objects {
		d.objects[id] = row.clone()
	}
	return d
}
