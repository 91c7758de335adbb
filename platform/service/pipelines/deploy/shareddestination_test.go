package deploy

import (
	"testing"
)

func TestKeyedSinksWithOneDestinationAreFound(t *testing.T) {
	table := func(name, topic string) string {
		return "CREATE TABLE " + name + " (id INT, n INT, PRIMARY KEY (id) NOT ENFORCED) WITH ('connector' = 'topic', 'format' = 'json', 'topic' = '" + topic + "');"
	}
	script := "SET 'pipeline.name' = 'p';" + table("u", "u") + table("a", "out") + table("same", "out") + table("other", "other") +
		"INSERT INTO a SELECT * FROM u WHERE n > 2;"
	for target, want := range map[string]int{"same": 1, "other": 0, "a": 0} {
		p := revise(t, nil, script+"INSERT INTO "+target+" SELECT * FROM u WHERE n <= 2;")
		if got := sharedKeys(resultsOf(p.Graph)); len(got) != want {
			t.Errorf("second INSERT into %s: got %v, want %d", target, got, want)
		}
	}
}
