package mysql

// The queries for the definition of a table require only its names, so that Server.prefetch can run them in advance.

func (t *table) tableQuery() string {
	return "SELECT t.TABLE_SCHEMA, t.TABLE_NAME, t.TABLE_TYPE, COALESCE(t.ENGINE, ''), COALESCE(t.TABLE_ROWS, 0), COALESCE(e.TRANSACTIONS, 'YES'), @@lower_case_table_names, t.TABLE_COLLATION " +
		"FROM information_schema.TABLES AS t LEFT JOIN information_schema.ENGINES AS e ON e.ENGINE = t.ENGINE WHERE t.TABLE_SCHEMA = " + text(t.schema) + " AND t.TABLE_NAME = " + text(t.bare) +
		" ORDER BY CAST(t.TABLE_NAME AS BINARY) = CAST(" + text(t.bare) + " AS BINARY) DESC LIMIT 1"
}

func (t *table) columnsQuery() string {
	return "SELECT COLUMN_NAME, LOWER(DATA_TYPE), COLUMN_TYPE, IS_NULLABLE, COLUMN_DEFAULT IS NULL AND EXTRA NOT LIKE '%auto_increment%', COALESCE(GENERATION_EXPRESSION, ''), COALESCE(CHARACTER_SET_NAME, ''), EXTRA LIKE '%VIRTUAL%', EXTRA LIKE '%auto_increment%', COALESCE(COLLATION_NAME, '') " +
		"FROM information_schema.COLUMNS" + t.where() + " ORDER BY ORDINAL_POSITION"
}

func (t *table) indexesQuery() string {
	return "SELECT INDEX_NAME, COALESCE(COLUMN_NAME, ''), SUB_PART IS NULL AND COLUMN_NAME IS NOT NULL FROM information_schema.STATISTICS" + t.where() +
		" AND NON_UNIQUE = 0 ORDER BY INDEX_NAME = 'PRIMARY' DESC, INDEX_NAME, SEQ_IN_INDEX"
}

func (t *table) foreignKeysQuery() string {
	return "SELECT CONSTRAINT_NAME, COLUMN_NAME, REFERENCED_TABLE_SCHEMA, REFERENCED_TABLE_NAME, REFERENCED_COLUMN_NAME FROM information_schema.KEY_COLUMN_USAGE " +
		"WHERE TABLE_SCHEMA = " + text(t.schema) + " AND TABLE_NAME = " + text(t.bare) + " AND REFERENCED_TABLE_NAME IS NOT NULL ORDER BY CONSTRAINT_NAME, ORDINAL_POSITION"
}

func (t *table) cascadesQuery() string {
	return "SELECT CONSTRAINT_NAME FROM information_schema.REFERENTIAL_CONSTRAINTS " +
		"WHERE CONSTRAINT_SCHEMA = " + text(t.schema) + " AND TABLE_NAME = " + text(t.bare) + " AND DELETE_RULE NOT IN ('RESTRICT', 'NO ACTION')"
}

func (t *table) createQuery() string {
	return "SHOW CREATE TABLE " + t.name
}

// named returns a table that has only its names.
func (s *Server) named(name Name) (*table, error) {
	parts, err := name.Parts()
	if err != nil {
		return nil, err
	}
	t := &table{schema: s.Database, bare: parts[len(parts)-1]}
	if len(parts) == 2 {
		t.schema = parts[0]
	}
	t.name = quote(t.schema) + "." + quote(t.bare)
	return t, nil
}
