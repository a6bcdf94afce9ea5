// Checks that every alert fires when its cause is provoked, and resolves when the cause is gone.
import fs from 'node:fs'
import path from 'node:path'
import { hasProgram } from '../../../delivery/stack/files.ts'
import { type Cleanup, withCleanup } from '../../../faults/durability/cleanup.ts'
import { hasAlertmanager } from '../../alerts/live-alertmanager.ts'
import { root, rules } from '../../alerts/shipped.ts'
import type { Act } from './act.ts'
import { acts, nothingScraped } from './acts/index.ts'
import { checkIdleBroker } from './nothing-happens.ts'
import { AlertHarness } from './theatre.ts'
import { whyUnprovoked } from './unprovoked.ts'

/** Kept low, because brokers and clients share the machine with Prometheus. */
const CONCURRENT_ACTS = 3
/** The negative control renames this metric in the rules, so this alert must not fire. */
const RENAMED = { alert: 'HighNetworkErrors', metric: 'streambus_network_errors_total', limitMs: 20_000 }

export interface AlertsOptions {
  readonly say: (line: string) => void
  /** The directory for configuration files and data. */
  readonly folder: string
  /** Runs only the acts whose name contains one of these words. Default: all acts and the negative controls. */
  readonly words?: readonly string[]
}

/** Why the alert tests cannot run on this machine, or null if they can. */
export function whyNotAlerts(): string | null {
  if (!hasProgram('prometheus')) return 'prometheus is not installed'
  return hasAlertmanager ? null : 'prometheus-alertmanager is not installed'
}

/**
 * Provokes each alert on real brokers. Alertmanager must report it to a webhook as firing, and as resolved after the
 * repair. Returns one message per problem.
 */
export function checkAlerts({ say, folder, words = [] }: AlertsOptions): Promise<string[]> {
  return withCleanup(async cleanup => {
    const isWanted = ({ name }: Act): boolean => words.length === 0 || words.some(word => name.includes(word))
    const theatre = await AlertHarness.open('full', path.join(root, 'alerts'), folder, cleanup)
    const problems = words.length === 0 ? await checkIdleBroker(theatre, { cleanup, say }) : []
    problems.push(...(await playAll(theatre, [...acts, nothingScraped].filter(isWanted), { cleanup, say })))
    if (words.length === 0) {
      if (!theatre.told.has('Watchdog')) problems.push('Watchdog was not told')
      problems.push(...(await renamedControl(folder, cleanup)))
      for (const { alert, why } of unprovoked()) say(`not provoked: ${alert}, ${why}`)
    }
    return problems
  })
}

/** Plays the acts that can run on this machine, several at a time. Returns one message per problem. */
export async function playAll(
  theatre: AlertHarness,
  chosen: readonly Act[],
  { cleanup, say }: { readonly cleanup: Cleanup; readonly say: (line: string) => void }
): Promise<string[]> {
  const problems: string[] = []
  const play = async (act: Act): Promise<void> => {
    const reason = act.whyNot?.() ?? null
    if (reason !== null) return say(`SKIPPED ${act.alerts.join(', ')}: ${reason}`)
    const found = await theatre.play(act, { cleanup, say })
    problems.push(...found)
    if (found.length === 0) say(`${act.name}: ${act.alerts.join(', ')} fired and resolved`)
    for (const problem of found) say(problem)
  }
  const isLast = ({ name }: Act): boolean => name === nothingScraped.name
  const left = chosen.filter(act => !isLast(act))
  const turns = Array.from({ length: CONCURRENT_ACTS }, async () => {
    for (let act = left.shift(); act !== undefined; act = left.shift()) await play(act)
  })
  await Promise.all(turns)
  for (const act of chosen.filter(isLast)) await play(act)
  return problems
}

function unprovoked(): { alert: string; why: string }[] {
  const whys = new Map(rules.alerts.map(rule => [rule.alert, whyUnprovoked(rule)]))
  return [...whys].flatMap(([alert, why]) => (why === null ? [] : [{ alert, why }]))
}

/** Negative control: with rules that read a nonexistent metric, the test must notice that the alert does not fire. */
async function renamedControl(folder: string, cleanup: Cleanup): Promise<string[]> {
  const { alert, metric, limitMs } = RENAMED
  const act = acts.find(({ alerts }) => alerts.includes(alert))
  if (act === undefined) throw new Error(`no act makes ${alert} fire`)
  const own = path.join(folder, 'renamed')
  const shipped = path.join(own, 'alerts')
  fs.cpSync(path.join(root, 'alerts'), shipped, { recursive: true })
  for (const name of fs.readdirSync(shipped).filter(each => each.endsWith('.yml'))) {
    const file = path.join(shipped, name)
    fs.writeFileSync(file, fs.readFileSync(file, 'utf8').replaceAll(metric, `${metric}_renamed`))
  }
  const theatre = await AlertHarness.open('full', shipped, own, cleanup)
  const found = await theatre.play({ ...act, limitMs }, { cleanup, say() {} })
  return found.length > 0 ? [] : [`negative control: ${alert} fires although its rule reads another metric`]
}
