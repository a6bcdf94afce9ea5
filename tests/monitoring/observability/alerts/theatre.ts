// Runs the shipped alert rules 60 times as fast, and checks that each act makes its alerts fire and resolve.

import fs from 'node:fs'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { type ClusterBroker, startCluster } from '@streambus/testkit'
import { parse, stringify } from 'yaml'
import { runningMs } from '../../../../tools/wait.ts'
import { startBroker } from '../../../faults/durability/broker.ts'
import { Cleanup } from '../../../faults/durability/cleanup.ts'
import { type AlertLabels, LiveAlertmanager } from '../../alerts/live-alertmanager.ts'
import { RULE_SETS, type RuleSet } from '../../alerts/shipped.ts'
import { LivePrometheus } from '../prometheus.ts'
import type { Act, Stage, TargetOptions } from './act.ts'
import { compressAlertmanager, compressRules } from './compress.ts'
import { Targets } from './targets.ts'
import { Webhook } from './webhook.ts'

const LIMIT_MS = 180_000
const POLL_MS = 200

/** `wanted` is a name such as 'HighConsumerLag', 'EventLoopBlocked/critical' or 'ErrorBudgetBurnFast/1h'. */
function matches(wanted: string, labels: AlertLabels): boolean {
  const [name, which] = wanted.split('/')
  return labels['alertname'] === name && [undefined, labels['severity'], labels['window']].includes(which)
}

/**
 * An act expects each symptom of its incident, so this removes the inhibit rules that reduce an incident to one page.
 * tests/monitoring/alerts/paging.test.ts checks those.
 */
function withoutIncidentInhibitions(text: string): string {
  const config = parse(text) as { inhibit_rules: { source_matchers: string[]; target_matchers: string[] }[] }
  const kept = config.inhibit_rules.filter(
    rule => !rule.source_matchers.some(each => each.includes('Incident')) && !rule.target_matchers.includes('extent=""')
  )
  return stringify({ ...config, inhibit_rules: kept })
}

/** Other processes may fill the host's disk during any act. */
function isHostDiskIncident(labels: AlertLabels): boolean {
  return labels['cause'] === 'disk-filling'
}

/** Prometheus and Alertmanager with the shipped rules and routes, sped up 60 times, and a webhook receiver. */
export class AlertHarness {
  readonly prometheus: LivePrometheus
  readonly #webhook: Webhook
  readonly #targets: Targets

  private constructor(prometheus: LivePrometheus, webhook: Webhook, targets: Targets) {
    this.prometheus = prometheus
    this.#webhook = webhook
    this.#targets = targets
  }

  /** `alertsFolder` has the shipped rules and routes. `folder` receives their sped-up copies. */
  static async open(set: RuleSet, alertsFolder: string, folder: string, cleanup: Cleanup): Promise<AlertHarness> {
    fs.mkdirSync(folder, { recursive: true })
    const webhook = await Webhook.start()
    cleanup.add('webhook', () => webhook.stop())
    const routes = path.join(folder, 'alertmanager.yml')
    const shippedRoutes = fs.readFileSync(path.join(alertsFolder, 'alertmanager.yml'), 'utf8')
    fs.writeFileSync(routes, withoutIncidentInhibitions(compressAlertmanager(shippedRoutes, webhook.url)))
    const alertmanager = await LiveAlertmanager.start(routes)
    cleanup.add('Alertmanager', () => alertmanager.stop())
    const ruleFiles = RULE_SETS[set].map(name => {
      const file = path.join(folder, path.basename(name))
      fs.writeFileSync(file, compressRules(fs.readFileSync(path.join(alertsFolder, name), 'utf8')))
      return file
    })
    const data = path.join(folder, 'prometheus')
    fs.mkdirSync(data)
    const targets = new Targets(path.join(folder, 'targets.json'))
    const prometheus = await LivePrometheus.start(data, {
      jobs: [{ job_name: 'streambus', file_sd_configs: [{ files: [targets.file] }] }],
      ruleFiles,
      alertmanager: new URL(alertmanager.url).host
    })
    cleanup.add('Prometheus', () => prometheus.stop())
    return new AlertHarness(prometheus, webhook, targets)
  }

  /** Runs an act to its end. Returns one message per problem. */
  async play(act: Act, options: { readonly cleanup: Cleanup; say(text: string): void }): Promise<readonly string[]> {
    const cleanup = new Cleanup()
    const undo = options.cleanup.add(act.name, () => cleanup.run())
    const end = new AbortController()
    const stage = this.#stage(act, { ...options, cleanup, signal: end.signal })
    const problems: string[] = []
    const firstIndex = this.#webhook.told.length
    try {
      const performing = act.perform(stage)
      const early = performing.then(() => {
        if (!end.signal.aborted) throw new Error('it ended by itself')
      })
      problems.push(...((await Promise.race([this.#awaitAlerts('firing', act, firstIndex), early])) ?? []))
      end.abort()
      await performing
      if (problems.length === 0) problems.push(...(await this.#awaitAlerts('resolved', act, firstIndex)))
    } catch (error) {
      problems.push((error as Error).message)
    } finally {
      end.abort()
      await undo()
    }
    return problems.map(problem => `${act.name}: ${problem}`)
  }

  /** The names of all alerts that have fired so far. */
  get told(): ReadonlySet<string> {
    return new Set(this.#webhook.told.map(({ labels }) => labels['alertname'] ?? ''))
  }

  /** The names of the alerts that have fired for one cluster. */
  toldOf(cluster: string): readonly string[] {
    const own = this.#webhook.told.filter(({ labels }) => labels['cluster'] === cluster && !isHostDiskIncident(labels))
    return [...new Set(own.map(({ labels }) => labels['alertname'] ?? ''))]
  }

  #stage(
    act: Act,
    { cleanup, signal, say }: { cleanup: Cleanup; signal: AbortSignal; say(text: string): void }
  ): Stage {
    const place = (address: string, { job, scrapeSeconds }: TargetOptions = {}): void => {
      const remove = this.#targets.add(address, {
        cluster: act.name,
        ...(job === undefined ? {} : { job }),
        scrapeSeconds
      })
      cleanup.add(`target ${address}`, remove)
    }
    const untilScraped = async ({ adminUrl }: { readonly adminUrl: string }): Promise<void> => {
      const address = new URL(adminUrl).host
      place(address)
      await this.prometheus.until(`up{instance="${address}"} == 1`, samples => samples.length === 1)
    }
    return {
      signal,
      cleanup,
      say: text => say(`${act.name}: ${text}`),
      startBroker: async brokerOptions => {
        const [broker] = await startBroker(cleanup, brokerOptions ?? {})
        await untilScraped(broker)
        return broker
      },
      async startThreeBrokers() {
        const { brokers, stop } = await startCluster(3)
        cleanup.add('brokers', stop)
        await Promise.all(brokers.map(untilScraped))
        return brokers as [ClusterBroker, ClusterBroker, ClusterBroker]
      },
      scrape: place,
      scrapeNothing: () => this.#targets.hide()
    }
  }

  /** Returns the alerts that have not reached `status` within the act's timeout. */
  async #awaitAlerts(status: 'firing' | 'resolved', act: Act, firstIndex: number): Promise<readonly string[]> {
    const untilMs = runningMs() + (act.limitMs ?? LIMIT_MS)
    let missing: readonly string[] = act.alerts
    while (runningMs() < untilMs) {
      const reports = this.#webhook.told.slice(firstIndex).filter(({ labels }) => belongsTo(act, labels))
      missing = act.alerts.filter(wanted => {
        const last = new Map<string, string>()
        for (const one of reports) if (matches(wanted, one.labels)) last.set(JSON.stringify(one.labels), one.status)
        const statuses = [...last.values()]
        return status === 'firing' ? statuses.length === 0 : !statuses.every(each => each === 'resolved')
      })
      if (missing.length === 0) return []
      await sleep(POLL_MS)
    }
    return missing.map(wanted => `${wanted} was not told as ${status}`)
  }
}

/** Alerts about the monitoring system itself have no cluster label. */
function belongsTo(act: Act, labels: AlertLabels): boolean {
  return labels['cluster'] === undefined || (labels['cluster'] === act.name && !isHostDiskIncident(labels))
}
