// One notifier with a scripted diagnosis and scripted receivers, on a manual clock.
import { type Cause, finding, type Incident, type Subject } from '@streambus/diagnosis'
import { ManualClock } from '../../../testkit/src/manual-clock.ts'
import { EventHistory } from '../../src/cluster-view/history/event-history.ts'
import { Notifier } from '../../src/notify/notifier.ts'
import type { HttpRequest, HttpResponse } from '../../src/notify/send-http.ts'
import { NO_OTHER_BROKERS } from '../../src/rpc/other-brokers.ts'
import { strictTasks } from '../strict-tasks.ts'

export const SECRET = `whsec_${Buffer.alloc(32, 7).toString('base64')}`
export const URLS = {
  webhook: `https://webhook.test/#${SECRET}`,
  slack: 'slack+https://slack.test/',
  pagerduty: `pagerduty+https://pagerduty.test/#${'k'.repeat(32)}`,
  alertmanager: 'alertmanager+https://alertmanager.test/'
}
const OK = { status: 200, retryAfter: undefined }

export function incident(identity: string, fields: Partial<Incident> = {}): Incident {
  const [cause = '', kind, name = ''] = identity.split(' ')
  const texts = { title: identity, evidence: [`${name} has a problem.`], next: `Repair ${name}.` }
  const base = finding({ cause: cause as Cause, subject: { kind, name } as Subject, ...texts })
  return { ...base, sinceMs: 1_700_000_000_000, consequences: [], ...fields }
}

export class Rig {
  readonly clock = new ManualClock()
  readonly events: EventHistory
  readonly requests: (HttpRequest & { readonly atMs: number; isAccepted: boolean })[] = []
  respond: (request: HttpRequest) => Partial<HttpResponse> | Promise<never> = () => OK
  missingBrokers: number[] = []
  consoleUrl = 'https://console.test'
  notifier!: Notifier
  #diagnosis = { incidents: [] as readonly Incident[], omitted: 0 }

  constructor(urls: readonly string[] = [URLS.webhook], heartbeatUrl = '') {
    const alone = { nodeId: 1, clock: this.clock, others: NO_OTHER_BROKERS, onError: rethrow }
    this.events = new EventHistory({ ...alone, tasks: strictTasks(this.clock), incarnation: 'i', brokers: () => [] })
    this.restart(urls, heartbeatUrl)
  }

  /** Keeps only the history, as the disk does. */
  restart(urls: readonly string[] = [URLS.webhook], heartbeatUrl = ''): void {
    const { clock, events } = this
    this.notifier?.stop()
    this.notifier = new Notifier({
      tasks: strictTasks(clock),
      nodeId: 1,
      clock,
      events,
      values: { 'notify.urls': urls, 'notify.heartbeat.url': heartbeatUrl },
      others: NO_OTHER_BROKERS,
      brokerIds: () => [1],
      diagnosis: async () => ({
        ...this.#diagnosis,
        computedMs: clock.wallMs(),
        computedBy: 1,
        missingBrokers: this.missingBrokers
      }),
      sendHttp: async request => {
        const entry = { ...request, atMs: clock.monotonicMs(), isAccepted: false }
        this.requests.push(entry)
        const response = { ...OK, ...(await this.respond(request)) }
        entry.isAccepted = response.status === 200
        return response
      },
      onAttempt: () => {},
      onError: rethrow
    })
    this.notifier.start({ clusterId: 'cluster-1', consoleUrl: this.consoleUrl })
  }

  /** Returns the webhook messages that were accepted meanwhile, as type and title. */
  async run(seconds: number, incidents: readonly Incident[] = [], omitted = 0): Promise<string[]> {
    const earlierCount = this.bodies('webhook').length
    const isCritical = ({ severity }: Incident): number => Number(severity === 'critical')
    this.#diagnosis = { incidents: incidents.toSorted((a, b) => isCritical(b) - isCritical(a)), omitted }
    for (let left = seconds; left > 0; left -= 5) {
      this.clock.advance(5_000)
      await new Promise(setImmediate)
    }
    return this.bodies('webhook')
      .slice(earlierCount)
      .map(({ type, data }) => `${type.replace('incident.', '')} ${data.title}`)
  }

  /** The JSON of the accepted requests. */
  bodies(type: keyof typeof URLS): ReturnType<typeof JSON.parse>[] {
    return this.requests
      .filter(({ url, isAccepted }) => isAccepted && url.includes(type))
      .map(({ body }) => JSON.parse(body ?? ''))
  }
}

function rethrow(error: Error): never {
  throw error
}
