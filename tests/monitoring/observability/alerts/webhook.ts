// Receives the notifications that Alertmanager sends during the alert tests.
import { once } from 'node:events'
import http from 'node:http'
import type { AddressInfo } from 'node:net'
import { json } from 'node:stream/consumers'
import type { AlertLabels } from '../../alerts/live-alertmanager.ts'

/** One alert in a notification from Alertmanager. */
export interface ReportedAlert {
  readonly labels: AlertLabels
  readonly annotations: Readonly<Record<string, string>>
  readonly receiver: string
  readonly status: 'firing' | 'resolved'
}

interface Notification {
  readonly receiver: string
  readonly alerts: readonly Omit<ReportedAlert, 'receiver'>[]
}

/** Receives what Alertmanager sends, as a chat or a pager would. */
export class Webhook {
  readonly #server = http.createServer()
  readonly #alerts: ReportedAlert[] = []

  private constructor() {
    this.#server.on('request', (request, response) => void this.#onRequest(request, response))
  }

  async #onRequest(request: http.IncomingMessage, response: http.ServerResponse): Promise<void> {
    const { receiver, alerts } = (await json(request)) as Notification
    for (const alert of alerts) this.#alerts.push({ ...alert, receiver })
    response.end()
  }

  static async start(): Promise<Webhook> {
    const webhook = new Webhook()
    webhook.#server.listen(0, '127.0.0.1')
    await once(webhook.#server, 'listening')
    return webhook
  }

  get url(): string {
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`
  }

  /** All reported alerts, in order. An alert that keeps firing appears repeatedly. */
  get told(): readonly ReportedAlert[] {
    return this.#alerts
  }

  stop(): void {
    this.#server.close()
    this.#server.closeAllConnections()
  }
}
