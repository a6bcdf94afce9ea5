// The object store of a seed: its settings, and the faults that an episode gives it.
import type { Configs } from '../../../safety/admin.ts'
import type { Random } from '../../kit/random.ts'
import type { StoreFault } from '../../kit/sim-store.ts'
import type { Context } from './context.ts'

export const STORE_URL = 's3://bucket/first'

/** Short enough that a seed sees many uploads, cuts and collections. */
export const STORE_SETTINGS = {
  'remote.storage.url': STORE_URL,
  'remote.log.manager.task.interval.ms': '300',
  'remote.backup.interval.ms': '1000',
  'remote.backup.retention.ms': '4000'
}

const FAULTS: readonly StoreFault[] = ['unavailable', 'denied', 'lost-response', 'late', 'corrupt']

export function drawTiering(random: Random): Configs {
  const local = random.pick<Configs>([{ 'local.retention.bytes': '1024' }, { 'local.retention.ms': '300' }])
  return { 'remote.storage.enable': 'true', ...local }
}

/** Lasts until `healStore`. */
export function disturbStore({ cluster, random, count }: Context): void {
  const { store } = cluster
  const own = random.fork(`store ${cluster.nowMs}`)
  const kind = random.pick(['store outage', 'slow store', 'flaky store'])
  count(kind)
  cluster.trace.add(`FAULT: ${kind}`)
  if (kind === 'slow store') store.latencyMs = () => own.pick([5, 200, 3_000])
  else if (kind === 'store outage') store.faultOf = () => 'unavailable'
  else store.faultOf = () => (own.chance(0.3) ? own.pick(FAULTS) : null)
}

export function healStore({ cluster: { store } }: Context): void {
  store.latencyMs = () => 5
  store.faultOf = () => null
}
