// A setting that nothing reads passes every test of its parsing, so each one needs a test of its effect.
import fs from 'node:fs'
import path from 'node:path'
import * as protocol from '@streambus/protocol'
import { expect, test } from 'vitest'
import { GROUP_CONFIGS } from '../../src/config/group-schema.ts'
import { SETTINGS } from '../../src/config/schema.ts'
import { TOPIC_SETTINGS } from '../../src/config/topic-schema.ts'

const ROOT = path.join(import.meta.dirname, '../../../..')
const PARSING_TESTS = 'packages/broker/test/config/*'

test('every setting is named by a test outside the tests of parsing, unless it is documented to have no effect', () => {
  const files = fs.globSync(['packages/*/test/**/*.test.ts', 'tests/**/*.test.ts'], {
    cwd: ROOT,
    exclude: [PARSING_TESTS]
  })
  const words = new Set(files.flatMap(file => fs.readFileSync(path.join(ROOT, file), 'utf8').match(/[\w.]+/g) ?? []))
  for (const [constant, value] of Object.entries(protocol))
    if (words.has(constant) && typeof value === 'string') words.add(value)
  const settings = [
    ...Object.entries(SETTINGS),
    ...[...Object.entries(TOPIC_SETTINGS), ...Object.entries(GROUP_CONFIGS)].map(
      ([name, { setting }]) => [name, setting] as const
    )
  ]
  const untested = settings.filter(([name, { doc }]) => !words.has(name) && !doc.startsWith('No effect:'))
  expect(untested.map(([name]) => name)).toEqual([])
})
