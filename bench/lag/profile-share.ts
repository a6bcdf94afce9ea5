// Calculates how much of a broker's CPU profile is spent in the code that computes consumer lag.
import type { Profiler } from 'node:inspector'

/** In this workload, nearly all inter-broker RPCs are about lag. */
const LAG_PATHS =
  'view|history|data-access/backlog|admin/(routes/groups|route|send)|inter-broker|cluster/(rpc|peer-calls)'
const LAG_CODE = new RegExp(`/broker/src/(${LAG_PATHS})\\b`)

/** As a percentage of the profile's duration. Null for a bundled broker, whose profile does not name the sources. */
export function lagShare({
  nodes,
  samples = [],
  timeDeltas = [],
  startTime,
  endTime
}: Profiler.Profile): number | null {
  if (!nodes.some(({ callFrame }) => LAG_CODE.test(callFrame.url))) return null
  const inLag = new Set<number>()
  // A profile lists parents before their children.
  for (const { id, callFrame, children = [] } of nodes) {
    if (inLag.has(id) || LAG_CODE.test(callFrame.url)) for (const each of [id, ...children]) inLag.add(each)
  }
  const micros = samples.reduce((sum, id, at) => sum + (inLag.has(id) ? (timeDeltas[at] ?? 0) : 0), 0)
  return (micros / (endTime - startTime)) * 100
}
