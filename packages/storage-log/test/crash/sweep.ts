// Simulates a power loss after each disk operation of a workload, and examines the possible results.
import type { MemoryDisk } from '../../../testkit/src/memory-disk.ts'
import { SeededPrng } from '../../../testkit/src/seeded-prng.ts'
import { crashImage, TraceReplay } from '../../../testkit/src/sim-disk/replay.ts'
import {
  type CrashChoice,
  crashChoices,
  isJournalled,
  parseChoice,
  printChoice,
  survivors
} from '../../../testkit/src/sim-disk/survival.ts'
import type { DiskTrace } from '../../../testkit/src/sim-disk/trace.ts'
import type { Recording } from './driver.ts'
import { examine } from './examine.ts'
import type { Expectation } from './ledger.ts'
import { openDisk } from './open-disk.ts'

/** The average number of images per operation for a second power loss during recovery. */
const SECOND_CUTS_PER_OPERATION = 4

/** One power loss: after how many operations, and what it leaves. As text: `123/without:4`. */
export interface CrashPoint {
  readonly at: number
  readonly choice: CrashChoice
}

export function printCuts(cuts: readonly CrashPoint[]): string {
  return cuts.map(({ at, choice }) => `${at}/${printChoice(choice)}`).join('+')
}

export function parseCuts(text: string): CrashPoint[] {
  return text.split('+').map(each => {
    const [at = '', choice = ''] = each.split('/')
    if (!/^\d+$/.test(at)) throw new Error(`a cut is <operations>/<choice>, as in 12/random:3, got '${each}'`)
    return { at: Number(at), choice: parseChoice(choice) }
  })
}

export interface Failure {
  /** One power loss, and optionally a second during its recovery. */
  readonly cuts: readonly CrashPoint[]
  readonly step: string
  readonly message: string
  /** Whether directory entries were lost in an order that a journaling file system does not allow. */
  readonly isBeyondJournal: boolean
}

export interface SweepOptions {
  readonly seed: number
  /** Share of the images that are examined, 0 … 1. Default 1. */
  readonly share?: number
  /** Random subsets per operation. Default 20. */
  readonly randoms?: number
  /** The share of images that get a second power loss, after each operation of their recovery. Default 0.02. */
  readonly secondCuts?: number
  /** Ends the sweep after this many failures. Default: none. */
  readonly failuresMax?: number
  readonly onFailure: (failure: Failure) => void
}

/** How many images a sweep with share 1 would examine, excluding second power losses. */
export function countImages({ trace }: Recording, randoms = 20): number {
  const replay = new TraceReplay(trace)
  let images = 0
  for (let at = 0; at <= trace.operations.length; at++) {
    replay.advanceTo(at)
    images += crashChoices(replay.pending.length, randoms, 0).length
  }
  return images
}

/**
 * Examines every image of every operation of a recording, or a share of them. Returns how many images were examined.
 */
export function sweep(recording: Recording, options: SweepOptions): number {
  const { trace } = recording
  const { share = 1, randoms = 20, secondCuts = 0.02 } = options
  let failuresLeft = options.failuresMax ?? Number.POSITIVE_INFINITY
  const onFailure = (failure: Failure): void => {
    failuresLeft--
    options.onFailure(failure)
  }
  const prng = new SeededPrng(options.seed)
  const replay = new TraceReplay(trace)
  let images = 0
  for (let at = 0; at <= trace.operations.length; at++) {
    replay.advanceTo(at)
    const expectation = expectationAt(trace, at)
    if (expectation === null) continue
    for (const choice of crashChoices(replay.pending.length, randoms, prng.u32())) {
      if (!prng.chance(share)) continue
      if (failuresLeft <= 0) return images
      images++
      const cut = { at, choice }
      const image = (): MemoryDisk => replay.image(choice, { syncs: 'manual' })
      const isBeyondJournal = (): boolean => !isJournalled(replay.pending, survivors(choice, replay.pending))
      const failed = attempt(image(), expectation, recording, [cut])
      if (failed !== null) onFailure({ ...failed, isBeyondJournal: isBeyondJournal() })
      else if (prng.chance(secondCuts)) images += sweepRecovery(image(), { recording, expectation, cut }, onFailure)
    }
  }
  return images
}

/** Reproduces one image of a sweep. Returns null if it passes. */
export function replayCuts(recording: Recording, cuts: readonly CrashPoint[]): Failure | null {
  const [first, second] = cuts as [CrashPoint, CrashPoint | undefined]
  const expectation = expectationAt(recording.trace, first.at)
  if (expectation === null) throw new Error(`nothing had been promised after ${first.at} operations`)
  let image = crashImage(recording.trace, first.at, first.choice, { syncs: 'manual' })
  if (second !== undefined) {
    image = crashImage(traceOfRecovery(image, recording, expectation), second.at, second.choice, { syncs: 'manual' })
  }
  const failed = attempt(image, expectation, recording, cuts)
  return failed === null ? null : { ...failed, isBeyondJournal: false }
}

/** Between two steps only the current state is valid. During a step, its resulting state is valid too. */
function expectationAt(trace: DiskTrace<Expectation>, at: number): Expectation | null {
  const marked = trace.markAt(at)
  if (marked === null || marked.at < at) return marked?.mark ?? null
  return { ...marked.mark, after: marked.mark.before, dropsAll: false }
}

function sweepRecovery(
  image: MemoryDisk,
  from: { recording: Recording; expectation: Expectation; cut: CrashPoint },
  onFailure: (failure: Failure) => void
): number {
  const { recording, expectation, cut } = from
  const trace = traceOfRecovery(image, recording, expectation)
  const replay = new TraceReplay(trace)
  const prng = new SeededPrng(seedOf([cut]))
  let images = 0
  for (let at = 1; at <= trace.operations.length; at++) {
    replay.advanceTo(at)
    const choices = crashChoices(replay.pending.length, 4, at)
    for (const choice of choices) {
      if (!prng.chance(SECOND_CUTS_PER_OPERATION / choices.length)) continue
      images++
      const cuts = [cut, { at, choice }]
      const failed = attempt(replay.image(choice, { syncs: 'manual' }), expectation, recording, cuts)
      const isBeyondJournal = !isJournalled(replay.pending, survivors(choice, replay.pending))
      if (failed !== null) onFailure({ ...failed, isBeyondJournal })
    }
  }
  return images
}

function traceOfRecovery(image: MemoryDisk, { config, hasJournal }: Recording, expectation: Expectation): DiskTrace {
  const trace = image.record()
  openDisk(image, { config, hasJournal, nowMs: expectation.after.nowMs })
  return trace
}

function attempt(
  image: MemoryDisk,
  expectation: Expectation,
  { config, hasJournal }: Recording,
  cuts: readonly CrashPoint[]
): Omit<Failure, 'isBeyondJournal'> | null {
  try {
    examine(image, expectation, { config, hasJournal, seed: seedOf(cuts) })
    return null
  } catch (error) {
    const message = error instanceof Error ? `${error.name}: ${error.message}` : String(error)
    return { cuts, step: expectation.step, message }
  }
}

/** Derives the seed from the crash points, so that an image can be reproduced. */
function seedOf(cuts: readonly CrashPoint[]): number {
  let hash = 17
  for (const char of printCuts(cuts)) hash = (Math.imul(hash, 31) + char.charCodeAt(0)) >>> 0
  return hash
}
