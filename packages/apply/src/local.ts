// Applies a file from inside a broker's process, for `streambus start --apply` and the testkit.
import {
  inProcessRegistry,
  inProcessSender,
  liveBrokerCount,
  readMirrorInventory,
  readTopics,
  referencedSubject
} from '@streambus/admin'
import type { Config, LocalAdmin, RunOptions } from '@streambus/broker'
import { TOPIC_SETTINGS, validateTopicConfigs } from '@streambus/broker/config'
import { sleep } from '@streambus/wire-client'
import { applyPlan, planChanges } from './apply.ts'
import { isForeignSetting, positionOf } from './plan/configs.ts'
import { titleOf } from './plan/plan.ts'
import { schemaErrorsOffline } from './plan/schemas.ts'
import { type Problem, problemText, type SchemasSpec, type Spec, SpecError } from './spec.ts'
import type { Target } from './target.ts'

const POLL_MS = 200
const REMINDER_MS = 30_000
/**
 * Limits the retries, which are needed because brokers that apply a file concurrently invalidate each other's plans.
 */
const ATTEMPTS_MAX = 5
const RETRY_MS = 1_000
/** The default replication factor is the number of brokers, up to this limit. */
const DEFAULT_REPLICAS_MAX = 3

/** Runs the checks that need no broker. `brokersMax` is the maximum cluster size. Throws SpecError. */
export async function checkBeforeStart(spec: Spec, brokersMax = Infinity): Promise<void> {
  const problems: Problem[] = []
  const knownSettings = new Map(Object.entries(TOPIC_SETTINGS))
  for (const topic of spec.topics ?? []) {
    const { name, at, replicationFactor = 1, config, defaults } = topic
    if (replicationFactor > brokersMax) {
      problems.push({
        at,
        message: `topic ${name} needs ${replicationFactor} brokers, but there will be ${brokersMax}`
      })
    }
    const settings = [...defaults, ...config].filter(([setting]) => !isForeignSetting(setting, knownSettings))
    for (const problem of validateTopicConfigs(new Map(settings.map(([setting, { value }]) => [setting, value])))) {
      problems.push({ at: positionOf(topic, problem.name), message: problem.message })
    }
  }
  if (spec.schemas !== undefined && isSelfContained(spec.schemas)) {
    problems.push(...(await schemaErrorsOffline(spec.schemas)))
  }
  if (problems.length > 0) throw new SpecError(problems)
}

/** Whether the schemas can be checked offline: they need no references or compatibility level from the registry. */
function isSelfContained({ config, subjects = [] }: SchemasSpec): boolean {
  const counts = new Map(subjects.map(({ name, versions }) => [name, versions.length]))
  return subjects.every(({ name, config: subjectConfig, versions }) => {
    const isLevelKnown = versions.length < 2 || 'compatibility' in subjectConfig || 'compatibility' in config
    const references = versions.flatMap(version => version.references)
    return (
      isLevelKnown && references.every(each => each.version <= (counts.get(referencedSubject(name, each.subject)) ?? 0))
    )
  })
}

/** Applies the file without pruning, with replication factors capped at the broker count. Throws SpecError. */
export async function applyForTest(spec: Spec, target: Target): Promise<void> {
  const replicationFactorMax = await liveBrokerCount(target)
  const plan = await planChanges(spec, target, { replicationFactorMax, isAuthorizerOptional: true })
  if (plan.conflicts.length > 0) throw new SpecError(plan.conflicts)
  await applyPlan(plan)
}

/** Checks the file and returns the hook that applies it. `brokers`: the cluster's size, if known. Throws SpecError. */
export async function startupHook(
  spec: Spec,
  { values, sources, cluster }: Config,
  brokers?: number
): Promise<NonNullable<RunOptions['onStarted']>> {
  await checkBeforeStart(spec, brokers ?? (values['cluster.listener'] === 'none' ? 1 : Infinity))
  const seeds = Math.min(Math.max(cluster.seeds.length, 1), DEFAULT_REPLICAS_MAX)
  const defaultReplicas = sources.has('default.replication.factor') ? values['default.replication.factor'] : seeds
  return (admin, signal) => applyAtStartup(spec, admin, { defaultReplicas, signal })
}

export interface StartupOptions {
  /** The expected replication factor of topics that do not state one. */
  readonly defaultReplicas: number
  /** Aborted when the broker shuts down. */
  readonly signal: AbortSignal
}

/**
 * Resolves when the file is applied, or at once if more brokers must join first; it is then applied in the background.
 * A failure rejects only in a single-broker cluster. Otherwise it is logged, so that a bad file does not take down each
 * broker that restarts.
 */
export async function applyAtStartup(spec: Spec, broker: LocalAdmin, options: StartupOptions): Promise<void> {
  const admin = untilAborted(broker, options.signal)
  const { log } = admin
  const target = localTarget(admin)
  const logFailure = (error: Error): void => {
    if (!options.signal.aborted) log.error(`${spec.file} was not applied`, { event: 'apply_failed', err: error })
  }
  const requiredBrokers = await brokersNeeded(spec, target, options.defaultReplicas)
  const applyInCluster = async (): Promise<void> => {
    for (let attempt = 1; !options.signal.aborted; attempt++) {
      try {
        return await applyAndLog(spec, admin)
      } catch (error) {
        if (attempt === ATTEMPTS_MAX) throw error
        await sleep(target.clock, RETRY_MS)
      }
    }
  }
  if ((await liveBrokerCount(target)) < requiredBrokers) {
    awaitBrokers(requiredBrokers, admin, options.signal).then(applyInCluster).catch(logFailure)
  } else if (admin.registeredBrokerCount() > 1) await applyInCluster().catch(logFailure)
  else await applyAndLog(spec, admin)
}

/** Wraps `admin` so that its requests are rejected once the broker is shutting down. */
function untilAborted(admin: LocalAdmin, signal: AbortSignal): LocalAdmin {
  const rejectRequest = (): Promise<never> => Promise.reject(new Error('the broker is shutting down'))
  return {
    ...admin,
    send: (api, body) => (signal.aborted ? rejectRequest() : admin.send(api, body)),
    handleSchemaRequest: request => (signal.aborted ? rejectRequest() : admin.handleSchemaRequest(request))
  }
}

async function brokersNeeded(
  { topics = [], mirrors = [], schemas }: Spec,
  target: Target,
  defaultReplicas: number
): Promise<number> {
  const existingTopics = await readTopics(target)
  const existingMirrors = new Set((await readMirrorInventory(target))?.mirrors.map(({ name }) => name))
  const mirrorReplicas = mirrors
    .filter(({ name }) => !existingMirrors.has(name))
    .map(({ definition: { replicationFactor } }) => (replicationFactor > 0 ? replicationFactor : defaultReplicas))
  // Schemas need `defaultReplicas` brokers, because registering the first schema creates the registry's topic.
  return topics
    .filter(({ name }) => !existingTopics.has(name))
    .reduce(
      (max, { replicationFactor = defaultReplicas }) => Math.max(max, replicationFactor),
      Math.max(schemas ? defaultReplicas : 1, ...mirrorReplicas)
    )
}

async function awaitBrokers(requiredBrokers: number, admin: LocalAdmin, signal: AbortSignal): Promise<void> {
  for (let waitedMs = 0; !signal.aborted; waitedMs += POLL_MS) {
    const liveCount = await liveBrokerCount(localTarget(admin))
    if (liveCount >= requiredBrokers) return
    if (waitedMs % REMINDER_MS === 0) {
      const message = `the resource file will be applied when ${requiredBrokers} brokers are live; there are ${liveCount}`
      admin.log[waitedMs === 0 ? 'info' : 'warn'](message, { event: 'apply_waiting' })
    }
    await sleep(admin.clock, POLL_MS)
  }
}

/** A conflict, such as a partition that an operator added, is logged and skipped, so that the broker still starts. */
async function applyAndLog(spec: Spec, admin: LocalAdmin): Promise<void> {
  const { log } = admin
  const plan = await planChanges(spec, localTarget(admin))
  await applyPlan(plan)
  const { changes, conflicts, notes } = plan
  for (const text of [...conflicts.map(problemText), ...notes]) log.warn(text, { event: 'apply_skipped' })
  for (const change of changes) {
    for (const warning of change.warnings) log.warn(`${titleOf(change)}: ${warning}`, { event: 'apply_warning' })
  }
  log.info(`applied ${spec.file}`, { event: 'apply_finished', changes: changes.length })
}

export function localTarget(admin: LocalAdmin): Target {
  const { clock, hasPassword } = admin
  const registry = inProcessRegistry(admin.handleSchemaRequest)
  return { ...inProcessSender(admin), clock, hasPassword, registry, principal: null }
}
