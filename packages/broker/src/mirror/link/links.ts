// Changes mirrors and, on the active controller, follows their sources' topics and other resources.
import { isStreamBus, viaAnyBroker } from '@streambus/admin'
import type {
  AlterMirrorRequest,
  AlterMirrorResponse,
  ControlMirrorRequest,
  ControlMirrorResponse,
  Input
} from '@streambus/protocol'
import { type ApiError, apiError, NO_ERROR } from '../../controller/command-queue.ts'
import { isActive } from '../../metadata/mirror-table.ts'
import type { MirrorLink } from '../../rpc/mirror/link-shapes.ts'
import type { MirrorProblem } from '../../rpc/mirror/status-shapes.ts'
import { changeMetadata, type MirrorContext, type MirrorPart } from '../context.ts'
import { discardCopies, pauseRecords, removalRecords } from './control.ts'
import { definitionRecords, parseDefinition, unknownMirror } from './definition.ts'
import { errorText, type Finding, finding, type Pass, problemsOf } from './finding.ts'
import { copySettings, copyTopics } from './topics.ts'

interface Task {
  readonly resource: Finding['resource']
  readonly intervalMs: number
  readonly run: (pass: Pass) => Promise<Finding[]>
}

const TOPICS: Task = { resource: 'topic', intervalMs: 5_000, run: copyTopics }
const TASKS: readonly Task[] = [TOPICS, { resource: 'setting', intervalMs: 15_000, run: copySettings }]

/** The periodic runs of one task for one mirror. */
interface Schedule {
  readonly task: Task
  /** The definition that the last run used. */
  link: MirrorLink
  /** Null during a run. */
  dueMs: number | null
}

export class Links implements MirrorPart {
  readonly #context: MirrorContext
  /** By mirror name. */
  readonly #schedules = new Map<string, readonly Schedule[]>()

  constructor(context: MirrorContext) {
    this.#context = context
  }

  tick(): void {
    const { image, clock, isActiveController, report } = this.#context
    const links = isActiveController() ? [...image.mirrors.links.values()].filter(isActive) : []
    for (const name of this.#schedules.keys()) {
      if (links.some(link => link.name === name)) continue
      this.#schedules.delete(name)
      for (const { resource } of TASKS) report(name, `link-${resource}`, [])
    }
    const nowMs = clock.monotonicMs()
    for (const link of links) {
      const schedules = this.#schedules.get(link.name) ?? TASKS.map(task => ({ task, link, dueMs: nowMs }))
      this.#schedules.set(link.name, schedules)
      for (const each of schedules)
        if (each.dueMs !== null && (each.dueMs <= nowMs || each.link !== link)) void this.#runScheduled(each, link)
    }
  }

  stop(): void {
    this.#schedules.clear()
  }

  /** Creates a mirror or replaces its definition. The findings are those of a dry run before the change. */
  async alter(request: AlterMirrorRequest): Promise<Input<AlterMirrorResponse>> {
    const context = this.#context
    const link = await this.resolve(request)
    if ('errorCode' in link) return { ...link, findings: [] }
    const plan = definitionRecords(context.image, link, request.isNew)
    if ('errorCode' in plan) return { ...plan, findings: [] }
    const findings = await runTasks({ ...context, link, isDryRun: true }, TASKS)
    const response = { sourceClusterId: link.sourceClusterId, findings }
    if (request.validateOnly) return { ...NO_ERROR, ...response }
    const result = await changeMetadata(context, () => definitionRecords(context.image, link, request.isNew))
    // A client could otherwise auto-create a selected topic right after the response.
    if (result.errorCode === 0 && request.isNew) await this.discover(link)
    return { ...result, ...response }
  }

  /** Validates a definition, and reads the cluster id of a new source. Changes nothing. */
  async resolve(request: AlterMirrorRequest): Promise<MirrorLink | ApiError> {
    const { image, source, peers } = this.#context
    await peers.isUpToDate()
    const link = parseDefinition(request, image)
    if ('errorCode' in link) return link
    const current = image.mirrors.links.get(link.name)
    if (current?.bootstrap.join() === link.bootstrap.join() && current.credentials === link.credentials)
      return { ...link, sourceClusterId: current.sourceClusterId }
    try {
      const { clusterId: sourceClusterId } = await source(link).retry(() => source(link).metadata([]))
      if (!sourceClusterId) return apiError('INVALID_REQUEST', 'the source has no cluster id')
      if (sourceClusterId === image.clusterId)
        return apiError(
          'INVALID_REQUEST',
          `the source has this cluster's id, ${sourceClusterId}: a mirror needs another cluster`
        )
      if (link.isStandby && !(await isStreamBus(viaAnyBroker(source(link)))))
        return apiError('INVALID_REQUEST', 'the source of a standby must be a StreamBus cluster')
      return { ...link, sourceClusterId }
    } catch (error) {
      return sourceError(error)
    }
  }

  async control({ name, action, topics }: ControlMirrorRequest): Promise<Input<ControlMirrorResponse>> {
    const context = this.#context
    if (action === 'recopy') return this.#recopy(name, topics ?? [])
    if (!['pause', 'resume', 'delete'].includes(action))
      return apiError('INVALID_REQUEST', 'the action must be pause, resume, delete or recopy')
    if ((topics?.length ?? 0) > 0)
      return apiError('INVALID_REQUEST', `${action} applies to a whole mirror, not to topics`)
    return changeMetadata(context, () =>
      action === 'delete' ? removalRecords(context.image, name) : pauseRecords(context.image, name, action === 'pause')
    )
  }

  /** Copies topics, partitions, settings, ACLs, quotas and schemas now, on any broker. Resolves with what failed. */
  async synchronize(link: MirrorLink, isDryRun = false): Promise<readonly MirrorProblem[]> {
    return problemsOf(await runTasks({ ...this.#context, link, isDryRun }, TASKS))
  }

  /** Like `synchronize`, but only for new topics and partitions. */
  async discover(link: MirrorLink): Promise<readonly MirrorProblem[]> {
    return problemsOf(await runTasks({ ...this.#context, link, isDryRun: false }, [TOPICS]))
  }

  async #recopy(name: string, topics: readonly string[]): Promise<ApiError> {
    await this.#context.peers.isUpToDate()
    const link = this.#context.image.mirrors.links.get(name)
    if (link === undefined) return unknownMirror(name)
    if (topics.length === 0) return apiError('INVALID_REQUEST', 'name the topics to copy again')
    const result = await discardCopies({ ...this.#context, link, isDryRun: false }, topics).catch(sourceError)
    if (result.errorCode === 0) await this.discover(link)
    return result
  }

  async #runScheduled(schedule: Schedule, link: MirrorLink): Promise<void> {
    const { clock, report } = this.#context
    const { task } = schedule
    schedule.link = link
    schedule.dueMs = null
    const problems = problemsOf(await runTasks({ ...this.#context, link, isDryRun: false }, [task]))
    schedule.dueMs = clock.monotonicMs() + task.intervalMs
    if (this.#schedules.get(link.name)?.includes(schedule)) report(link.name, `link-${task.resource}`, problems)
  }
}

async function runTasks(pass: Pass, tasks: readonly Omit<Task, 'intervalMs'>[]): Promise<Finding[]> {
  const results = tasks.map(({ resource, run }) =>
    run(pass).catch((error: unknown) => [finding(resource, '', 'failed', errorText(error))])
  )
  return (await Promise.all(results)).flat()
}

function sourceError(error: unknown): ApiError {
  return apiError('INVALID_CONFIG', `cannot read the source: ${errorText(error)}`)
}
