// The object store of a seed: its settings, and the faults that an episode gives it.
import type { Configs } from '../../../faults/safety/admin.ts'
import type { Random } from '../../kit/random.ts'
import type { StoreFault } from '../../kit/sim-store.ts'
import type { Context } from './context.ts'

/** A quarter of the seeds have a file store, which can be unmounted. */
export function storeUrlOf({ seed }: { readonly seed: number }): string {
  return seed % 4 === 0 ? 'file:///mnt/first' : 's3://bucket/first'
}

/** The intervals are short, so that one run has many uploads, backups and garbage collections. */
export const STORE_SETTINGS = {
  'remote.log.manager.task.interval.ms': '300',
  'remote.backup.interval.ms': '1000',
  'remote.backup.retention.ms': '4000'
}

const FAULTS: readonly StoreFault[] = ['unavailable', 'denied', 'lost-response', 'late', 'corrupt']

export function drawTiering(random: Random): Configs {
  const local = random.pick<Configs>([{ 'local.retention.bytes': '1024' }, { 'local.retention.ms': '300' }])
  return { 'remote.storage.enable': 'true', ...local }
}

/** Injects a random object store fault, which lasts until `healStore`. */
export function disturbStore({ cluster, random, count }: Context): void {
  const { store } = cluster
  const storeRandom = random.fork(`store ${cluster.nowMs}`)
  const drawnKind = random.pick(['store outage', 'slow store', 'flaky store'])
  const kind = storeUrlOf(cluster).startsWith('file:') && drawnKind !== 'flaky store' ? 'unmounted store' : drawnKind
  count(kind)
  cluster.trace.add(`FAULT: ${kind}`)
  if (kind === 'slow store') store.latencyMs = () => storeRandom.pick([5, 200, 3_000])
  else if (kind === 'unmounted store') store.faultOf = () => 'unmounted'
  else if (kind === 'store outage') store.faultOf = () => 'unavailable'
  else store.faultOf = () => (storeRandom.chance(0.3) ? storeRandom.pick(FAULTS) : null)
}

export function healStore({ cluster: { store } }: Context): void {
  store.latencyMs = () => 5
  store.faultOf = () => null
}
