import fs from 'node:fs'
import path from 'node:path'
import { tempDir } from '@streambus/testkit'
import { beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { breakingChanges } from './breaking-changes.ts'
import { type Declarations, declarationsOf, packageDeclarations } from './declarations.ts'
import { exportLines } from './entry-points.ts'
import { readDeclarations, unlisted } from './promises.ts'
import { ROOT } from './surface.ts'
import { unneededExports } from './unneeded-exports.ts'

const TIMEOUT_MS = 60_000

function writeFiles(root: string, files: Readonly<Record<string, string>>): void {
  for (const [name, text] of Object.entries(files)) {
    fs.mkdirSync(path.dirname(path.join(root, name)), { recursive: true })
    fs.writeFileSync(path.join(root, name), text)
  }
}

describe('the package', () => {
  let current: Declarations
  beforeAll(() => {
    current = packageDeclarations(ROOT)
  }, TIMEOUT_MS)

  test('its type declarations are compatible with the released ones', () => {
    expect(breakingChanges(readDeclarations(), current)).toEqual([])
  })

  test('each new export of a workspace is public or needed by another package', () => {
    expect(unneededExports(ROOT, unlisted(exportLines(ROOT)), current)).toEqual([])
  })
})

const RELEASED = `
  interface Options { retries?: number; tls?: boolean | { ca?: string }; onJob?: (job: Job) => void }
  interface Job { id: string; state: 'new' | 'done'; parent?: Job }
  declare class Queue<Data = unknown> {
    constructor(options?: Options)
    add(delay: number | string, tags?: readonly string[]): Promise<Job[]>
    close(): void
    peek<Value = string, Key = Options>(key: Key): Value
    map<Item>(item: Item): Item
    /** @internal */ rig: number
    private secret: number
  }
  export declare class Worker {}
  export type Level = 'info' | 'warn'
  export { Queue }`

/** A text of RELEASED, its replacement, and the end of the expected message, or null for a compatible change. */
const CHANGES: readonly (readonly [string, string, string | null])[] = [
  ['retries?: number;', '', 'new(0).retries was removed'],
  ['ca?', 'authority?', 'new(0).tls.ca was removed'],
  ['retries?', 'retries', '.retries is now required'],
  ['retries?', 'name: string; retries?', '.name is now required'],
  ['close()', 'close(force: boolean)', '.close(0) is now required'],
  ['options?', 'options', 'new(0) is now required'],
  ['number | string', 'number', '.add(0) no longer includes string'],
  ['number | string', "number | '1s'", '.add(0) no longer includes string'],
  ['readonly string[]', 'string[]', 'no longer includes library ReadonlyArray'],
  ['id: string;', '', '.add()[0][0].id was removed'],
  ['id: string', 'id?: string', '.onJob(0).id is now optional'],
  ['id: string', 'id: string | null', '.id can now be null'],
  ['=> void', '=> number', '.onJob() no longer includes void'],
  ['close()', '/** @internal */ close()', '.close was removed'],
  ['constructor', 'private constructor', 'new() was removed'],
  ['Data = unknown', 'Data', 'Queue<0> is now required'],
  ['Data = unknown', 'Data extends object = object', 'Queue<0> is now constrained'],
  ['Data = unknown', 'Data = string', 'Queue<0>= no longer includes unknown'],
  ['Value = string', 'Value = string | null', '.peek<0>= can now be null'],
  ['Key = Options', 'Key = Job', '.peek<1>=.retries was removed'],
  ['declare class', 'declare abstract class', '.Queue new() was removed'],
  ['class Worker', 'abstract class Worker', '.Worker new() was removed'],
  [" | 'warn'", '', 'Level no longer includes "warn"'],
  ['export type', 'type', 'Level was removed'],
  ['export {', 'export type {', '.Queue was removed'],
  ['export {', '/** @internal */ export {', '.Queue was removed'],
  ['retries?', 'sasl?: { user: string }; retries?', null],
  ['retries?: number', 'retries?: number | string', null],
  ['close(): void', 'close(force?: boolean): number; pause(ms: number): void', null],
  ['close(): void', 'close(): void; close(ms: number): void', null],
  ['id: string', 'id: string; offset: number', null],
  ['parent?', 'parent', null],
  ["'done'", "'done' | 'failed'", null],
  ['job: Job', 'job: Job, attempt: number', null],
  ['export {', 'export type List<Item> = Item[]; export {', null],
  ['Options', 'Settings', null],
  ['map<Item>', 'map<Item = unknown>', null],
  ['rig', 'harness', null],
  ['secret', 'hidden', null]
]

describe('the comparison of declarations', () => {
  let all: Declarations
  const moduleOf = (file: string): Declarations => ({ types: all.types, exports: { queue: all.exports[file] ?? {} } })
  beforeAll(() => {
    const { path: root, remove } = tempDir('declarations')
    const changed = CHANGES.map(([from, to], index) => [`${index}.ts`, RELEASED.replaceAll(from, to)] as const)
    const sources = { 'released.ts': RELEASED, ...Object.fromEntries(changed) }
    writeFiles(root, { ...sources, 'tsconfig.json': '{"compilerOptions": {"strict": true, "lib": ["es2015"]}}' })
    const files = Object.fromEntries(Object.keys(sources).map(name => [name, path.join(root, name)]))
    all = declarationsOf(path.join(root, 'tsconfig.json'), files)
    return remove
  }, TIMEOUT_MS)

  test.for(CHANGES)('%j becomes %j: %s', change => {
    const [from, , expected] = change
    expect(RELEASED).toContain(from)
    const messages = breakingChanges(moduleOf('released.ts'), moduleOf(`${CHANGES.indexOf(change)}.ts`))
    if (expected === null) expect(messages).toEqual([])
    else expect(messages.join('\n')).toContain(expected)
  })
})

test('an export is needed only if it is public, or imported outside its workspace', () => {
  const { path: root, remove } = tempDir('exports')
  onTestFinished(remove)
  const entry = '@streambus/testkit'
  writeFiles(root, {
    'packages/testkit/test/a.ts': `import { own } from '${entry}'`,
    'packages/cli/src/a.ts': `import { unrelated } from './b.ts'\nimport { named as other } from '${entry}'`,
    'packages/cli/src/b.ts': `const { lazy } = await import('${entry}')`
  })
  const lines = ['own', 'unrelated', 'named', 'lazy', 'published'].map(name => `export ${entry} ${name}`)
  const declarations = { exports: { 'streambus/testkit': { '.published': 'number' } }, types: {} }
  expect(unneededExports(root, lines, declarations)).toEqual([
    expect.stringContaining('exports own,'),
    expect.stringContaining('exports unrelated,')
  ])
})
