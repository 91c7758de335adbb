package sqlite

import (
	"fmt"
	"strings"

	"github.com/ncruces/go-sqlite3"
)

// collisionFunction is called by an upsert that finds its key in another spelling; see database.ErrKeyCollision.
const collisionFunction = "weir_key_collision"

func (c *conn) createCollisionFunction() error {
	return c.CreateFunction(collisionFunction, 0, sqlite3.DIRECTONLY, func(result sqlite3.Context, _ ...sqlite3.Value) {
		c.collided = true
		result.ResultBool(false)
	})
}

// onConflict returns the action of an upsert with some assignments.
func (t *table) onConflict(key, set []string) string {
	var spelled []string
	for _, name := range key {
		if has(t.collated, name) {
			spelled = append(spelled, fmt.Sprintf("%[1]s = excluded.%[1]s COLLATE BINARY", quote(name)))
		}
	}
	switch {
	case spelled == nil && set == nil:
		return "NOTHING"
	case spelled == nil:
		return "UPDATE SET " + strings.Join(set, ", ")
	case set == nil:
		return fmt.Sprintf("UPDATE SET %[1]s = %[1]s WHERE CASE WHEN %s THEN false ELSE %s() END", quote(key[0]), strings.Join(spelled, " AND "), collisionFunction)
	}
	return fmt.Sprintf("UPDATE SET %s WHERE CASE WHEN %s THEN true ELSE %s() END", strings.Join(set, ", "), strings.Join(spelled, " AND "), collisionFunction)
}

// hasKey returns the condition that a column is spelled like a parameter. Its first comparison can use the column's index.
func (t *table) hasKey(column string, parameter int) string {
	condition := fmt.Sprintf("%s = ?%d", quote(column), parameter)
	if has(t.collated, column) {
		condition += " AND " + condition + " COLLATE BINARY"
	}
	return condition
}
