package kafka

import (
	"context"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/format"
	formats "github.com/weirstream/weir/platform/record/format/all"
	"github.com/weirstream/weir/platform/record/format/jsonsample"
)

// sampleColumns infers columns from the earliest JSON records, in partition order. It commits no offsets.
func sampleColumns(ctx context.Context, env connector.Env, v connector.Values) ([]jsonsample.Column, error) {
	cfg, err := sourceConfig(env, v)
	if err != nil {
		return nil, err
	}
	cfg.Schema, cfg.Start, cfg.Group, cfg.Bounded, cfg.OnDataLost = schema.Raw(), Start{Kind: Earliest}, "", true, connector.SkipLoss
	decoder, err := formats.NewDecoder("raw", cfg.Schema, format.Options{})
	if err != nil {
		return nil, err
	}
	cfg.NewDecoder = func() format.Decoder { return decoder } // only one reader is open at a time
	source, err := openTopics(cfg)
	if err != nil {
		return nil, err
	}
	defer source.Close()
	partitions, err := source.Splits(ctx)
	var sample jsonsample.Sample
	for i := 0; err == nil && i < len(partitions) && !sample.Full(); i++ {
		err = samplePartition(ctx, source, partitions[i], &sample)
	}
	if err != nil {
		return nil, err
	}
	return sample.Columns()
}

func samplePartition(ctx context.Context, source connector.Source, partition connector.Split, sample *jsonsample.Sample) error {
	r, err := source.Open(ctx, partition, nil)
	if err != nil {
		return err
	}
	defer r.Close()
	for !sample.Full() {
		fetch, err := r.Next(ctx)
		if connector.AtEnd(err) {
			break
		}
		if err != nil {
			return err
		}
		if b := fetch.Batch; b != nil {
			values := &b.Columns[schema.Raw().Index("value")]
			for row := range b.Len() {
				sample.Add(values.BytesAt(row))
			}
			b.Release()
		}
	}
	return nil
}
