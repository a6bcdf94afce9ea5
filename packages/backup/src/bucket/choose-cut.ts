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

/** The sequence and the term identify a cut. The name cannot be mistaken for a time. */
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

/** Lists the store's cuts, oldest first. Rejects with BackupUsageError if there are none. */
export async function requireCuts(store: ObjectStore): Promise<readonly ListedCut[]> {
  const cuts = await listCuts(store)
  if (cuts.length > 0) return cuts
  const owner = await requireOwner(store)
  const why = 'remote.backup.interval.ms was 0, or no cut was completed'
  throw new BackupUsageError(`${store.url} belongs to cluster ${owner.clusterId}, but ${CUTS_PREFIX} is empty: ${why}`)
}

export interface CutChoice {
  /** A cut's name, or a time, which selects the last cut up to that time. Default: the latest cut. */
  readonly at?: string | undefined
  /** Converts a time in `at` to epoch milliseconds. Default: `Date.parse`. */
  readonly parseTime?: (text: string) => number
}

/** Throws BackupUsageError if no cut matches. */
export function chooseCut(cuts: readonly ListedCut[], { at, parseTime = Date.parse }: CutChoice): ListedCut {
  if (at === undefined) return cuts.at(-1) as ListedCut
  const untilMs = isCutName(at) ? null : parseTime(at)
  const chosen = cuts.findLast(cut => (untilMs === null ? cutName(cut) === at : cut.atMs <= untilMs))
  if (chosen !== undefined) return chosen
  const problem = untilMs === null ? 'does not exist, or has expired' : 'is before every cut'
  throw new BackupUsageError(
    `--at ${at} ${problem}: the oldest is ${describe(cuts[0] as ListedCut)}, and --list shows all`
  )
}

/** The remedy for a corrupt cut. A restore never takes an earlier one by itself, because that loses data. */
export function alternativesTo(chosen: ListedCut, cuts: readonly ListedCut[]): string {
  const earlier = cuts.slice(0, cuts.indexOf(chosen)).reverse()
  if (earlier.length === 0) return `there is no cut before ${cutName(chosen)}`
  const more = earlier.length > ALTERNATIVES_MAX ? `; --list shows all ${earlier.length}` : ''
  return `--at takes an earlier cut: ${earlier.slice(0, ALTERNATIVES_MAX).map(describe).join(', ')}${more}`
}

function describe(cut: ListedCut): string {
  return `${cutName(cut)} (${new Date(cut.atMs).toISOString()})`
}
