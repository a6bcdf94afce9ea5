// `advanceTime`: makes the brokers treat their stored data as older, and waits for retention, compaction and expiry.
// Each simulated jump forward in time is called a time skip.

import { inspect, isDeepStrictEqual } from 'node:util'
import { durationAmbiguity, durationOf } from '@streambus/base'
import { nodeClock } from '@streambus/base/node'
import { sleep } from '@streambus/base/scheduling'
import type { AgentCommands } from './agent/agent.ts'
import type { ExpiringJobs } from './agent/queue-retention.ts'
import type { PendingWork } from './agent/time-commands.ts'
import { Pending, retryWhilePending } from './direct/poll.ts'
import { JobGuard } from './job-guard.ts'
import type { Rig } from './rig/rig.ts'

/**
 * Time advances in steps, to these fractions of the duration, and retention and expiry run after each. One step is not
 * enough, because some delays start only when another ends: a segment rolls, is compacted, and only then does its
 * tombstone retention start.
 */
const STEP_FRACTIONS = [1 / 4096, 1 / 256, ...Array.from({ length: 16 }, (_, index) => (index + 1) / 16)]
/** The timeout must exceed the time that a failover away from a paused broker takes. */
const POLL_OPTIONS = { timeoutMs: 30_000, intervalMs: 2 }

/** Advances broker time by `duration`. Concurrent calls run sequentially. */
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

/**
 * Clears the time skips for `reset()`. They would otherwise also apply to a later test's records with old timestamps.
 */
export function clearTimeSkips(rig: Rig): Promise<void> {
  return runSerially(rig, async () => {
    rig.state.timeSkips.length = 0
    await callAllAgents(rig, agent => agent.forgetTimeSkips())
  })
}

function runSerially(rig: Rig, work: () => Promise<void>): Promise<void> {
  const completion = rig.advancing.then(work)
  rig.advancing = completion.catch(() => {})
  return completion
}

function millisecondsOf(duration: unknown): number {
  const ms = typeof duration === 'string' ? durationOf(duration) : duration
  if (typeof ms === 'number' && Number.isSafeInteger(ms) && ms > 0) return ms
  const expectedFormat =
    "a positive duration such as '90s', '2h30m', '7 days' or 'P1D', or a whole number of milliseconds"
  const ambiguity = typeof duration === 'string' ? durationAmbiguity(duration) : null
  throw new RangeError(`advanceTime got ${inspect(duration)}; ${ambiguity ?? `expected ${expectedFormat}`}`)
}

async function advance(rig: Rig, durationMs: number): Promise<void> {
  const { timeSkips } = rig.state
  /** The number of time skips sent to each agent. A restarted broker has a new agent, which starts at 0. */
  const sentSkipCounts = new Map<AgentCommands, number>()
  const sendSkips = (agent: AgentCommands): Promise<void> => {
    const skips = timeSkips.slice(sentSkipCounts.get(agent) ?? 0)
    sentSkipCounts.set(agent, timeSkips.length)
    return agent.addTimeSkips(skips)
  }
  await waitForReplication(rig)
  let hasPauses = (await agreedCleanupPauses(rig)).size > 0
  const jobGuard = new JobGuard({
    measure: () => expiringJobs(rig),
    async pauseCleanup(topics, pauseMs) {
      await rig.anyAgent.pauseCleanup(topics, pauseMs)
      await agreedCleanupPauses(rig)
      hasPauses = true
    }
  })
  let stepMsMax = await jobGuard.settle(durationMs)
  let doneMs = 0
  for (const untilMs of STEP_FRACTIONS.map(share => Math.ceil(durationMs * share))) {
    while (doneMs < untilMs) {
      const stepMs = Math.min(untilMs - doneMs, stepMsMax)
      timeSkips.push({ atMs: await endOfMillisecond(timeSkips.at(-1)?.atMs ?? -1), durationMs: stepMs })
      if (hasPauses) await shortenCleanupPauses(rig, stepMs)
      doneMs += stepMs
      await callAllAgents(rig, sendSkips)
      await waitUntilDone(() => callAllAgents(rig, agent => agent.expireCoordinatorState()))
      stepMsMax = await jobGuard.settle(durationMs - doneMs)
      await waitForReplication(rig)
      await callAllAgents(rig, agent => agent.expireLogs())
    }
  }
  await callAllAgents(rig, agent => agent.saveTimeSkips())
}

async function expiringJobs(rig: Rig): Promise<ExpiringJobs[]> {
  const reports = await callAllAgents(rig, agent => agent.unfinishedJobs())
  return (await callAllAgents(rig, agent => agent.expiringJobs(reports))).flat()
}

async function shortenCleanupPauses(rig: Rig, durationMs: number): Promise<void> {
  await rig.agents[0]?.shortenCleanupPauses(durationMs)
  await agreedCleanupPauses(rig)
}

/** Waits until all brokers have the same cleanup pauses, and returns them. */
async function agreedCleanupPauses(rig: Rig): Promise<ReadonlyMap<string, string>> {
  let pauses: ReadonlyMap<string, string>[] = []
  await waitUntilDone(async () => {
    pauses = await callAllAgents(rig, agent => agent.cleanupPauses())
    return pauses.map(each => (isDeepStrictEqual(each, pauses[0]) ? null : 'the brokers have different cleanup pauses'))
  })
  return pauses[0] ?? new Map()
}

/** Picks a timestamp later than `afterMs`, waits until the wall clock has passed it, and returns it. */
async function endOfMillisecond(afterMs: number): Promise<number> {
  const atMs = Math.max(nodeClock.wallMs(), afterMs + 1)
  // Yield to the event loop at least once, so that heartbeats are served between the steps.
  do await sleep(nodeClock, 1)
  while (nodeClock.wallMs() <= atMs)
  return atMs
}

/** Waits until existing records are replicated, because retention and compaction stop at the high watermark. */
async function waitForReplication(rig: Rig): Promise<void> {
  const initialEndOffsets = new Map<string, number>()
  await waitUntilDone(async () => {
    const endOffsets = new Map<string, number>()
    for (const leaderEndOffsets of await callAllAgents(rig, agent => agent.leaderEndOffsets())) {
      for (const [name, end] of leaderEndOffsets) {
        // Lower the target offset if a failover has elected a leader with a shorter log.
        initialEndOffsets.set(name, Math.min(end, initialEndOffsets.get(name) ?? end))
        endOffsets.set(name, initialEndOffsets.get(name) ?? end)
      }
    }
    return callAllAgents(rig, agent => agent.checkReplicated(endOffsets))
  })
}

function waitUntilDone(attempt: () => Promise<readonly PendingWork[]>): Promise<void> {
  return retryWhilePending<void>(
    'advanceTime stopped before the end of its duration, after waiting',
    POLL_OPTIONS,
    async () => {
      const reason = (await attempt()).find(pendingWork => pendingWork !== null)
      return reason === undefined ? undefined : new Pending(reason)
    }
  )
}

/** Calls every agent, and skips brokers that stop during the call. Throws if no broker is running. */
async function callAllAgents<T>(rig: Rig, call: (agent: AgentCommands) => Promise<T>): Promise<T[]> {
  const { agents } = rig
  if (agents.length === 0) throw new Error('advanceTime needs a running broker')
  const results = await Promise.allSettled(agents.map(call))
  return results.flatMap((result, index) => {
    if (result.status === 'fulfilled') return [result.value]
    if (rig.agents.includes(agents[index] as AgentCommands)) throw result.reason
    return []
  })
}
