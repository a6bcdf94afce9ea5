// Lists and names the cuts (restore points of the continuous backup) in a store, and finds the one that --at selects.
import {
  CUTS_PREFIX,
  type ListedCut,
  listCuts,
  type ObjectStore,
  type Owner,
  readOwner
} from '@streambus/tiered-storage'
import { BackupUsageError } from '../errors.ts'

const CUT_NAME = /^cut-\d+-\d+$/
const ALTERNATIVES_MAX = 3

/** Names a restore point by its sequence number and term, in a form that cannot be mistaken for a time. */
export function cutName({ sequence, term }: ListedCut): string {
  return `cut-${sequence}-${term}`
}

export function isCutName(text: string): boolean {
  return CUT_NAME.test(text)
}

/** Reads which cluster owns the store. Rejects with BackupUsageError if there is none. */
export async function requireOwner(store: ObjectStore): Promise<Owner> {
  const owner = await readOwner(store)
  if (owner !== null) return owner
  throw new BackupUsageError(`${store.url} holds no StreamBus cluster: use the cluster's remote.storage.url`)
}

/** Lists the store's restore points, oldest first. Rejects with BackupUsageError if there are none. */
export async function requireCuts(store: ObjectStore): Promise<readonly ListedCut[]> {
  const restorePoints = await listCuts(store)
  if (restorePoints.length > 0) return restorePoints
  const owner = await requireOwner(store)
  const reason = 'remote.backup.interval.ms was 0, or no cut was completed'
  throw new BackupUsageError(
    `${store.url} belongs to cluster ${owner.clusterId}, but ${CUTS_PREFIX} is empty: ${reason}`
  )
}

export interface CutChoice {
  /** A restore point's name, or a time, which selects the last restore point up to then. Default: the latest. */
  readonly at?: string | undefined
  /** Converts a time in `at` to epoch milliseconds. Default: `Date.parse`. */
  readonly parseTime?: (text: string) => number
}

/** Selects a restore point. Throws BackupUsageError if none matches `at`. */
export function chooseCut(cuts: readonly ListedCut[], { at, parseTime = Date.parse }: CutChoice): ListedCut {
  if (at === undefined) return cuts.at(-1) as ListedCut
  const untilMs = isCutName(at) ? null : parseTime(at)
  const selectedCut = cuts.findLast(cut => (untilMs === null ? cutName(cut) === at : cut.atMs <= untilMs))
  if (selectedCut !== undefined) return selectedCut
  const problem = untilMs === null ? 'does not exist, or has expired' : 'is before every cut'
  throw new BackupUsageError(
    `--at ${at} ${problem}: the oldest is ${describeCut(cuts[0] as ListedCut)}, and --list shows all`
  )
}

/** Suggests earlier restore points in place of a corrupt one. The fallback loses data, so it is never automatic. */
export function alternativesTo(selectedCut: ListedCut, cuts: readonly ListedCut[]): string {
  const earlierCuts = cuts.slice(0, cuts.indexOf(selectedCut)).reverse()
  if (earlierCuts.length === 0) return `there is no cut before ${cutName(selectedCut)}`
  const listHint = earlierCuts.length > ALTERNATIVES_MAX ? `; --list shows all ${earlierCuts.length}` : ''
  return `--at takes an earlier cut: ${earlierCuts.slice(0, ALTERNATIVES_MAX).map(describeCut).join(', ')}${listHint}`
}

export function describeCut(cut: ListedCut): string {
  return `${cutName(cut)} (${new Date(cut.atMs).toISOString()})`
}
