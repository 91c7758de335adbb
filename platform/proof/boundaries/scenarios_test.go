package boundaries

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/proof/boundaries/sample"
	"github.com/weirstream/weir/platform/proof/metamorphic/model"
	"github.com/weirstream/weir/platform/record/batch"
)

// scenario generates what surrounds the values: layouts, schema versions, envelopes, keys, constraints and invalid records.
type scenario struct {
	name  string
	suite suite
	// rounds is the number of cases per seed. Without the flag -seeds, a tenth of them run.
	rounds int
	run    func(*testing.T, sample.Generator)
}

var scenarios = []scenario{
	{"csv layouts", quick, 200, csvLayouts(readDirectly)},
	{"csv without a delimiter", quick, 30, csvWithoutDelimiter},
	{"json layouts", quick, 200, jsonLayouts(readDirectly)},
	{"text values", quick, 10, textValues},
	{"text lines", nightly, 30, textLines},
	{"truncated files", nightly, 30, truncatedFiles},
	{"foreign files", full, 20, foreignFiles},
	{"misnamed fields", nightly, 10, misnamedFields},
	{"avro evolution", quick, 200, avroEvolution},
	{"protobuf evolution", quick, 40, protobufEvolution},
	{"protobuf presence in topics", quick, 10, protobufPresence(weirTopic)},
	{"protobuf presence in nats", nightly, 5, protobufPresence(natsStream)},
	{"protobuf presence in kafka", nightly, 5, protobufPresence(kafkaTopic)},
	{"empty records in topics", quick, 10, emptyRecords(weirTopic)},
	{"empty records in kafka", nightly, 10, emptyRecords(kafkaTopic)},
	{"empty deletes in topics", quick, 1, emptyDeletes(weirTopic)},
	{"empty deletes in kafka", nightly, 4, emptyDeletes(kafkaTopic)},
	{"arrow types", nightly, 30, arrowTypes},
	{"changelogs", quick, 200, changelogs(inMemory)},
	{"http polling", nightly, 6, httpPolling},
	{"http events", nightly, 30, httpEvents},
	{"http rejections", nightly, 10, httpRejections},
	{"sqlite constraints", nightly, 1, constraints(sqliteTable, sqliteConstraints)},
	{"sqlite upserts", nightly, 5, upserts(sqliteTable)},
	{"iceberg upserts", nightly, 5, upserts(icebergTable)},
	{"iceberg promotions", nightly, 10, icebergPromotions},

	{"postgres constraints", nightly, 1, constraints(postgresTable, postgresConstraints)},
	{"postgres upserts", nightly, 5, upserts(postgresTable)},
	{"postgres widening", nightly, 1, widening(postgresTable, "ALTER TABLE %s ALTER c1 TYPE %s")},
	{"postgres floats", nightly, 1, manyFloats(postgresTable)},
	{"mysql floats", nightly, 1, manyFloats(mysqlTable)},
	{"mysql constraints", nightly, 1, constraints(mysqlTable, slices.Concat(mysqlConstraints, mysqlIndexes))},
	{"mysql single-byte character sets", nightly, 1, mysqlSingleBytes},
	{"mysql upserts", nightly, 5, upserts(mysqlTable)},
	{"mysql widening", nightly, 1, widening(mysqlTable, "ALTER TABLE %s MODIFY c1 %s")},

	{"sql csv layouts", nightly, 20, csvLayouts(readWithSQL)},
	{"sql json layouts", nightly, 5, jsonLayouts(readWithSQL)},
	{"sql changelogs", nightly, 10, changelogs(inFiles)},
	{"sql near keys", nightly, 2, nearKeys},
	{"sql shell", nightly, 1, shellOutput},
	{"sql created tables", nightly, 1, createdTables},
	{"sql topic inference", nightly, 10, topicInference},
	{"sql topic records", nightly, 10, recordLayouts(publishToTopic, false)},
	{"sql kafka subjects", nightly, 1, inferredSubjects},
	{"sql avro enums", full, 1, enumsInFiles},
	{"sql kafka records", nightly, 15, recordLayouts(publishToKafka, true)},
	{"sql kafka changelogs", nightly, 10, changelogs(inKafka)},
}

func TestScenarios(t *testing.T) {
	for _, s := range scenarios {
		t.Run(strings.ReplaceAll(s.name, " ", "-"), func(t *testing.T) {
			t.Parallel()
			if *nightlySeeds == 0 {
				s.rounds = max(s.rounds/10, 1)
			}
			eachSeed(t, s.suite, func(t *testing.T, g sample.Generator) {
				for i := 0; i < s.rounds && !t.Failed(); i++ {
					s.run(t, g)
				}
			})
		})
	}
}

// expect checks that an outcome has exactly the given rows, in any order, and a number of dead letters.
func (out outcome) expect(t *testing.T, input any, rows []model.Row, rejected int) {
	t.Helper()
	surplus := map[string]int{}
	for _, row := range out.rows {
		surplus[model.Text(row)]++
	}
	for _, row := range rows {
		surplus[model.Text(row)]--
	}
	var differences []string
	for row, n := range surplus {
		if n != 0 {
			differences = append(differences, fmt.Sprintf("\n%.300s: %+d", row, n))
		}
	}
	if out.err != nil || len(differences) > 0 || len(out.rejected) != rejected {
		t.Errorf("%.2000s\nerror: %v\n%d dead letters, want %d: %.500q%s", fmt.Sprint(input), out.err, len(out.rejected), rejected, distinct(out.rejected), distinct(differences))
	}
}

// materialize replaces the rows of an outcome with the result of its changelog. With a key, each change replaces or deletes a row.
func (out outcome) materialize(key ...int) outcome {
	out.rows = nil
	for _, c := range out.changes {
		at := slices.IndexFunc(out.rows, func(row model.Row) bool {
			if key != nil {
				return model.Key(row.Pick(key)) == model.Key(c.Row.Pick(key))
			}
			return batch.TakesBack(c.Kind) && model.Key(row) == model.Key(c.Row)
		})
		if at >= 0 {
			out.rows = slices.Delete(out.rows, at, at+1)
		}
		if !batch.TakesBack(c.Kind) {
			out.rows = append(out.rows, c.Row)
		} else if at < 0 && key == nil {
			out.err = fmt.Errorf("the retraction %s matches no row", model.Text(c.Row))
		}
	}
	return out
}

// reader returns some columns of the final contents of a bounded source.
type reader func(t *testing.T, e endpoint, tb *table, columns []int) outcome

func readDirectly(t *testing.T, e endpoint, tb *table, columns []int) outcome {
	out := e.read(t, tb.schema(), untilEnd)
	out.rows = pick(out.rows, columns...)
	return out
}

// someColumns returns a random projection. A query only notices invalid values in the columns that it reads.
func someColumns(g sample.Generator, tb *table, withFirst bool) []int {
	columns := g.Perm(len(tb.weir))[:1+g.IntN(len(tb.weir))]
	if texts := slices.DeleteFunc(slices.Clone(columns), func(i int) bool { return !sample.IsText(tb.weir[i]) }); len(texts) > 0 && g.OneIn(2) {
		columns = texts // any field is valid in these
	}
	if withFirst && !slices.Contains(columns, 0) {
		return append(columns, 0)
	}
	return columns
}

// insertRandomly inserts an item at a random index, not before from.
func insertRandomly[T any](g sample.Generator, items []T, from int, item T) []T {
	return slices.Insert(items, from+g.IntN(len(items)-from+1), item)
}
