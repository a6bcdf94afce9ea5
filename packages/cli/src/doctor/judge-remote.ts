// `doctor` check: each broker's own probe of the object store, because only the broker has the credentials.
import { type Finding, failed, listed, ok, skipped, warning } from './finding.ts'
import type { Gathered, RemoteFacts } from './gathered.ts'

const CHECK = 'object store'
const REMEDY = 'correct it; a broker checks again within a minute, but reads its URL and environment only at startup'

export function judgeRemote({ admin }: Gathered): Finding[] {
  const remote = admin?.remote
  // `judgeHealth` reports an unreachable admin port.
  if (remote === undefined || admin?.health.error !== null) return []
  if (remote.error !== null) return [skipped(CHECK, remote.error.message)]
  return remote.value === null ? [] : judgeBrokers(remote.value)
}

function judgeBrokers({ url, brokers, missingBrokers }: RemoteFacts): Finding[] {
  const findings = [...Map.groupBy(brokers, ({ state, problem }) => `${state} ${problem}`).values()].map(group => {
    const { state, problem } = group[0] as RemoteFacts['brokers'][number]
    const who = named(group.map(({ id }) => id))
    if (state === 'usable') return ok(CHECK, `${url ?? 'the store'} passed the probe of ${who}`)
    if (state === 'checking') return skipped(CHECK, `the probe of ${who} has not finished`, 'run doctor again')
    const found = `${who}: ${problem ?? `the store is unusable (${state})`}`
    // The metadata keeps the store's id after the URL has been removed on purpose.
    if (state === 'unconfigured') return warning(CHECK, found, 'set remote.storage.url and restart the broker')
    return failed(CHECK, found, REMEDY)
  })
  if (missingBrokers.length === 0) return findings
  return [...findings, skipped(CHECK, `${named(missingBrokers)} did not respond`)]
}

function named(ids: readonly number[]): string {
  return `${ids.length === 1 ? 'broker' : 'brokers'} ${listed(ids.map(String))}`
}
