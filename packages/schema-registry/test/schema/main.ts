// Checks the compatibility verdicts of thousands of generated schema pairs against ajv and protobufjs. Part of
// `npm run test:long registry`; throws on the first pair of which the new schema does not read what the old one wrote.
import { checkJsonPairs } from './json/reads.ts'
import { checkProtoPairs } from './protobuf/reads.ts'

const PAIRS = 10_000

const checks: readonly (readonly [name: string, check: (pairs: number) => Promise<number>])[] = [
  ['JSON Schema, draft 7', pairs => checkJsonPairs(7, pairs)],
  ['JSON Schema, draft 2020-12', pairs => checkJsonPairs(2020, pairs)],
  ['Protobuf', checkProtoPairs]
]
for (const [name, check] of checks) {
  const compatible = await check(PAIRS)
  process.stdout.write(`${name}: ${PAIRS} pairs; ${compatible} differ, are compatible, and read what was written\n`)
}
