// Plays the plan of a run on a cluster: starts its clients, lets them work, makes the change, and watches its effect.
import { setTimeout as sleep } from 'node:timers/promises'
import { runClient } from '../clients.ts'
import type { Cluster } from '../cluster.ts'
import type { ClientSpec } from '../scenario.ts'
import { Stage } from '../stage.ts'
import { type Plan, patched, type Role } from './plan.ts'
import { BASELINE_SECONDS, OBSERVED_SECONDS } from './suffering.ts'

/** The time in which the clients must consume their first record, and in which a client must close. */
const START_SECONDS_MAX = 60
const CLOSE_SECONDS_MAX = 15
/** The first seconds of a client have rebalances and a backlog, so they are not part of the baseline. */
const WARM_UP_SECONDS = 15
export const RUN_SECONDS_MAX =
  START_SECONDS_MAX + WARM_UP_SECONDS + BASELINE_SECONDS + CLOSE_SECONDS_MAX + OBSERVED_SECONDS

/** Creates the run's topic and user. */
export async function prepare(plan: Plan, cluster: Cluster, python: string): Promise<Stage> {
  const { name, clients } = plan
  const stage = new Stage({ name, source: '', summary: '', clients, proof: () => true }, cluster, python)
  await stage.createTopic('events', plan.change.workload.isAlone ? { replicationFactor: 1 } : {})
  const login = clients.writer.login
  if (login !== undefined) await stage.cli(['user', 'add', stage.name(login.user)], [`${login.password}\n`])
  return stage
}

/** Records the event `changed` when the change takes effect. The clients keep running afterwards. */
export async function play(plan: Plan, stage: Stage): Promise<void> {
  const restarted = restartedClientOf(plan)
  const start = (client: string, spec: ClientSpec): void =>
    void runClient(stage, client, spec).catch(error => stage.event(`failed.${String(error)}`))
  const waitFor = (event: string, seconds: number): Promise<void> =>
    Promise.race([stage.at(event), sleep(seconds * 1_000)])
  for (const [client, spec] of Object.entries(plan.clients)) {
    start(client, client === restarted ? { ...spec, stopAt: 'deploying' } : spec)
  }
  await waitFor('reader.consumed', START_SECONDS_MAX)
  await sleep((WARM_UP_SECONDS + BASELINE_SECONDS) * 1_000)
  stage.event('deploying')
  if (restarted !== null) await waitFor(`${restarted}.stopped`, CLOSE_SECONDS_MAX)
  if (plan.change.workload.losesOffsets) await stage.cli(['group', 'delete', stage.name('group'), '--yes'])
  const command = commandOf(plan, stage)
  if (command !== null) await stage.cli(command)
  stage.event('changed')
  if (restarted !== null) {
    const { field, setting } = plan.change
    start(restarted, patched(plan.clients[restarted], command === null ? { [field]: { [setting]: plan.value } } : {}))
  }
  await sleep(OBSERVED_SECONDS * 1_000)
  stage.event('ended')
}

/** A client gets a new setting as in a deployment: it closes, and starts again. */
function restartedClientOf({ change: { target, workload }, changed }: Plan): Role | null {
  if (workload.rejoins) return 'reader'
  return target.endsWith('-quota') ? null : changed
}

/** The `streambus` command that makes the change; null if it is a client's setting. */
function commandOf({ change: { target, field, setting }, value, changed }: Plan, stage: Stage): string[] | null {
  const assignment = `${setting}=${String(value)}`
  if (target === 'topic') return ['config', 'set', 'topic', stage.name('events'), assignment]
  if (target === 'broker') return ['config', 'set', 'broker', 'default', assignment]
  if (!target.endsWith('-quota')) return null
  return ['quota', 'set', '--client-id', stage.name(changed ?? ''), `--${field}`, String(value)]
}
