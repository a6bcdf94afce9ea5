// Ends a queue campaign: waits until every backlog is zero, and checks each group against the logs.
import { AcknowledgeType } from '@streambus/protocol'
import { sleep } from '@streambus/wire-client'
import { holds } from '../../sim/kit/violation.ts'
import type { Session } from '../safety/session.ts'
import type { QueueEvent } from './events.ts'
import { backlogProblem, type DeadLetter, type Group, type LoggedJob, readDeadLetters, readJobs } from './groups.ts'
import { historyOf } from './history.ts'
import { checkIds } from './id-oracle.ts'
import type { JobSource } from './jobs.ts'
import { checkGroup, finishedMs } from './oracle.ts'
import { checkSchedules, checkSkipping, type Run } from './schedule-oracle.ts'

const POLL_MS = 250
/** A backlog that does not change for this long is stuck. */
const STUCK_MS = 60_000

export interface Recording {
  readonly events: readonly QueueEvent[]
  /** The most by which a broker's clock differs from that of the clients. */
  readonly clockSkewMs?: number
  /** By name, the whole log of each topic from which retention deletes finished jobs. */
  readonly archives?: ReadonlyMap<string, { read(): Promise<LoggedJob[]> }>
}

/** The producers must have stopped, and the workers must be running. */
export async function drain(session: Session, groups: readonly Group[]): Promise<void> {
  const { clock } = session
  for (const group of groups) {
    let last = { problem: '', sinceMs: clock.monotonicMs() }
    for (let problem = await backlogProblem(session, group); problem !== null;) {
      if (problem !== last.problem) last = { problem, sinceMs: clock.monotonicMs() }
      holds(clock.monotonicMs() - last.sinceMs < STUCK_MS, 'BACKLOG', () => `for ${STUCK_MS} ms, ${last.problem}`)
      await sleep(clock, POLL_MS)
      problem = await backlogProblem(session, group)
    }
  }
}

/** Throws the first Violation, and resolves with the sums of the oracle's counts. */
export async function verify(
  session: Session,
  groups: readonly Group[],
  sources: readonly JobSource[],
  { events: recorded, clockSkewMs = 0, archives }: Recording
): Promise<Map<string, number>> {
  const events = recorded.map(event => widened(event, clockSkewMs))
  const totals = new Map<string, number>()
  const count = (counts: Record<string, number>): void => {
    for (const [name, times] of Object.entries(counts)) totals.set(name, (totals.get(name) ?? 0) + times)
  }
  for (const { topic, added } of sources) {
    const log = await (archives?.get(topic.name)?.read() ?? readJobs(session, topic))
    const topicGroups = groups.filter(group => group.topic === topic)
    const topicEvents = events.filter(({ groupId }) => topicGroups.some(({ id }) => id === groupId))
    const adds = topicEvents.filter(event => event.kind === 'add')
    const declarations = topicEvents.filter(event => event.kind === 'schedule')
    count(checkIds(adds, log, topic.windowMs))
    count(checkSchedules(declarations, log, 2 * clockSkewMs))
    for (const group of topicGroups) {
      const letters = await readDeadLetters(session, group)
      count(checkGroup({ group, added, log, events, letters }))
      const ownDeclarations = declarations.filter(({ groupId }) => groupId === group.id)
      count(checkSkipping(ownDeclarations, runsOf(group, log, events, letters), 2 * clockSkewMs))
    }
  }
  for (const event of events) {
    if ('result' in event && event.error !== null) count({ [`${event.kind} calls failed with ${event.error}`]: 1 })
  }
  return totals
}

function runsOf(
  group: Group,
  log: readonly LoggedJob[],
  events: readonly QueueEvent[],
  letters: readonly DeadLetter[]
): Run[] {
  const groupEvents = events.filter(({ groupId }) => groupId === group.id)
  return historyOf(log, groupEvents, letters).jobs.map(job => {
    const accepts = job.acknowledgements.filter(
      each => each.type === AcknowledgeType.accept && each.result === 'confirmed'
    )
    const latestEndMs = Math.min(...accepts.map(({ receivedMs }) => receivedMs))
    return { id: job.id, timestamp: job.timestamp, earliestEndMs: finishedMs(group, job), latestEndMs }
  })
}

/** Extends an event's period, so that it includes the time at which the broker has acted by its own clock. */
function widened(event: QueueEvent, skewMs: number): QueueEvent {
  if ('atMs' in event) return { ...event, atMs: event.atMs + (event.kind === 'started' ? skewMs : -skewMs) }
  const sentMs = event.sentMs - skewMs
  return event.kind === 'sent' ? { ...event, sentMs } : { ...event, sentMs, receivedMs: event.receivedMs + skewMs }
}
