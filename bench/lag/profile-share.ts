// Calculates how much of a broker's CPU profile is spent in the code that computes consumer lag.
import { accessSync } from 'node:fs'
import type { Profiler } from 'node:inspector'

/** In this workload, nearly all inter-broker RPCs are about lag. */
const LAG_PATHS = [
  'cluster-view',
  'http/history',
  'http/route.ts',
  'http/body.ts',
  'http/routes/groups.ts',
  'partition-access/backlog',
  'rpc'
]
const LAG_CODE = new RegExp(`/broker/src/(${LAG_PATHS.join('|')})\\b`)
// Throws if a path has moved, which would lower the figure unnoticed.
for (const path of LAG_PATHS) accessSync(new URL(`../../packages/broker/src/${path}`, import.meta.url))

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
