// Checks properties against every case of an enumeration, in one pass and with one test per property.
import { expect, test } from 'vitest'

export interface Property<Case> {
  /** Selects the cases that the property applies to. At least one must match. Default: all. */
  readonly when?: (each: Case) => boolean
  readonly holds: (each: Case) => boolean
}

/** A failure shows the first counterexample, so `cases` should yield small ones first. */
export function testAll<Case>(cases: () => Iterable<Case>, properties: Readonly<Record<string, Property<Case>>>): void {
  const checks = Object.entries(properties).map(([name, { when = () => true, holds }]) => {
    return { name, when, holds, count: 0, counterexample: '' }
  })
  let hasRun = false
  const run = (): void => {
    if (hasRun) return
    for (const each of cases()) {
      for (const check of checks) {
        if (check.counterexample !== '' || !check.when(each)) continue
        check.count++
        if (!check.holds(each)) check.counterexample = JSON.stringify(each)
      }
    }
    hasRun = true
  }
  for (const check of checks) {
    test(check.name, () => {
      run()
      expect(check.counterexample, check.counterexample).toBe('')
      expect(check.count, 'the number of cases that the property is about').toBeGreaterThan(0)
    })
  }
}

/** Every combination of one value per field. */
export function product<T extends object>(choices: { readonly [K in keyof T]: readonly T[K][] }): T[] {
  return Object.entries<readonly unknown[]>(choices).reduce<object[]>(
    (partial, [key, values]) => partial.flatMap(each => values.map(value => ({ ...each, [key]: value }))),
    [{}]
  ) as T[]
}

export function subsets<T>(items: readonly T[]): T[][] {
  return items.reduce<T[][]>((found, item) => [...found, ...found.map(subset => [...subset, item])], [[]])
}

export const BOOLEANS = [false, true]

export const isSubset = (ids: readonly number[], of: readonly number[]): boolean => ids.every(id => of.includes(id))
export const isSameSet = (a: readonly number[], b: readonly number[]): boolean =>
  a.length === b.length && isSubset(a, b) && isSubset(b, a)
export const among = (ids: readonly number[], of: readonly number[]): number[] => ids.filter(id => of.includes(id))
export const except = (ids: readonly number[], of: readonly number[]): number[] => ids.filter(id => !of.includes(id))
