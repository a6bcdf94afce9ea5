// A webhook that the simulated brokers notify. It checks what a person would see: no repeats, and nothing left open.
import { type Finding, incidentKeyOf } from '@streambus/diagnosis'
import { holds } from '../../kit/violation.ts'
import type { SendHttp } from '../parts.ts'
import type { SimCluster } from '../sim-cluster.ts'

export const NOTIFY_SETTINGS = {
  'notify.urls': `https://receiver.test/hook#whsec_${Buffer.alloc(32).toString('base64')}`,
  'notify.heartbeat.url': 'https://receiver.test/heartbeat'
}

export interface Notification {
  readonly type: string
  readonly id: string
  readonly key: string
  /** The `webhook-id`. */
  readonly messageId: string
  readonly cause: string
  readonly incidentKey: string
  /** The cause and the subject's name. */
  readonly name: string
  /** Its name, or the causes that a digest lists. */
  readonly claims: readonly string[]
  readonly senderId: number
  readonly atMs: number
}

interface Body {
  readonly type: string
  readonly data: { id: string; key: string; incident_count: number } & Pick<Finding, 'cause' | 'subject' | 'evidence'>
}

export class Receiver {
  /** The accepted notifications, including repeats. */
  readonly notifications: Notification[] = []
  readonly heartbeatsMs: number[] = []
  /** The status of the webhook's responses, or `hang`. */
  behavior: number | 'hang' = 200
  /** The brokers that cannot reach the receiver. */
  readonly cutOffIds = new Set<number>()
  readonly #failuresMs: number[] = []
  readonly #cluster: SimCluster
  readonly #onNotified: (senderId: number) => void

  constructor(cluster: SimCluster, onNotified: (senderId: number) => void = () => {}) {
    this.#cluster = cluster
    this.#onNotified = onNotified
    cluster.sendHttp = (senderId, request) => this.#respond(senderId, request)
  }

  /** The notifications that were opened and not closed. */
  get open(): Notification[] {
    const closedIds = new Set(this.notifications.filter(({ type }) => type === 'closed').map(({ id }) => id))
    return this.notifications.filter(({ type, id }) => type === 'opened' && !closedIds.has(id))
  }

  /** When it first accepted a notification after its last failure before `atMs`. Until then, a sender may wait. */
  recoveredMs(atMs: number): number {
    const failedMs = this.#failuresMs.findLast(ms => ms <= atMs)
    if (failedMs === undefined) return Number.NEGATIVE_INFINITY
    return this.notifications.find(each => each.atMs > failedMs)?.atMs ?? Number.POSITIVE_INFINITY
  }

  /** `isExcused` says whether a message's sender failed or was cut off before it could tell the others. */
  checkNoRepeats(isExcused: (earlier: Notification, later: Notification) => boolean): void {
    const latest = new Map<string, Notification>()
    for (const each of this.notifications) {
      const earlier = latest.get(each.id) ?? latest.get(each.key)
      latest.set(each.id, each).set(each.key, each)
      if (earlier === undefined) continue
      const isInOrder = each.id === earlier.id ? follows(each, earlier) : earlier.type === 'closed'
      holds(isInOrder || isExcused(earlier, each), 'REPEATED', () => JSON.stringify([earlier, each]))
    }
  }

  async #respond(senderId: number, { body, headers }: Parameters<SendHttp>[0]): ReturnType<SendHttp> {
    const { behavior } = this
    const cluster = this.#cluster
    if (this.cutOffIds.has(senderId)) throw Object.assign(new Error('no route'), { code: 'ENETUNREACH' })
    if (body !== null && behavior !== 200) this.#failuresMs.push(cluster.nowMs)
    if (body === null) this.heartbeatsMs.push(cluster.nowMs)
    else if (behavior === 'hang') return new Promise(() => {})
    else if (behavior === 200) {
      const { type, data } = JSON.parse(body) as Body
      const name = `${data.cause} ${data.subject.name}`.trim()
      const { id, key, cause } = data
      const about = { id, key, cause, name, incidentKey: incidentKeyOf(data), messageId: headers['webhook-id'] ?? '' }
      const claims =
        data.incident_count > 1 ? data.evidence.flatMap(line => line.match(/^[a-z-]+(?=: )/) ?? []) : [name]
      this.notifications.push({ type: type.replace('incident.', ''), ...about, claims, senderId, atMs: cluster.nowMs })
      cluster.trace.add(`NOTIFICATION from n${senderId}: ${type} ${name} ${id}`)
      this.#onNotified(senderId)
    }
    return { status: body === null ? 200 : Number(behavior), retryAfter: undefined }
  }
}

function follows({ type, messageId }: Notification, earlier: Notification): boolean {
  return type !== 'opened' && earlier.type !== 'closed' && messageId !== earlier.messageId
}
