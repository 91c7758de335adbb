export type ScriptLanguage = 'python' | 'javascript'
export type Language = 'sql' | 'yaml' | ScriptLanguage

const statement = /^(\s|--[^\n]*\n|\/\*[^]*?\*\/)*(create|set|insert|select|with|values|execute|begin|explain|use|drop|alter|show|describe)\s/i

/** spoken detects the language of a pipeline definition in the same way as the server. */
export function spoken(text: string): Language {
  return statement.test(text) ? 'sql' : 'yaml'
}
