// `npm run test:long json-schema -- DIR`: validates a checkout of JSON-Schema-Test-Suite.
// The suite's remote documents are read from DIR/remotes and passed as references; nothing is fetched.
import fs from 'node:fs'
import path from 'node:path'
import { exitWithUsage, parseOptions } from '../../../../tools/script-options.ts'
import { jsonFormat } from '../../src/schema/json/format.ts'
import { isObject, type Json, parseJson, writeJson } from '../../src/schema/json-text.ts'

const DRAFTS = {
  draft4: 'http://json-schema.org/draft-04/schema#',
  draft6: 'http://json-schema.org/draft-06/schema#',
  draft7: 'http://json-schema.org/draft-07/schema#',
  'draft2019-09': 'https://json-schema.org/draft/2019-09/schema',
  'draft2020-12': 'https://json-schema.org/draft/2020-12/schema'
}
const SHARE_MIN = 0.995

interface Group {
  readonly description: string
  readonly schema: Json
  readonly tests: readonly { readonly description: string; readonly data: Json; readonly valid: boolean }[]
}

const print = (line: string): boolean => process.stdout.write(`${line}\n`)
const USAGE = `usage: npm run test:long json-schema -- DIR

  DIR  a checkout of https://github.com/json-schema-org/JSON-Schema-Test-Suite`

const [home = '.'] = parseOptions(USAGE, { allowPositionals: true }).positionals
if (!fs.existsSync(path.join(home, 'remotes'))) exitWithUsage(USAGE, `${home} is not a checkout of the test suite`)
const read = (...parts: string[]): string => fs.readFileSync(path.join(home, ...parts), 'utf8')
const remotes = fs.globSync('**/*.json', { cwd: path.join(home, 'remotes') })
const references = new Map(remotes.map(file => [`http://localhost:1234/${file}`, read('remotes', file)]))
const format = jsonFormat()

/** A schema that cannot be registered gets no verdict, which counts as wrong. */
function verdicts({ schema, tests }: Group, $schema: string): (boolean | string)[] {
  try {
    const parsed = format.parse(writeJson(isObject(schema) ? { $schema, ...schema } : schema), references, true)
    return tests.map(({ data }) => {
      try {
        parsed.checkPayload(Buffer.from(writeJson(data)))
        return true
      } catch (error) {
        return (error as Error).name === 'PayloadProblem' ? false : String(error)
      }
    })
  } catch (error) {
    return tests.map(() => String(error))
  }
}

let [total, wrong] = [0, 0]
for (const [draft, uri] of Object.entries(DRAFTS)) {
  for (const file of fs.globSync('*.json', { cwd: path.join(home, 'tests', draft) })) {
    for (const group of parseJson(read('tests', draft, file)) as unknown as Group[]) {
      const found = verdicts(group, uri)
      for (const [index, { description, valid }] of group.tests.entries()) {
        total++
        if (found[index] === valid) continue
        wrong++
        print(`${draft}/${file}: ${group.description}: ${description}: ${found[index]}`)
      }
    }
  }
}
print(`${total - wrong} of ${total} verdicts are right`)
process.exitCode = total > 0 && 1 - wrong / total >= SHARE_MIN ? 0 : 1
