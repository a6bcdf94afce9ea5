// Changes mirrors and, on the active controller, follows their sources' topics and other resources.
import { viaAnyBroker } from '@streambus/admin'
import { waitAtMost } from '@streambus/base/scheduling'
import {
  type AlterMirrorResponse,
  type ControlMirrorRequest,
  type ControlMirrorResponse,
  type Input,
  reverseMirrorApi
} from '@streambus/protocol'
import { BrokerError } from '@streambus/wire-client'
import { type ApiError, apiError, NO_ERROR } from '../../controller/command-queue.ts'
import { isActive } from '../../metadata/mirror-table.ts'
import type { MirrorLink } from '../../rpc/mirror/link-shapes.ts'
import type { MirrorProblem } from '../../rpc/mirror/status-shapes.ts'
import { changeMetadata, type MirrorContext } from '../context.ts'
import { repeating, Workers } from '../workers.ts'
import { copyAcls, copyQuotas } from './access.ts'
import { checkCuts, checkGroups, checkPatterns, checkTopics, copyAllTopics, missingApis } from './checks.ts'
import { controlRecords } from './control.ts'
import { type CopyResult, copyResult, errorText, type Pass, problemsOf } from './copy-result.ts'
import { type Definition, definitionRecords, parseDefinition, unknownMirror } from './definition.ts'
import { checkOpenAccess } from './open-access.ts'
import { saveCopies } from './recopy.ts'
import { SchemaCopier } from './schemas.ts'
import { copySettings, copyTopics } from './topics.ts'
import { checkUsers, copyUsers } from './users.ts'

/** How long a change waits for its findings. A mirror must be alterable while its source is unreachable. */
const FINDINGS_TIMEOUT_MS = 4_000
/** How long the lookup of an unknown schema id waits for a copy. A forwarded registry request times out later. */
const REFRESH_TIMEOUT_MS = 3_000
/** Thousands of topics take longer to create than a client waits, so the rest is created after the response. */
const DISCOVERY_TIMEOUT_MS = 10_000

interface Step {
  readonly resource: CopyResult['resource']
  readonly run: (pass: Pass) => Promise<CopyResult[]>
}

interface Task extends Step {
  readonly intervalMs: number
}

const TOPICS: Task = { resource: 'topic', intervalMs: 5_000, run: copyTopics }
/** This step is not among the periodic tasks here, because the class `Users` repeats it, with a fuller report. */
const USERS: Step = { resource: 'user', run: copyUsers }
/** These steps copy nothing, and block no promotion. */
const CHECKS: readonly Step[] = [
  { resource: 'topic', run: checkTopics },
  { resource: 'group', run: checkGroups },
  { resource: 'user', run: checkUsers },
  { resource: 'acl', run: checkOpenAccess },
  { resource: 'cut', run: checkCuts },
  { resource: 'pattern', run: checkPatterns }
]

export class Links {
  readonly workers: Workers
  readonly #context: MirrorContext
  readonly #schemaCopier = new SchemaCopier()
  readonly #schemas: Task = { resource: 'schema', intervalMs: 5_000, run: pass => this.#schemaCopier.copy(pass) }
  readonly #tasks: readonly Task[] = [
    TOPICS,
    { resource: 'setting', intervalMs: 15_000, run: copySettings },
    { resource: 'acl', intervalMs: 15_000, run: copyAcls },
    { resource: 'quota', intervalMs: 15_000, run: copyQuotas },
    this.#schemas
  ]

  constructor(context: MirrorContext) {
    this.#context = context
    const tasks = this.#tasks.map(({ resource, intervalMs, run }) => ({
      intervalMs,
      run: (link: MirrorLink) => run({ context, link, isDryRun: false }).then(problemsOf),
      failure: (error: unknown) => problemsOf([failureOf(resource, error)])
    }))
    const isNeeded = (link: MirrorLink): boolean => context.isActiveController() && isActive(link)
    this.workers = new Workers(context, () => repeating(context, tasks), isNeeded)
  }

  /** Creates a mirror or replaces its definition. The findings are those of a dry run before the change. */
  async alter(request: Definition): Promise<Input<AlterMirrorResponse>> {
    const context = this.#context
    const link = await this.resolve(request)
    if ('errorCode' in link) return { ...link, findings: [] }
    const plan = definitionRecords(context.image, link, request)
    if ('errorCode' in plan) return { ...plan, findings: [] }
    const findings = await this.#survey(link, request.validateOnly ? null : FINDINGS_TIMEOUT_MS)
    const response = { sourceClusterId: link.sourceClusterId, findings }
    if (request.validateOnly) return { ...NO_ERROR, ...response }
    // If a schema id means another schema here, consumers would decode the copied records with the wrong schema.
    const conflict = findings.find(({ isConflict }) => isConflict && request.isNew)
    if (conflict !== undefined) {
      const remedy = "Or use --schema-registry-from none, and keep the source's registry for these topics"
      return { ...apiError('POLICY_VIOLATION', `${conflict.message}. ${remedy}`), ...response }
    }
    const result = await changeMetadata(context, () => definitionRecords(context.image, link, request))
    // Create the topics before the response, or a client could auto-create one of them right afterwards.
    if (result.errorCode === 0 && request.isNew)
      await waitAtMost(context.clock, DISCOVERY_TIMEOUT_MS, this.discover(link))
    return { ...result, ...response }
  }

  /** Validates a definition, and reads the cluster id of a new source. Changes nothing. */
  async resolve(request: Definition): Promise<MirrorLink | ApiError> {
    const { image, source, peers } = this.#context
    await peers.isUpToDate()
    const link = parseDefinition(request, image)
    if ('errorCode' in link) return link
    const current = image.mirrors.links.get(link.name)
    if (current?.bootstrap.join() === link.bootstrap.join() && current.credentials === link.credentials)
      return { ...link, sourceClusterId: current.sourceClusterId }
    try {
      const { clusterId: sourceClusterId } = await source(link).retry(() => source(link).metadata([]))
      const sender = viaAnyBroker(source(link))
      const problem = await missingApis(sender)
      if (problem !== null) return apiError('INVALID_REQUEST', problem)
      if (!sourceClusterId) return apiError('INVALID_REQUEST', 'the source has no cluster id: use MirrorMaker 2')
      if (sourceClusterId === image.clusterId)
        return apiError(
          'INVALID_REQUEST',
          `the source has this cluster's id, ${sourceClusterId}: a mirror needs another cluster`
        )
      if (link.isStandby && (await sender.versionOf(reverseMirrorApi)) === null)
        return apiError(
          'INVALID_REQUEST',
          'the source of a standby must be a StreamBus cluster of a release with mirrors'
        )
      return { ...link, sourceClusterId }
    } catch (error) {
      return sourceError(error)
    }
  }

  async control(request: ControlMirrorRequest): Promise<Input<ControlMirrorResponse>> {
    const { name, action, topics } = request
    const context = this.#context
    if (action === 'recopy') return this.#recopy(request)
    if ((topics?.length ?? 0) > 0)
      return apiError('INVALID_REQUEST', `${action} applies to a whole mirror, not to topics`)
    return changeMetadata(context, () => controlRecords(context, name, action))
  }

  /** Copies topics, settings, ACLs, quotas, users and schemas now, on any broker. Resolves with what failed. */
  async synchronize(link: MirrorLink, isDryRun = false): Promise<readonly MirrorProblem[]> {
    const steps = this.#tasks.map(task => (task === TOPICS ? { ...task, run: copyAllTopics } : task))
    return problemsOf(await runSteps({ context: this.#context, link, isDryRun }, [...steps, USERS]))
  }

  /** Like `synchronize`, but only for new topics and partitions. */
  async discover(link: MirrorLink): Promise<readonly MirrorProblem[]> {
    return problemsOf(await runSteps({ context: this.#context, link, isDryRun: false }, [TOPICS]))
  }

  /** Like `synchronize`, but only for schemas. */
  async copySchemas(link: MirrorLink): Promise<readonly MirrorProblem[]> {
    return problemsOf(await runSteps({ context: this.#context, link, isDryRun: false }, [this.#schemas]))
  }

  /** For a client that looks up an unknown schema id. Resolves with whether all of the source's schemas are here. */
  async refreshSchemas(name: string): Promise<boolean> {
    const { image, clock } = this.#context
    const link = image.mirrors.links.get(name)
    return link !== undefined && (await waitAtMost(clock, REFRESH_TIMEOUT_MS, this.copySchemas(link)))?.length === 0
  }

  async #recopy(request: ControlMirrorRequest): Promise<ApiError> {
    const { name } = request
    await this.#context.peers.isUpToDate()
    const link = this.#context.image.mirrors.links.get(name)
    if (link === undefined) return unknownMirror(name)
    const result = await saveCopies({ context: this.#context, link, isDryRun: false }, request).catch(sourceError)
    if (result.errorCode === 0) await this.discover(link)
    return result
  }

  /** A dry run of all steps. With `timeoutMs`, a step that takes longer is reported as not checked. */
  async #survey(link: MirrorLink, timeoutMs: number | null): Promise<CopyResult[]> {
    const message = 'not checked, because the source is slow or unreachable: see `streambus mirror status`'
    const results = [...this.#tasks, USERS, ...CHECKS].map(async step => {
      const run = runSteps({ context: this.#context, link, isDryRun: true }, [step])
      const findings = await (timeoutMs === null ? run : waitAtMost(this.#context.clock, timeoutMs, run))
      return findings ?? [copyResult(step.resource, '', 'skipped', message)]
    })
    return (await Promise.all(results)).flat()
  }
}

async function runSteps(pass: Pass, steps: readonly Step[]): Promise<CopyResult[]> {
  const results = steps.map(({ resource, run }) => run(pass).catch((error: unknown) => [failureOf(resource, error)]))
  return (await Promise.all(results)).flat()
}

function failureOf(resource: CopyResult['resource'], error: unknown): CopyResult {
  const message = `cannot copy ${resource === 'acl' ? 'ACL' : resource}s: ${errorText(error)}`
  // A managed service may reject these requests with any error.
  const isRejected = error instanceof BrokerError && !error.retriable && (resource === 'acl' || resource === 'quota')
  return copyResult(resource, '', 'failed', isRejected ? `${message}; to omit them, use --no-${resource}s` : message)
}

function sourceError(error: unknown): ApiError {
  return apiError('INVALID_CONFIG', `cannot read the source: ${errorText(error)}`)
}
