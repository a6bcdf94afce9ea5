// Chooses which unsynced changes survive a simulated power loss.
import { assert } from '@streambus/base'
import { SeededPrng } from '../seeded-prng.ts'
import type { PendingChange } from './tree.ts'

/**
 * Which unsynced changes survive a power loss: all, none, only one, all but one, the oldest ones, or a random subset.
 * In half of the random subsets, each directory keeps a prefix of its changes, as on a journaling file system.
 */
export type CrashChoice =
  | { readonly kind: 'all' | 'none' }
  | { readonly kind: 'only' | 'without'; readonly index: number }
  | { readonly kind: 'first'; readonly index: number }
  | { readonly kind: 'random'; readonly index: number }

export const NOTHING_SURVIVES: CrashChoice = { kind: 'none' }
export const EVERYTHING_SURVIVES: CrashChoice = { kind: 'all' }

/** Returns, for each unsynced change, whether it survives the power loss. */
export function survivors(choice: CrashChoice, changes: readonly PendingChange[]): boolean[] {
  switch (choice.kind) {
    case 'all':
    case 'none':
      return changes.map(() => choice.kind === 'all')
    case 'only':
      return changes.map((_, i) => i === choice.index)
    case 'without':
      return changes.map((_, i) => i !== choice.index)
    case 'first':
      return changes.map((_, i) => i < choice.index)
    case 'random':
      return randomSurvivors(new SeededPrng(choice.index), changes)
  }
}

function randomSurvivors(prng: SeededPrng, changes: readonly PendingChange[]): boolean[] {
  const keepsOrder = prng.chance(0.5)
  const probability = prng.pick([0.1, 0.3, 0.5, 0.7, 0.9])
  const directoriesWithLoss = new Set<unknown>()
  return changes.map(({ directory }) => {
    const survives = prng.chance(probability) && !(keepsOrder && directoriesWithLoss.has(directory))
    if (directory !== null && !survives) directoriesWithLoss.add(directory)
    return survives
  })
}

/** Whether each directory kept a prefix of its changes, which a journaling file system guarantees. */
export function isJournalled(changes: readonly PendingChange[], survives: readonly boolean[]): boolean {
  const directoriesWithLoss = new Set<unknown>()
  return changes.every(({ directory }, i) => {
    if (directory === null) return true
    if (survives[i] !== true) directoriesWithLoss.add(directory)
    return survives[i] !== true || !directoriesWithLoss.has(directory)
  })
}

/** Lists the crash outcomes to test for `pendingCount` unsynced changes: fixed ones, plus `randomCount` seeded ones. */
export function crashChoices(pendingCount: number, randomCount: number, seed: number): CrashChoice[] {
  if (pendingCount === 0) return [NOTHING_SURVIVES]
  const choices: CrashChoice[] = [EVERYTHING_SURVIVES, NOTHING_SURVIVES]
  if (pendingCount === 1) return choices
  for (let index = 0; index < pendingCount; index++) {
    choices.push({ kind: 'only', index }, { kind: 'without', index })
    if (index > 1 && index < pendingCount - 1) choices.push({ kind: 'first', index })
  }
  for (let i = 0; i < randomCount; i++) choices.push({ kind: 'random', index: (seed + i) >>> 0 })
  return choices
}

export function printChoice(choice: CrashChoice): string {
  return 'index' in choice ? `${choice.kind}:${choice.index}` : choice.kind
}

export function parseChoice(text: string): CrashChoice {
  const [kind = '', digits = ''] = text.split(':')
  if (kind === 'all' || kind === 'none') return { kind }
  const index = Number(digits)
  assert(Number.isSafeInteger(index) && digits !== '', `a choice is all, none or <kind>:<number>, got '${text}'`)
  if (kind === 'only' || kind === 'without' || kind === 'first' || kind === 'random') return { kind, index }
  throw new Error(`a choice is all, none, only:N, without:N, first:N or random:N, got '${text}'`)
}
