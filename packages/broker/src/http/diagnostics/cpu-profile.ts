// Records a CPU profile of the running broker and writes it as a .cpuprofile file.
import type { Profiler } from 'node:inspector'
import type { Clock } from '@streambus/base'
import { elapsed } from './elapsed.ts'

/** V8's default sampling interval, which costs a few percent of a busy event loop. */
const SAMPLE_US = 1_000
/** The number of array elements that are serialized in one chunk. */
const PART = 2_000

/** Records a CPU profile for `ms`, or until `signal` is aborted. */
export async function profileCpu(clock: Clock, ms: number, signal: AbortSignal): Promise<Profiler.Profile> {
  // The inspector is loaded on first use.
  const { Session } = process.getBuiltinModule('node:inspector/promises')
  const session = new Session()
  session.connect()
  try {
    await session.post('Profiler.enable')
    await session.post('Profiler.setSamplingInterval', { interval: SAMPLE_US })
    await session.post('Profiler.start')
    await elapsed(clock, ms, signal)
    const { profile } = await session.post('Profiler.stop')
    return profile
  } finally {
    session.disconnect()
  }
}

/** Serializes a .cpuprofile file in chunks, so that a long profile does not block the event loop. */
export async function* cpuProfileText(profile: Profiler.Profile): AsyncGenerator<string> {
  const { startTime, endTime, nodes, samples = [], timeDeltas = [] } = profile
  yield `{"startTime":${startTime},"endTime":${endTime}`
  for (const [name, list] of Object.entries({ nodes, samples, timeDeltas })) {
    yield `,"${name}":[`
    for (let at = 0; at < list.length; at += PART) {
      const part = JSON.stringify(list.slice(at, at + PART)).slice(1, -1)
      yield at === 0 ? part : `,${part}`
    }
    yield ']'
  }
  yield '}\n'
}
