// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package file

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
)

// formatVersion is the version of the file format. It must change if older programs cannot read new files.
const formatVersion = 1

// The log and snapshots consist of frames. After a crash, a frame is complete or it does not count. Its checksum covers the
// id of the store, the checksum of the frame before, the header and the payload.
//
//	 0 magic    u32
//	 4 length   u32  of the payload
//	 8 type     u8   and three zero bytes
//	12 count    u32  of operations or entries in the payload
//	16 rev      u64  of the first operation, or of the store where there is none
//	24 time     i64  Unix nanoseconds
//	32 previous u32  checksum of the frame before it
//	36 checksum u32
const (
	frameHeaderSize = 40
	frameMagic      = 0x46574831 // "1HWF" on the disk
)

type frameType uint8

const (
	frameWrites  frameType = iota + 1 // operations, one revision each
	frameCompact                      // history was compacted to the revision in the payload
	frameClose                        // the store was closed
	frameEntries                      // versions in a snapshot
	frameEnd                          // end of a snapshot; count is the number of all its versions
)

type frame struct {
	kind    frameType
	count   uint32
	rev     int64
	time    int64
	payload []byte
	sum     uint32
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// storeID identifies a store. All checksums start with it, so that frames of another store are not valid.
type storeID [16]byte

func (id storeID) seed() uint32 { return crc32.Checksum(id[:], castagnoli) }

// startFrame returns buf with space for the header only. The caller appends the payload and calls sealFrame.
func startFrame(buf []byte) []byte { return append(buf[:0], make([]byte, frameHeaderSize)...) }

// sealFrame fills in the header and returns the checksum. previous is that of the frame before.
func sealFrame(buf []byte, kind frameType, count int, rev, time int64, seed, previous uint32) uint32 {
	le := binary.LittleEndian
	le.PutUint32(buf[0:], frameMagic)
	le.PutUint32(buf[4:], uint32(len(buf)-frameHeaderSize))
	le.PutUint32(buf[8:], uint32(kind))
	le.PutUint32(buf[12:], uint32(count))
	le.PutUint64(buf[16:], uint64(rev))
	le.PutUint64(buf[24:], uint64(time))
	le.PutUint32(buf[32:], previous)
	sum := crc32.Update(seed, castagnoli, buf[:36])
	sum = crc32.Update(sum, castagnoli, buf[frameHeaderSize:])
	le.PutUint32(buf[36:], sum)
	return sum
}

// errNoFrame is wrapped by the errors for data that is not a valid frame.
var errNoFrame = errors.New("not a frame")

// frameSize checks a header and returns the size of the frame, which must not be greater than limit.
func frameSize(header []byte, limit int64) (int64, error) {
	le := binary.LittleEndian
	if le.Uint32(header) != frameMagic {
		return 0, fmt.Errorf("%w: no magic number", errNoFrame)
	}
	if kind := le.Uint32(header[8:]); kind < uint32(frameWrites) || kind > uint32(frameEnd) {
		return 0, fmt.Errorf("%w: unknown type %d", errNoFrame, kind)
	}
	size := frameHeaderSize + int64(le.Uint32(header[4:]))
	if size > maxFrameBytes || size > limit {
		return 0, fmt.Errorf("%w: length %d exceeds the file", errNoFrame, size)
	}
	return size, nil
}

// parseFrame returns the frame in buf and the checksum of the frame before it.
func parseFrame(buf []byte, seed uint32) (frame, uint32, error) {
	le := binary.LittleEndian
	sum := crc32.Update(seed, castagnoli, buf[:36])
	sum = crc32.Update(sum, castagnoli, buf[frameHeaderSize:])
	if sum != le.Uint32(buf[36:]) {
		return frame{}, 0, fmt.Errorf("%w: checksum differs", errNoFrame)
	}
	return frame{
		kind: frameType(buf[8]), count: le.Uint32(buf[12:]),
		rev: int64(le.Uint64(buf[16:])), time: int64(le.Uint64(buf[24:])),
		payload: buf[frameHeaderSize:], sum: sum,
	}, le.Uint32(buf[32:]), nil
}

// frameReader reads one frame after the other.
type frameReader struct {
	file     io.ReaderAt
	offset   int64
	size     int64
	seed     uint32
	previous uint32
	buf      []byte
	header   [frameHeaderSize]byte
}

// next returns the next frame. Its payload is valid until the next call. If only zeroes follow, next returns io.EOF.
func (r *frameReader) next() (frame, error) {
	left := r.size - r.offset
	if left < frameHeaderSize {
		return frame{}, r.checkZeroes()
	}
	if _, err := r.file.ReadAt(r.header[:], r.offset); err != nil {
		return frame{}, err
	}
	if binary.LittleEndian.Uint32(r.header[:]) == 0 {
		return frame{}, r.checkZeroes()
	}
	size, err := frameSize(r.header[:], left)
	if err != nil {
		return frame{}, err
	}
	if int64(cap(r.buf)) < size {
		r.buf = make([]byte, size)
	}
	buf := r.buf[:size]
	if _, err := r.file.ReadAt(buf, r.offset); err != nil {
		return frame{}, err
	}
	f, previous, err := parseFrame(buf, r.seed)
	if err != nil {
		return frame{}, err
	}
	if previous != r.previous {
		return frame{}, fmt.Errorf("%w: it does not follow the frame before it", errNoFrame)
	}
	r.offset += size
	r.previous = f.sum
	return f, nil
}

// checkZeroes returns io.EOF if only zeroes follow: that is space reserved for later frames.
func (r *frameReader) checkZeroes() error {
	buf := make([]byte, min(64<<10, r.size-r.offset))
	for at := r.offset; at < r.size; {
		n := min(int64(len(buf)), r.size-at)
		if _, err := r.file.ReadAt(buf[:n], at); err != nil {
			return err
		}
		for _, b := range buf[:n] {
			if b != 0 {
				return fmt.Errorf("%w: no magic number", errNoFrame)
			}
		}
		at += n
	}
	return io.EOF
}

// hasLaterFrame reports whether buf contains a valid frame that was written after revision rev. buf is the rest of a file,
// starting with invalid data. A later frame proves that this data was once a durable frame, because the store waits for each
// frame to be durable before it writes the next. An object may contain a copy of an old frame, but not of a later one.
func hasLaterFrame(buf []byte, seed uint32, rev int64) (found bool) {
	scanFrames(buf, seed, func(f frame) bool {
		found = f.rev > rev || f.rev == rev && f.kind != frameWrites
		return !found
	})
	return found
}

// scanFrames calls yield for each valid frame in buf, whatever is between them, until yield returns false.
func scanFrames(buf []byte, seed uint32, yield func(frame) bool) {
	for at := 0; at+frameHeaderSize <= len(buf); at++ {
		if buf[at] != byte(frameMagic&0xff) {
			continue
		}
		size, err := frameSize(buf[at:], int64(len(buf)-at))
		if err != nil {
			continue
		}
		f, _, err := parseFrame(buf[at:at+int(size)], seed)
		if err != nil {
			continue
		}
		if !yield(f) {
			return
		}
		at += int(size) - 1
	}
}
