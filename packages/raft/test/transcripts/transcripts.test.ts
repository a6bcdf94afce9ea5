import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { replay } from './replay.ts'

// The files hold the expected output. `REWRITE=1` replaces it with the actual output; review that diff.
const DIRECTORY = new URL('../../testdata/', import.meta.url)

for (const name of readdirSync(DIRECTORY)) {
  test(name, () => {
    const file = new URL(name, DIRECTORY)
    const transcript = readFileSync(file, 'utf8')
    const actual = replay(transcript)
    if (process.env['REWRITE'] === '1') writeFileSync(file, actual)
    else expect(actual).toBe(transcript)
  })
}
