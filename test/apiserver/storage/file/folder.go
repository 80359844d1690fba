// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package file

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
)

const (
	logPrefix      = "log-"
	snapshotPrefix = "snap-"
)

func segmentName(seq uint64) string  { return fmt.Sprintf("%s%016x", logPrefix, seq) }
func snapshotName(rev uint64) string { return fmt.Sprintf("%s%016x", snapshotPrefix, rev) }

// numberInName returns the number in a file name that consists of prefix and 16 hexadecimal digits.
func numberInName(name, prefix string) (uint64, bool) {
	digits, ok := strings.CutPrefix(name, prefix)
	if !ok || len(digits) != 16 {
		return 0, false
	}
	var n uint64
	if _, err := fmt.Sscanf(digits, "%016x", &n); err != nil || fmt.Sprintf("%016x", n) != digits {
		return 0, false
	}
	return n, true
}

// files lists the store's files in a folder.
type files struct {
	segments   []uint64 // sequence numbers of the log segments, ascending
	snapshots  []uint64 // revisions of the snapshots, ascending
	incomplete []string // names of files that were still being written when the process ended
}

// listFiles returns the files in dir that belong to a store.
func listFiles(fs fileSystem, dir string) (files, error) {
	var f files
	names, err := fs.Names(dir)
	for _, name := range names {
		base, incomplete := strings.CutSuffix(name, ".tmp")
		seq, isSegment := numberInName(base, logPrefix)
		rev, isSnapshot := numberInName(base, snapshotPrefix)
		switch {
		case incomplete && (isSegment || isSnapshot):
			f.incomplete = append(f.incomplete, name)
		case isSegment:
			f.segments = append(f.segments, seq)
		case isSnapshot:
			f.snapshots = append(f.snapshots, rev)
		}
	}
	slices.Sort(f.segments)
	slices.Sort(f.snapshots)
	return f, err
}

// firstSegment returns the index of the segment that contains the first write after revision rev. It passes over damaged
// headers, so that the segments before them can be read: whoever reads on from the result finds the damage.
func (f *files) firstSegment(fs fileSystem, dir string, rev int64) (int, error) {
	damage := &CorruptError{File: filepath.Join(dir, segmentName(1)),
		Reason: fmt.Sprintf("the part of the log that follows revision %d is missing", rev)}
	for i := len(f.segments) - 1; i >= 0; i-- {
		name := filepath.Join(dir, segmentName(f.segments[i]))
		file, err := fs.Open(name, false)
		if err != nil {
			return 0, err
		}
		head, err := readFileHeader(file, name, segmentMagic)
		file.Close()
		if corrupt, ok := errors.AsType[*CorruptError](err); ok {
			damage = corrupt
			continue
		}
		if err != nil {
			return 0, err
		}
		if head.rev <= rev {
			return i, nil
		}
	}
	return 0, damage
}
