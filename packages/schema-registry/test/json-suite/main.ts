// `npm run test:long json-schema -- DIR`: validates a checkout of JSON-Schema-Test-Suite.
// The external schemas of a test are passed as references; nothing is fetched.
import fs from 'node:fs'
import path from 'node:path'
import { exitWithUsage, parseOptions } from '../../../../tools/script-options.ts'
import { jsonFormat } from '../../src/schema/json/format.ts'
import { isObject, type Json, parseJson, writeJson } from '../../src/schema/json-text.ts'

/** By the number with which the suite names each draft. */
const DRAFTS = {
  4: 'http://json-schema.org/draft-04/schema#',
  6: 'http://json-schema.org/draft-06/schema#',
  7: 'http://json-schema.org/draft-07/schema#',
  2019: 'https://json-schema.org/draft/2019-09/schema',
  2020: 'https://json-schema.org/draft/2020-12/schema'
}
const SHARE_MIN = 0.995

interface Group {
  readonly description: string
  readonly compatibility?: string
  readonly tags?: readonly string[]
  readonly schema: Json
  readonly externalSchemas?: Readonly<Record<string, Json>>
  readonly tests: readonly { readonly description: string; readonly data: Json; readonly valid: boolean }[]
}

const print = (line: string): boolean => process.stdout.write(`${line}\n`)
const USAGE = `usage: npm run test:long json-schema -- DIR

  DIR  a checkout of https://github.com/json-schema-org/JSON-Schema-Test-Suite`

const [home = '.'] = parseOptions(USAGE, { allowPositionals: true }).positionals
const folder = path.join(home, 'validation/tests')
if (!fs.existsSync(folder)) exitWithUsage(USAGE, `${home} is not a current checkout of the test suite`)
const format = jsonFormat()

/** In `=3,7,<=2020`, `=3` is a single draft, `7` opens a range of drafts, and `<=2020` closes it. */
function appliesTo({ compatibility = '0' }: Group, draft: number): boolean {
  const ranges = compatibility.matchAll(/(?<!<)=(\d+)|(?:(\d+),)?<=(\d+)|(\d+)/g)
  return ranges.some(([, only, first, last, from]) => {
    return draft >= Number(only ?? first ?? from ?? 0) && draft <= Number(only ?? last ?? Infinity)
  })
}

/** A schema that cannot be registered gets no verdict, which counts as wrong. */
function verdicts({ schema, externalSchemas = {}, tests }: Group, $schema: string): (boolean | string)[] {
  const references = new Map(Object.entries(externalSchemas).map(([uri, each]) => [uri, writeJson(each)]))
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
  for (const file of fs.globSync('*.json', { cwd: folder })) {
    const { tests: groups } = parseJson(fs.readFileSync(path.join(folder, file), 'utf8')) as unknown as {
      tests: Group[]
    }
    for (const group of groups.filter(each => appliesTo(each, Number(draft)))) {
      // The drafts allow a validator to ignore `format`, and ours does.
      if (group.tags?.includes('format-assertion')) continue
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
