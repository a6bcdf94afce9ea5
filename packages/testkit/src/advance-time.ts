// `advanceTime`: makes everything that the brokers have stored older, and waits until they have acted on it.

import { inspect } from 'node:util'
import { nodeClock } from '@streambus/base/node'
import { sleep } from '@streambus/base/scheduling'
import { spelledDurationOf } from '@streambus/client'
import type { AgentCommands } from './agent/agent.ts'
import type { PendingWork } from './agent/time-commands.ts'
import { Pending, retryWhilePending } from './direct/poll.ts'
import type { Rig } from './rig/rig.ts'

/**
 * The fractions of the duration at which the brokers run retention and expiry. One expiry starts the next (a segment
 * rolls, is compacted, and then its tombstones age), so a single step would leave such a chain unfinished.
 */
const STEPS = [1 / 4096, 1 / 256, ...Array.from({ length: 16 }, (_, index) => (index + 1) / 16)]
/** The timeout is longer than the failover of a paused broker. */
const WAIT = { timeoutMs: 30_000, intervalMs: 2 }

/** Concurrent calls run sequentially. */
export async function advanceTime(rig: Rig, duration: string | number): Promise<void> {
  const durationMs = millisecondsOf(duration)
  await runSerially(rig, () => advance(rig, durationMs))
}

/** Applies the time skips that a broker missed while it was paused. */
export async function catchUpWithTime({ state }: Rig, agent: AgentCommands): Promise<void> {
  if (state.timeSkips.length === 0) return
  await agent.addTimeSkips(state.timeSkips)
  await agent.expireLogs()
  await agent.saveTimeSkips()
}

/** For `reset()`: a later record with an old timestamp must not age by the skips of an earlier test. */
export function forgetSkippedTime(rig: Rig): Promise<void> {
  return runSerially(rig, async () => {
    rig.state.timeSkips.length = 0
    await onAll(rig, agent => agent.forgetTimeSkips())
  })
}

function runSerially(rig: Rig, work: () => Promise<void>): Promise<void> {
  const done = rig.advancing.then(work)
  rig.advancing = done.catch(() => {})
  return done
}

function millisecondsOf(duration: unknown): number {
  const ms = typeof duration === 'string' ? spelledDurationOf(duration) : duration
  if (typeof ms === 'number' && Number.isSafeInteger(ms) && ms > 0) return ms
  const expected = "a positive duration such as '90s', '2h30m', '7 days' or 'P1D', or a whole number of milliseconds"
  throw new RangeError(`advanceTime got ${inspect(duration)}; expected ${expected}`)
}

async function advance(rig: Rig, durationMs: number): Promise<void> {
  const { timeSkips } = rig.state
  /** How many skips each agent has. One that restarts meanwhile is a new agent. */
  const sent = new Map<AgentCommands, number>()
  const sendSkips = (agent: AgentCommands): Promise<void> => {
    const skips = timeSkips.slice(sent.get(agent) ?? 0)
    sent.set(agent, timeSkips.length)
    return agent.addTimeSkips(skips)
  }
  await untilReplicated(rig)
  let doneMs = 0
  for (const untilMs of new Set(STEPS.map(share => Math.ceil(durationMs * share)))) {
    const atMs = await endOfMillisecond(timeSkips.at(-1)?.atMs ?? -1)
    timeSkips.push({ atMs, durationMs: untilMs - doneMs })
    doneMs = untilMs
    await onAll(rig, sendSkips)
    await until(() => onAll(rig, agent => agent.expireCoordinatorState()))
    await untilReplicated(rig)
    await onAll(rig, agent => agent.expireLogs())
  }
  await onAll(rig, agent => agent.saveTimeSkips())
}

/** Waits until the wall clock has left a millisecond after `afterMs`, and returns it: all later events are newer. */
async function endOfMillisecond(afterMs: number): Promise<number> {
  const atMs = Math.max(nodeClock.wallMs(), afterMs + 1)
  // At least one turn of the event loop, so that heartbeats are served between the steps.
  do await sleep(nodeClock, 1)
  while (nodeClock.wallMs() <= atMs)
  return atMs
}

/** Retention and compaction stop at a replica's high watermark. Records that arrive meanwhile are not waited for. */
async function untilReplicated(rig: Rig): Promise<void> {
  const first = new Map<string, number>()
  await until(async () => {
    const ends = new Map<string, number>()
    for (const led of await onAll(rig, agent => agent.leaderEndOffsets())) {
      for (const [name, end] of led) {
        // A new leader's log can be shorter.
        first.set(name, Math.min(end, first.get(name) ?? end))
        ends.set(name, first.get(name) ?? end)
      }
    }
    return onAll(rig, agent => agent.checkReplicated(ends))
  })
}

function until(attempt: () => Promise<readonly PendingWork[]>): Promise<void> {
  return retryWhilePending<void>(
    'advanceTime stopped before the end of its duration, after waiting',
    WAIT,
    async () => {
      const reason = (await attempt()).find(each => each !== null)
      return reason === undefined ? undefined : new Pending(reason)
    }
  )
}

/** A broker that stops during the call is left out. Throws if no broker is running. */
async function onAll<T>(rig: Rig, call: (agent: AgentCommands) => Promise<T>): Promise<T[]> {
  const { agents } = rig
  if (agents.length === 0) throw new Error('advanceTime needs a running broker')
  const results = await Promise.allSettled(agents.map(call))
  return results.flatMap((result, index) => {
    if (result.status === 'fulfilled') return [result.value]
    if (rig.agents.includes(agents[index] as AgentCommands)) throw result.reason
    return []
  })
}
