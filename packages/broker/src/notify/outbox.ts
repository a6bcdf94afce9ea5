// Chooses what one destination receives next. There is no queue: the ledger says what the destination lacks.

import type { Clock } from '@streambus/base'
import { waitAtMost } from '@streambus/base/scheduling'
import { CLUSTER } from '@streambus/diagnosis/history'
import type { Channel, Failure } from './channel.ts'
import type { Content } from './content.ts'
import { type Message, requestsOf, type Sender } from './formats.ts'
import { type Announcement, isCritical, type Ledger, stageOf, updateOf } from './ledger.ts'
import type { Sighting, Sightings } from './sightings.ts'

/** The interval at which heartbeats are sent, and open alerts are repeated for Alertmanager. */
const REPEAT_MS = 58_000
/** An incident that closed this long ago is no longer sent to a destination that has never received it. */
const EXPIRY_MS = 24 * 3_600_000
/** How long one call waits for a test. It is below the RPC timeout. */
const TEST_WAIT_MS = 2_000

const TEST: Content = {
  cause: 'test',
  severity: 'warning',
  subject: CLUSTER,
  title: 'StreamBus can notify this destination',
  evidence: ['An operator ran `streambus notify test`.'],
  next: 'No action is needed.',
  consequences: [],
  changedBefore: [],
  incidentCount: 0
}

export interface OutboxOptions {
  readonly clock: Clock
  readonly ledger: Ledger
  readonly sightings: Pick<Sightings, 'of'>
  readonly sender: () => Sender
  /** Called after each attempt to send a new message, and after each failure. */
  readonly onAttempt: (channel: Channel, message: Message | null, failure: Failure | null) => void
}

export interface TestResult {
  readonly isDone: boolean
  readonly problem: string | null
}

export class Outbox {
  readonly channel: Channel
  readonly #options: OutboxOptions
  /** The keys of the rejected messages, the least recent first. */
  #rejectedKeys: readonly string[] = []
  /** The announcements whose latest event PagerDuty has rejected, by id. They count as delivered, but paged no one. */
  readonly #lostPages = new Map<string, { readonly failure: Failure; readonly wallMs: number }>()
  /** The wall time of the last successful test. */
  testedMs = 0
  #repeatedMs = Number.NEGATIVE_INFINITY
  #test: { readonly ids: Set<string>; readonly done: Promise<void>; result: TestResult } | null = null

  constructor(channel: Channel, options: OutboxOptions) {
    this.channel = channel
    this.#options = options
  }

  /** The channel's failure, or that of a lost page. */
  get failure(): Failure | null {
    return this.channel.failure ?? this.#lostPages.values().next().value?.failure ?? null
  }

  /** Forgets the lost pages whose incidents have closed, or that precede a successful test of any broker. */
  forgetLostPages(testedMs: number): void {
    for (const [id, { wallMs }] of this.#lostPages) {
      const isOpen = this.#options.ledger.announcements().some(each => each.id === id && each.closedMs === null)
      if (!isOpen || wallMs <= testedMs) this.#lostPages.delete(id)
    }
  }

  /** The messages that the destination lacks, the most urgent first. Each has its announcement's latest revision. */
  pending(): Message[] {
    const { ledger, clock, sightings } = this.#options
    const { id, type } = this.channel.destination
    const all = type === 'heartbeat' ? [] : ledger.announcements()
    const messages = all.flatMap((announcement): Message[] => {
      const { closedMs, members, destinations } = announcement
      const stage = stageOf(announcement)
      const delivered = ledger.deliveredStage(announcement, id)
      if (delivered === 'closed') return []
      const update = updateOf(announcement)
      if (delivered === stage && (update === null || update === ledger.deliveredUpdate(announcement, id))) return []
      // Do not open an incident that has since been silenced or explained, or that only an isolated broker saw.
      const isNews = (each?: Sighting): boolean => each?.isAudible === true && (delivered !== null || !each.isExplained)
      if (closedMs === null && !members.some(member => isNews(sightings.of(member)))) return []
      if (delivered !== null) {
        const isUpdate = closedMs === null && (delivered === stage || !isCritical(announcement))
        return [{ announcement, type: isUpdate ? 'updated' : stage }]
      }
      if (closedMs !== null && (clock.wallMs() - closedMs >= EXPIRY_MS || !destinations.includes(id))) return []
      if (all.some(other => covers(other, announcement) && ledger.deliveredStage(other, id) !== null)) return []
      return [{ announcement, type: closedMs === null ? 'opened' : 'closed' }]
    })
    // A rejected message is retried last, so that it cannot block the others.
    const turnOf = ({ announcement }: Message): number => this.#rejectedKeys.indexOf(announcement.key)
    return messages.sort(
      (a, b) => turnOf(a) - turnOf(b) || urgencyOf(b) - urgencyOf(a) || openedMsOf(a) - openedMsOf(b)
    )
  }

  /** Sends at most one new message, which also keeps within Slack's rate limit. */
  async sendNext(): Promise<void> {
    const { ledger, clock, onAttempt } = this.#options
    const { channel } = this
    if (channel.isBusy) return
    const nowMs = clock.monotonicMs()
    const repeats = this.#repeats()
    if (repeats !== null && nowMs - this.#repeatedMs >= REPEAT_MS) {
      const failure = await this.#send(repeats)
      if (failure !== null) return onAttempt(channel, null, failure)
      this.#repeatedMs = nowMs
    }
    const pending = this.pending()
    const key = pending[0]?.announcement.key
    // Of the messages with this key, send the oldest first. A late `closed` would resolve the problem's recurrence.
    const [message] = pending
      .filter(each => each.announcement.key === key)
      .sort((a, b) => openedMsOf(a) - openedMsOf(b))
    if (key === undefined || message === undefined) return
    const failure = await this.#send([message])
    const isRejected = failure?.isRejection === true
    // PagerDuty forbids the retry of a rejected event. Other receivers get retries, as the cause may be a wrong secret.
    if (failure === null || (isRejected && channel.destination.type === 'pagerduty'))
      ledger.recordDelivery(message.announcement, channel.destination.id)
    // A lost page causes the finding `notification-failing`. If that finding's own page counted, it would never end.
    const isPage =
      channel.destination.type === 'pagerduty' && message.announcement.opened.content.cause !== 'notification-failing'
    if (failure === null) this.#lostPages.delete(message.announcement.id)
    else if (isRejected && isPage) this.#lostPages.set(message.announcement.id, { failure, wallMs: clock.wallMs() })
    const isStillRejected = (each: string): boolean =>
      each !== key && pending.some(other => other.announcement.key === each)
    this.#rejectedKeys = [...this.#rejectedKeys.filter(isStillRejected), ...(isRejected ? [key] : [])]
    onAttempt(channel, message, failure)
  }

  /** Starts a test, or joins the one in progress. The caller asks again with the same `id` until it is done. */
  async test(id: string): Promise<TestResult> {
    const { clock, onAttempt } = this.#options
    let test = this.#test
    if (test === null || (test.result.isDone && !test.ids.has(id))) {
      const atMs = clock.wallMs()
      const ended = { escalated: null, closedMs: null, members: [], digestCauses: [], destinations: [] }
      const message: Message = {
        type: 'test',
        announcement: { id, key: id, sinceMs: atMs, opened: { atMs, content: TEST }, ...ended }
      }
      const done = this.#send([message]).then(failure => {
        started.result = { isDone: true, problem: failure?.text ?? null }
        if (failure === null) this.testedMs = clock.wallMs()
        onAttempt(this.channel, message, failure)
      })
      const started = { ids: new Set<string>(), done, result: { isDone: false, problem: null } as TestResult }
      this.#test = test = started
    }
    test.ids.add(id)
    await waitAtMost(clock, TEST_WAIT_MS, test.done)
    return test.result
  }

  /** What the destination expects every minute; null if nothing. */
  #repeats(): Message[] | null {
    const { ledger } = this.#options
    const { id, type } = this.channel.destination
    if (type === 'heartbeat') return []
    const isFiring = (each: Announcement): boolean =>
      each.closedMs === null && ledger.deliveredStage(each, id) === stageOf(each)
    const firing = type === 'alertmanager' ? ledger.announcements().filter(isFiring) : []
    return firing.length === 0 ? null : firing.map(announcement => ({ type: 'opened', announcement }))
  }

  #send(messages: readonly Message[]): Promise<Failure | null> {
    return this.channel.send(requestsOf(this.channel.destination, messages, this.#options.sender()))
  }
}

/** Whether `a` makes `b` redundant. Brokers that cannot reach each other announce the same incident separately. */
function covers(a: Announcement, b: Announcement): boolean {
  if (a.key !== b.key || a.digestCauses.length > 0) return false
  return b.closedMs === null
    ? a.closedMs === null
    : a.opened.atMs < b.closedMs && b.opened.atMs < (a.closedMs ?? Infinity)
}

function urgencyOf({ type, announcement }: Message): number {
  if (type === 'closed') return 0
  return isCritical(announcement) ? 2 : 1
}

function openedMsOf({ announcement }: Message): number {
  return announcement.opened.atMs
}
