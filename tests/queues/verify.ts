// Ends a queue campaign: waits until every backlog is zero, and checks each group against the logs.
import { sleep } from '@streambus/wire-client'
import type { Session } from '../safety/session.ts'
import { holds } from '../sim/kit/violation.ts'
import type { QueueEvent } from './events.ts'
import { backlogProblem, type Group, readDeadLetters, readJobs } from './groups.ts'
import type { JobSource } from './jobs.ts'
import { checkGroup } from './oracle.ts'

const POLL_MS = 250
/** A backlog that does not change for this long is stuck. */
const STUCK_MS = 60_000

/** The producers must have stopped, and the workers must be running. */
export async function drain(session: Session, groups: readonly Group[]): Promise<void> {
  const { clock } = session
  for (const group of groups) {
    let last = { problem: '', sinceMs: clock.monotonicMs() }
    for (let problem = await backlogProblem(session, group); problem !== null; ) {
      if (problem !== last.problem) last = { problem, sinceMs: clock.monotonicMs() }
      holds(clock.monotonicMs() - last.sinceMs < STUCK_MS, 'BACKLOG', () => `for ${STUCK_MS} ms, ${last.problem}`)
      await sleep(clock, POLL_MS)
      problem = await backlogProblem(session, group)
    }
  }
}

/** Throws the first Violation. Resolves with the sums of the oracle's counts. */
export async function verify(
  session: Session,
  groups: readonly Group[],
  sources: readonly JobSource[],
  events: readonly QueueEvent[]
): Promise<Map<string, number>> {
  const totals = new Map<string, number>()
  for (const { topic, added } of sources) {
    const log = await readJobs(session, topic)
    for (const group of groups.filter(each => each.topic === topic)) {
      const counts = checkGroup({ group, added, log, events, letters: await readDeadLetters(session, group) })
      for (const [name, count] of Object.entries(counts)) totals.set(name, (totals.get(name) ?? 0) + count)
    }
  }
  return totals
}
