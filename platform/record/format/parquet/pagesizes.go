package parquet

import (
	"bufio"
	byteorder "encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"

	pq "github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/encoding/thrift"
	pqformat "github.com/parquet-go/parquet-go/format"
)

const (
	// bytesPerValue is the approximate size of a decoded number, index or offset, with its levels.
	bytesPerValue = 10
	// maxUnmeasuredValues is the size of a column chunk above which its pages are measured regardless of their encoding.
	maxUnmeasuredValues = 4 << 20
)

// reservePages reserves memory for two pages of a column, because a page is released only after the next is decoded.
func (r *rows) reservePages(l *leaf, column *pq.Column) error {
	size, err := r.largestPage(column)
	if err != nil {
		return err
	}
	if err := l.buffer.Grow(r.memory, 2*size); err != nil {
		return fmt.Errorf("a page of column %q expands to %d MiB (write the file with fewer rows per page): %w", column.Path()[0], size>>20, err)
	}
	return nil
}

// largestPage returns the decoded size of the largest page of a column chunk, or 0 if decoding cannot expand its pages
// much. Run-length and delta encodings can turn kilobytes into gigabytes, and the library allocates a whole page at once.
func (r *rows) largestPage(column *pq.Column) (largest int64, err error) {
	chunk := &r.file.Metadata().RowGroups[r.place.Block].Columns[column.Index()].MetaData
	if chunk.NumValues <= maxUnmeasuredValues && !slices.Contains(chunk.Encoding, pqformat.DeltaByteArray) {
		return 0, nil
	}
	err = r.eachPage(column, func(in *bufio.Reader, header *pqformat.PageHeader) error {
		size, err := r.decodedSize(in, header, column)
		largest = max(largest, size)
		return err
	})
	return largest, err
}

// eachPage calls consume for each page of a column chunk, with a reader that is positioned after the header.
func (r *rows) eachPage(column *pq.Column, consume func(*bufio.Reader, *pqformat.PageHeader) error) error {
	chunk := &r.file.Metadata().RowGroups[r.place.Block].Columns[column.Index()].MetaData
	start := chunk.DataPageOffset
	if chunk.DictionaryPageOffset != 0 {
		start = chunk.DictionaryPageOffset
	}
	in := bufio.NewReaderSize(io.NewSectionReader(r.file, start, chunk.TotalCompressedSize), maxReadBytes)
	headers := thrift.NewDecoder(new(thrift.CompactProtocol).NewReader(in))
	for {
		var header pqformat.PageHeader
		if err := headers.Decode(&header); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return damaged(err)
		}
		if err := consume(in, &header); err != nil {
			return err
		}
	}
}

// decodedSize consumes the page that follows a header.
func (r *rows) decodedSize(in *bufio.Reader, header *pqformat.PageHeader, column *pq.Column) (int64, error) {
	v1, v2 := &header.DataPageHeader.V, &header.DataPageHeaderV2.V
	size := int64(max(v1.NumValues, v2.NumValues)) * bytesPerValue
	if v1.Encoding != pqformat.DeltaByteArray && v2.Encoding != pqformat.DeltaByteArray {
		_, err := in.Discard(int(header.CompressedPageSize))
		return size, err
	}
	if r.memory == nil && max(size, int64(header.CompressedPageSize), int64(header.UncompressedPageSize)) > maxPageBytes {
		return 0, errPageSize
	}
	scratch := size + int64(max(header.CompressedPageSize, 0)) + int64(max(header.UncompressedPageSize, 0))
	if err := r.memory.Reserve(scratch); err != nil {
		return 0, err
	}
	defer r.memory.Release(scratch)
	page := make([]byte, header.CompressedPageSize)
	_, err := io.ReadFull(in, page)
	page = page[v2.RepetitionLevelsByteLength+v2.DefinitionLevelsByteLength:]
	if compressed := !v2.IsCompressed.Valid || v2.IsCompressed.V; err == nil && compressed {
		page, err = column.Compression().Decode(make([]byte, header.UncompressedPageSize), page)
	}
	if err != nil {
		return 0, err
	}
	for _, level := range []int{column.MaxRepetitionLevel(), column.MaxDefinitionLevel()} {
		if level > 0 && header.DataPageHeader.Valid { // version 1 compresses the levels together with the values
			const lengthBytes = 4
			page = page[lengthBytes+byteorder.LittleEndian.Uint32(page):]
		}
	}
	return size + int64(pq.DeltaByteArray.EstimateDecodeByteArraySize(page)), nil
}
