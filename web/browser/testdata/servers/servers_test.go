// Package servers provides external systems to the console's browser tests. Each test function starts a server with
// sample data, prints its address and credentials as JSON, and stops it when standard input is closed. They are tests
// because the packages that start the servers require a testing.TB.
package servers

import (
	"encoding/json"
	"io"
	"os"
	"testing"

	"github.com/weirstream/weir/platform/connectors/kafka/kafkatest"
	"github.com/weirstream/weir/platform/connectors/mysql/mysqltest"
	"github.com/weirstream/weir/platform/connectors/postgres/postgrestest"
)

func serve(t *testing.T, address, username, password string) {
	t.Helper()
	if err := json.NewEncoder(os.Stdout).Encode(map[string]string{"address": address, "username": username, "password": password}); err != nil {
		t.Fatal(err)
	}
	if _, err := io.Copy(io.Discard, os.Stdin); err != nil {
		t.Fatal(err)
	}
}

func TestPostgres(t *testing.T) {
	defer postgrestest.Stop()
	s := postgrestest.Shared(t)
	s.Exec(t, `CREATE TABLE "buyer's" (id int PRIMARY KEY, "full name" text, "select" numeric(10, 2));
		INSERT INTO "buyer's" VALUES (1, 'Ada', 12.50), (2, '<b>Lin</b>', NULL)`)
	serve(t, s.Address(), postgrestest.Admin, postgrestest.Password)
}

func TestMySQL(t *testing.T) {
	defer mysqltest.Stop()
	s := mysqltest.Shared(t)
	s.Exec(t, "CREATE TABLE buyers (id int PRIMARY KEY, name varchar(20))")
	s.Exec(t, "INSERT INTO buyers VALUES (1, 'Ada')")
	serve(t, s.Address(), mysqltest.Admin, mysqltest.Password)
}

func TestKafka(t *testing.T) {
	defer kafkatest.Stop()
	b := kafkatest.Shared(t)
	for topic, values := range map[string][]string{
		"web.clicks": {`{"id":9007199254740993,"price":1.0,"tags":["a"]}`, `{"id":2,"user's name":"Ada","paid":true}`},
		"binary":     {"\xff\xfe"},
		"empty":      nil,
	} {
		next := func() (key, value []byte) {
			value, values = []byte(values[0]), values[1:]
			return nil, value
		}
		if err := b.Fill(t.Context(), topic, 1, len(values), next); err != nil {
			t.Fatal(err)
		}
	}
	serve(t, b.Address, "", "")
}
