// Polls Prometheus for the state of a drill's alerts until all of them fire.
import { DrillError, pause } from './scenario.ts'

export type AlertState = 'inactive' | 'pending' | 'firing'

interface AlertsResponse {
  readonly data: {
    readonly alerts: readonly { readonly labels: Readonly<Record<string, string>>; readonly state: AlertState }[]
  }
}

/** Each alert's state by name: `firing` if any of its instances fires. Throws DrillError if the query fails. */
export async function alertStates(prometheusUrl: string): Promise<Map<string, AlertState>> {
  const { data } = await fetchAlerts(`${prometheusUrl.replace(/\/$/, '')}/api/v1/alerts`)
  const states = new Map<string, AlertState>()
  for (const { labels, state } of data.alerts) {
    const name = labels['alertname'] ?? ''
    if (states.get(name) !== 'firing') states.set(name, state)
  }
  return states
}

async function fetchAlerts(url: string): Promise<AlertsResponse> {
  try {
    const response = (await (await fetch(url)).json()) as Partial<AlertsResponse>
    if (response.data?.alerts !== undefined) return { data: response.data }
  } catch (error) {
    const { message, cause } = error as Error
    throw new DrillError(`--prometheus: ${url} cannot be read: ${cause instanceof Error ? cause.message : message}`)
  }
  throw new DrillError(`--prometheus: ${url} has no alerts; is that a Prometheus? It usually is http://localhost:9090`)
}

export interface WatchOptions {
  readonly prometheusUrl: string
  readonly alerts: readonly string[]
  readonly signal: AbortSignal
  readonly everyMs?: number
  say(text: string): void
}

/**
 * Prints the alerts' state changes until all fire or the signal is aborted, and returns those that are not firing.
 * Throws DrillError if a query fails.
 */
export async function watchAlerts(options: WatchOptions): Promise<readonly string[]> {
  const { prometheusUrl, alerts, signal, everyMs = 5_000, say } = options
  const before = new Map<string, AlertState>(alerts.map(alert => [alert, 'inactive']))
  while (!signal.aborted) {
    const states = await alertStates(prometheusUrl)
    for (const alert of alerts) {
      const state = states.get(alert) ?? 'inactive'
      if (state !== before.get(alert)) say(`${alert}: ${before.get(alert)} → ${state}`)
      before.set(alert, state)
    }
    if (silent().length === 0) break
    await pause(everyMs, signal)
  }
  return silent()

  function silent(): readonly string[] {
    return alerts.filter(alert => before.get(alert) !== 'firing')
  }
}
