import { globSync, readFileSync } from 'node:fs'
import { stripTypeScriptTypes } from 'node:module'
import { runInNewContext } from 'node:vm'
import { describe, expect, test } from 'vitest'
import { allMutants, MUTATED_FILES, mutantsInScope, mutantsOf, readSource, sampleOf } from './catalog.ts'
import { generateMutants } from './generate.ts'
import { instrument, MutantSwitch, SWITCH_NAME } from './instrument.ts'
import { describeMutant, type Mutant } from './mutant.ts'
import { locateMutant, NAMED_MUTANTS } from './named.ts'
import { nodesOf } from './syntax.ts'
import { TEST_GROUPS } from './test-stage.ts'

const sourceOf = (body: string): string =>
  `// −1 is not ASCII.\nfunction f(a: number, b: number, c: unknown) {\n${body}\n}`
const generated = (body: string): Mutant[] => generateMutants('f.ts', sourceOf(body))
const changeOf = (mutant: Mutant): string => describeMutant(mutant).replace('f.ts f: ', '').replaceAll('`', '')
const named = (body: string, text: string, replacement: string): Mutant =>
  locateMutant({ id: 'n', name: 'a fault', file: 'f.ts', within: 'f', text, replacement }, sourceOf(body))

describe('the generator', () => {
  test.each([
    ['if (c) return', ['c → true', 'c → false']],
    ['return a < b', ['a < b → true', 'a < b → false', 'a < b → <=']],
    ['return c.length > 0', ['c.length > 0 → true', 'c.length > 0 → false']],
    ['return !c.has(a) ? 1 : 2', ['!c.has(a) → true', '!c.has(a) → false']],
    ['return c.filter(x => x.ok)', ['x.ok → true', 'x.ok → false']],
    ['return a && b && c', ['a && b && c → true', 'a && b && c → false', 'a → true', 'b → true', 'c → true']],
    [
      'return (a || b) && c',
      ['(a || b) && c → true', '(a || b) && c → false', 'a || b → true', 'a → false', 'b → false', 'c → true']
    ],
    ['return { ...(c && { a }) }', ['c → true']],
    ['return c || a - b', ['c → false']],
    ['return a.nowMs < b', ['a.nowMs < b → true', 'a.nowMs < b → false']],
    ["if (isFaultAt('x')) return; if (!(error instanceof DiskError)) throw error", []],
    ['assert(a < b); return c ?? a + b', []]
  ])('mutates %s', (body, changes) => {
    expect(generated(body).map(changeOf)).toEqual(changes)
  })

  test('ids are distinct, and survive other edits and reformatting', () => {
    const ids = generated('if (a > b && c) a++\nif (a > b && c) b++').map(({ id }) => id)
    expect(new Set(ids).size).toBe(ids.length)
    const edited = generated('if (b === 0) return\nif (a > b &&\n  c) a--\nif (a > b && c) b++').map(({ id }) => id)
    expect(edited.slice(2)).toEqual(ids)
  })

  test('a sample depends only on the ids', () => {
    const mutants = generated('return (a < b || a > 2) && c')
    expect(sampleOf(mutants.toReversed(), 4)).toEqual(sampleOf(mutants, 6).slice(0, 4))
  })

  test('an exclusion removes a function or a piece of code, and must match', () => {
    const inScope = (entry: string): string[] =>
      mutantsInScope('f.ts', sourceOf('if (a && b) return\nif (c) return'), { reporting: [entry] }).map(changeOf)
    expect(inScope('f')).toEqual([])
    expect(inScope('f: a && b')).toEqual(['c → true', 'c → false'])
    expect(() => inScope('g')).toThrow('update tests/mutation/mutants/scope.ts')
  })

  test('a named mutant must match one whole expression or statement', () => {
    expect(() => named('return a + b + c', 'b + c', '0')).toThrow('does not occur')
    expect(() => named('return a * a', 'a * a', '0')).not.toThrow()
    expect(() => named('return c(1) + c(1)', 'c(1)', '0')).toThrow('more than once')
    expect(() => named('const d = 1', 'const d = 1', '')).toThrow('not the whole declaration')
  })
})

describe('instrumented code', () => {
  function compile(body: string, mutants = generated(body)) {
    const mutantSwitch = new MutantSwitch()
    const source = instrument(sourceOf(body), mutants)
    expect(source.split('\n')).toHaveLength(sourceOf(body).split('\n').length)
    const code = `${stripTypeScriptTypes(source)}; f`
    const f = runInNewContext(code, { [SWITCH_NAME]: mutantSwitch }) as (...args: unknown[]) => unknown
    return (id: string | null, ...args: unknown[]) => {
      mutantSwitch.select(id)
      return { value: f(...args), infected: [...mutantSwitch.infected.keys()] }
    }
  }

  test.each(['<', '<=', '>', '>='])(
    'with %s, every mutant acts as described, and only where it is infected',
    operator => {
      const condition = `((a) ${operator} (b ?? 0) || a === 2) && !c`
      const mutants = generated(`return ${condition}`)
      const run = compile(`return ${condition}`)
      const inputs = [0, 1, 2].flatMap(a => [true, false].map(c => ({ a, b: 1, c })))
      for (const mutant of mutants) {
        const result = changeOf(mutant).split(' → ')[1] as string
        const mutated = condition.replace(mutant.change.kind === 'boundary' ? operator : mutant.text, result)
        for (const input of inputs) {
          const baseline = run(null, ...Object.values(input))
          const { value } = run(mutant.id, ...Object.values(input))
          expect(baseline.value).toBe(runInNewContext(condition, input))
          expect(value, mutated).toBe(runInNewContext(mutated, input))
          if (value !== baseline.value) expect(baseline.infected).toContain(mutant.id)
        }
      }
    }
  )

  test('infects no mutant that would yield the same value, or is not evaluated', () => {
    const body = 'return a < b && c'
    const { infected } = compile(body)(null, 2, 1, false)
    expect(
      generated(body)
        .filter(({ id }) => infected.includes(id))
        .map(changeOf)
    ).toEqual(['a < b && c → true', 'a < b → true'])
  })

  test('evaluates the same operands in the same order, and keeps their values', () => {
    const calls: number[] = []
    const run = compile('a++\nc(1) > c(2) && c(3)\nreturn (c(0) && c(4)) || c(5) || c(6)')
    expect(run(null, 0, 0, (value: number) => (calls.push(value), value)).value).toBe(5)
    expect(calls).toEqual([1, 2, 0, 5])
  })

  test('replaces an expression, and infects the mutant if the replacement differs or throws', () => {
    const body = 'return a > b ? a : b'
    const run = compile(body, [...generated(body), named(body, 'a > b ? a : b', 'c.value')])
    expect(run('n', 1, 2, { value: 7 }).value).toBe(7)
    expect(run(null, 1, 2, { value: 2 }).infected).not.toContain('n')
    expect(run(null, 1, 2, { value: 7 })).toEqual({ value: 2, infected: expect.arrayContaining(['n']) })
    expect(run(null, 1, 2, null)).toEqual({ value: 2, infected: expect.arrayContaining(['n']) })
  })

  test('replaces a statement, and infects the mutant if the statement is reached', () => {
    const body = 'if (c) a += b\nelse a = 0\nreturn a'
    const run = compile(body, [named(body, 'a += b', 'return -1')])
    expect(run('n', 1, 2, true).value).toBe(-1)
    expect(run(null, 1, 2, true)).toEqual({ value: 3, infected: ['n'] })
    expect(run(null, 1, 2, false)).toEqual({ value: 0, infected: [] })
  })
})

describe('the sources', () => {
  test.each(NAMED_MUTANTS)('have the code of mutant $id', entry => {
    expect(locateMutant(entry, readSource(entry.file))).toMatchObject({ id: entry.id })
    expect(entry.replacement).not.toBe(entry.text)
  })

  test.each([...MUTATED_FILES])('%s matches its exclusions, and is valid once instrumented', file => {
    const source = readSource(file)
    const instrumented = instrument(source, mutantsOf(file, source))
    expect(instrumented).toContain(SWITCH_NAME)
    expect(() => nodesOf(file, instrumented)).not.toThrow()
  })

  test('have no two mutants with the same id', () => {
    const ids = allMutants().map(({ id }) => id)
    expect(new Set(ids).size).toBe(ids.length)
  })
})

test('the test of every planted bug exists, and every `planted:` test belongs to exactly one bug', () => {
  const wanted = NAMED_MUTANTS.flatMap(({ killedBy }) => (killedBy ? [`${killedBy.file}: ${killedBy.title}`] : []))
  const existing = globSync(['packages/*/test/**/*.test.ts', 'tests/sim/**/*.test.ts']).flatMap(file =>
    Array.from(
      readFileSync(file, 'utf8').matchAll(/\btest\('([^']+)'/g),
      ([, title]) => `${file.replaceAll('\\', '/')}: ${title}`
    )
  )
  const plantedIn = (tests: string[]): string[] => tests.filter(each => each.includes('.ts: planted: ')).toSorted()
  expect(wanted.filter(each => !existing.includes(each))).toEqual([])
  expect(plantedIn(existing)).toEqual(plantedIn(wanted))
})

test.each(TEST_GROUPS)('%s matches test files', pattern => {
  expect(globSync(pattern)).not.toEqual([])
})
