// Runs an alert drill until its alerts fire or the time is up, and then undoes it.
import { type DrillContext, pause, type Scenario } from './scenario.ts'
import { alertStates, watchAlerts } from './watch.ts'

export interface PlayOptions {
  readonly scenario: Scenario
  readonly stage: DrillContext
  /** The maximum duration of the drill. */
  readonly limitMs: number
  /** With null, the drill runs until `limitMs` without checking the alerts. */
  readonly prometheusUrl: string | null
  /** The interval at which Prometheus is polled. */
  readonly everyMs?: number
}

/**
 * Runs a scenario until its alerts fire, the limit is reached or `stage.signal` is aborted, and then undoes it. Returns
 * the exit code, which is 1 if an alert did not fire. Throws DrillError if the scenario cannot run.
 */
export async function playDrill({ scenario, stage, limitMs, ...watch }: PlayOptions): Promise<number> {
  const { alerts, does } = scenario
  // Fails early if Prometheus is unreachable, before there is anything to undo.
  if (watch.prometheusUrl !== null) await alertStates(watch.prometheusUrl)
  const end = new AbortController()
  const signal = AbortSignal.any([end.signal, stage.signal])
  stage.say(`${does}; ${alerts.join(', ')} should fire`)
  const playing = scenario.run({ ...stage, signal })
  const watched = watching()
  try {
    // A scenario that finishes before its signal is aborted has failed.
    const unfired = await Promise.race([watched, playing.then(() => (signal.aborted ? watched : alerts))])
    if (unfired.length === 0) return 0
    const why = stage.signal.aborted ? 'when it was interrupted' : `within ${Math.round(limitMs / 6_000) / 10} minutes`
    stage.say(`${unfired.length} of ${alerts.length} did not fire ${why}: ${unfired.join(', ')}`)
    return 1
  } finally {
    end.abort()
    await playing.catch(() => {})
  }

  async function watching(): Promise<readonly string[]> {
    const limit = new AbortController()
    const until = AbortSignal.any([limit.signal, signal])
    const waiting = pause(limitMs, signal).then(() => limit.abort())
    if (watch.prometheusUrl !== null) {
      const { prometheusUrl, everyMs } = watch
      return watchAlerts({ prometheusUrl, alerts, signal: until, say: stage.say, ...(everyMs && { everyMs }) })
    }
    await waiting
    return []
  }
}
