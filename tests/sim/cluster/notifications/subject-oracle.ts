// Compares the notifications with the brokers' diagnoses: a receiver is told of each revised cause, and of no closing
// while the subject's incident lasts.
import { type Diagnosis, type Finding, hasEnded, incidentKeyOf } from '@streambus/diagnosis'
import { holds } from '../../kit/violation.ts'
import type { Notification, Receiver } from './receiver.ts'

/** The time for gathering an update, choosing a sender and sending the messages before it. */
const TELL_MS = 45_000
/** A sender's diagnosis is read within this time of its notification. */
const READ_MS = 2_000

interface Reading {
  readonly brokerId: number
  readonly atMs: number
  /** The incident keys of all findings. */
  readonly keys: ReadonlySet<string>
  /** The causes of the incidents that are still observed. */
  readonly causes: readonly Finding[]
}

export class SubjectOracle {
  readonly #readings: Reading[] = []

  read(brokerId: number, atMs: number, { incidents }: Diagnosis): void {
    const keys = new Set(incidents.flatMap(each => [each, ...each.consequences]).map(incidentKeyOf))
    this.#readings.push({ brokerId, atMs, keys, causes: incidents.filter(each => !hasEnded(each)) })
  }

  /** Returns the number of closings that it has checked. */
  checkClosings(notifications: readonly Notification[]): number {
    const closings = notifications.filter(({ type }) => type === 'closed')
    for (const closing of closings) {
      const told = notifications.filter(({ id, atMs }) => id === closing.id && atMs < closing.atMs)
      for (const { incidentKey, atMs } of told) {
        const isAbsent = (each: Reading): boolean =>
          each.atMs >= atMs && each.atMs <= closing.atMs + READ_MS && !each.keys.has(incidentKey)
        holds(this.#readings.some(isAbsent), 'CLOSED_EARLY', () => `its incident lasted: ${JSON.stringify(closing)}`)
      }
    }
    return closings.length
  }

  /** Checks the causes that a broker without faults saw while the receiver worked. Returns the number of revisions. */
  checkRevisions(receiver: Receiver, witnessId: number): number {
    const revisions = new Set<string>()
    let sinceByCause = new Map<string, number>()
    for (const { atMs, causes } of this.#readings.filter(each => each.brokerId === witnessId)) {
      const earlier = sinceByCause
      sinceByCause = new Map()
      for (const finding of causes) {
        const [key, { cause }] = [incidentKeyOf(finding), finding]
        const sinceMs = earlier.get(`${cause} ${key}`) ?? atMs
        sinceByCause.set(`${cause} ${key}`, sinceMs)
        const received = receiver.notifications.filter(each => each.atMs <= atMs)
        const last = received.findLast(({ incidentKey }) => incidentKey === key)
        const told = received.filter(({ id }) => id === last?.id)
        const isDue = atMs - Math.max(sinceMs, receiver.recoveredMs(atMs)) >= TELL_MS
        if (!isDue || told.length === 0 || told.at(-1)?.type === 'closed') continue
        if (told[0]?.cause !== cause) revisions.add(`${last?.id} ${cause}`)
        const isTold = told.some(each => each.cause === cause || each.claims.includes(cause))
        holds(isTold, 'NOT_REVISED', () => `${cause} has lasted since ${sinceMs}, but ${JSON.stringify(told)}`)
      }
    }
    return revisions.size
  }
}
