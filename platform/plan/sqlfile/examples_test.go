package sqlfile

import (
	"encoding/json"
	"testing"

	connectors "github.com/weirstream/weir/platform/connectors/all"
)

// The examples on the connectors page are valid SQL.
func TestConnectorExamplesAreValid(t *testing.T) {
	seen := 0
	for _, kind := range connectors.Kinds() {
		c, err := connectors.Find(kind)
		if err != nil {
			t.Fatal(err)
		}
		if c.Example == "" {
			continue
		}
		seen++
		if _, problems := Parse(kind, c.Example, nil); len(problems) > 0 {
			t.Errorf("%s: %v", kind, problems)
		}
	}
	if seen < 2 {
		t.Errorf("only %d connectors have an example", seen)
	}
}

// The rows of a partitioned table contain the partition columns, unlike files in partition directories.
func TestAnIcebergTableIsPartitionedByItsColumns(t *testing.T) {
	const text = `CREATE TABLE made (n INT, city STRING) WITH ('connector' = 'datagen');
CREATE TABLE lake (n INT, city STRING, day STRING) PARTITIONED BY (day, city) WITH ('connector' = 'iceberg', 'path' = 's3://lake/t/', 'region' = 'eu-north-1');
INSERT INTO lake SELECT n, city, 'monday' FROM made;`
	s, problems := Parse("lake", text, nil)
	if len(problems) > 0 {
		t.Fatal(problems)
	}
	var options map[string]string
	if err := json.Unmarshal(s.File.Sinks[0].Options, &options); err != nil {
		t.Fatal(err)
	}
	if options["partition"] != "day;city" || options["path"] != "s3://lake/t/" {
		t.Errorf("%v", options)
	}
}

// One table is written by a query and read by another, so it has options for both.
func TestATableThatIsWrittenMayHaveOptionsForReading(t *testing.T) {
	const text = `CREATE TABLE seen (n BIGINT) WITH (
  'connector' = 'kafka', 'properties.bootstrap.servers' = 'k:9092', 'topic' = 'seen', 'format' = 'json',
  'properties.group.id' = 'g', 'scan.startup.mode' = 'group-offsets', 'sink.delivery-guarantee' = 'at-least-once'
);
INSERT INTO seen SELECT n + 1 FROM seen;`
	if _, problems := Parse("seen", text, nil); len(problems) > 0 {
		t.Error(problems)
	}
}
