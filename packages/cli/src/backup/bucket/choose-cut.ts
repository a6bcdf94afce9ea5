// Names the cuts of a store, and finds the one that --at means.
import {
  CUTS_PREFIX,
  type ListedCut,
  listCuts,
  type ObjectStore,
  type Owner,
  readOwner
} from '@streambus/tiered-storage'
import { formatTimestamp } from '../../output/format.ts'
import { parseTime } from '../../time-text.ts'
import { UsageError } from '../../usage-error.ts'

const CUT_NAME = /^cut-\d+-\d+$/
const ALTERNATIVES_MAX = 3

/** The sequence and the term identify a cut. The name cannot be mistaken for a time. */
export function cutName({ sequence, term }: ListedCut): string {
  return `cut-${sequence}-${term}`
}

export function isCutName(text: string): boolean {
  return CUT_NAME.test(text)
}

/** Rejects with UsageError, StoreError. */
export async function requireOwner(store: ObjectStore): Promise<Owner> {
  const owner = await readOwner(store)
  if (owner !== null) return owner
  throw new UsageError(`${store.url} holds no StreamBus cluster: use the cluster's remote.storage.url`)
}

/** Oldest first, and at least one. Rejects with UsageError, StoreError. */
export async function requireCuts(store: ObjectStore): Promise<readonly ListedCut[]> {
  const cuts = await listCuts(store)
  if (cuts.length > 0) return cuts
  const owner = await requireOwner(store)
  const why = 'remote.backup.interval.ms was 0, or no cut was completed'
  throw new UsageError(`${store.url} belongs to cluster ${owner.clusterId}, but ${CUTS_PREFIX} is empty: ${why}`)
}

/** `at`: a cut's name, or a time, which means the last cut until then. Default: the latest. Throws UsageError. */
export function chooseCut(cuts: readonly ListedCut[], at: string | undefined, nowMs: number): ListedCut {
  if (at === undefined) return cuts.at(-1) as ListedCut
  const untilMs = isCutName(at) ? null : parseTime(at, '--at', nowMs)
  const chosen = cuts.findLast(cut => (untilMs === null ? cutName(cut) === at : cut.atMs <= untilMs))
  if (chosen !== undefined) return chosen
  const problem = untilMs === null ? 'does not exist, or has expired' : 'is before every cut'
  throw new UsageError(`--at ${at} ${problem}: the oldest is ${describe(cuts[0] as ListedCut)}, and --list shows all`)
}

/** The remedy for a damaged cut. A restore never takes an earlier one by itself, because that loses data. */
export function alternativesTo(chosen: ListedCut, cuts: readonly ListedCut[]): string {
  const earlier = cuts.slice(0, cuts.indexOf(chosen)).reverse()
  if (earlier.length === 0) return `there is no cut before ${cutName(chosen)}`
  const more = earlier.length > ALTERNATIVES_MAX ? `; --list shows all ${earlier.length}` : ''
  return `--at takes an earlier cut: ${earlier.slice(0, ALTERNATIVES_MAX).map(describe).join(', ')}${more}`
}

function describe(cut: ListedCut): string {
  return `${cutName(cut)} (${formatTimestamp(cut.atMs)})`
}
