import { javascript } from '@codemirror/lang-javascript'
import { python } from '@codemirror/lang-python'
import { SQLDialect, sql } from '@codemirror/lang-sql'
import { yaml } from '@codemirror/lang-yaml'
import type { Extension } from '@codemirror/state'
import type { Language } from './spoken'

/** Tables maps table names to column names. */
export type Tables = Record<string, readonly string[]>

const flink = SQLDialect.define({
  keywords:
    'add all alter and any array as asc between by case cast create cross cube cumulate current_timestamp define desc describe descriptor distinct drop else end enforced escape except execute exists explain extract false filter following for from full function group grouping having hop if in inner insert intersect interval into is join language lateral left like limit match_recognize materialized measures metadata natural not null on or order ordinality outer over partition partitioned pattern preceding primary key proctime qualify range rename returns right rollup row rows select session set sets show system_time table tables temporary then to top true tumble try_cast unbounded union unnest using values view views virtual watermark when where with second minute hour day month year',
  types: 'bigint binary boolean bytes char date decimal double float int integer map multiset smallint string time timestamp timestamp_ltz tinyint varbinary varchar',
  builtin: 'abs avg ceil char_length coalesce concat count date_format first_value floor greatest json_query json_value lag last_value lead least listagg lower max min mod now nullif rand rank round row_number substring sum trim upper window_end window_start window_time',
  identifierQuotes: '`',
  doubleQuotedStrings: false,
})

/** languageOf returns the syntax highlighting and completion for a language. */
export function languageOf(language: Language, tables: Tables = {}): Extension {
  if (language === 'python') return python()
  if (language === 'javascript') return javascript()
  const named = Object.keys(tables).find((t) => tables[t]?.length) // its columns are completed without a qualifier
  return language === 'yaml' ? yaml() : sql({ dialect: flink, schema: tables, upperCaseKeywords: true, ...(named && { defaultTable: named }) })
}
