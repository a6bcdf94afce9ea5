// Keeps the groups that this broker coordinates up to date with the source of one mirror.
import type { ImportRequest, MovedGroup } from '../../rpc/mirror/group-shapes.ts'
import type { MirrorLink } from '../../rpc/mirror/link-shapes.ts'
import type { MirrorProblem } from '../../rpc/mirror/status-shapes.ts'
import { errorText } from '../link/finding.ts'
import { copyGroupSettings } from './group-settings.ts'
import { type GroupsContext, Importer, type Snapshot } from './importer.ts'
import { hasMoved, isImported, isLocal, topicsInUse } from './local-groups.ts'
import { activityOf, Mover, moveRecorder, waitText } from './mover.ts'
import { followsGroups, selectorOf } from './selection.ts'
import { type GroupName, offsetSum, type SourceGroup } from './source-groups.ts'

const SOURCE_INTERVAL_MS = 5_000
const CUT_INTERVAL_MS = 1_000
/** Shorter failures, such as a failover, need no operator. */
const REPORTED_FAILURE_MS = 30_000
/** How long a move is remembered although this cluster does not have the group. */
const UNUSED_MOVE_MS = 120_000

interface Task {
  readonly intervalMs: number
  readonly run: (link: MirrorLink) => Promise<MirrorProblem[]>
  dueMs?: number
  failingSinceMs?: number | undefined
  problems?: MirrorProblem[]
}

export class GroupSync {
  readonly mover: Mover
  readonly #context: GroupsContext
  readonly #importer: Importer
  /** Separate tasks, so that an unreachable source does not delay the import of a cut. */
  readonly #tasks: readonly Task[] = [
    { intervalMs: SOURCE_INTERVAL_MS, run: link => this.#followSource(link) },
    { intervalMs: CUT_INTERVAL_MS, run: link => this.#importer.importCut(link, id => this.#coordinates(link, id)) }
  ]

  constructor(context: GroupsContext) {
    this.#context = context
    this.#importer = new Importer(context)
    this.mover = new Mover(context, this.#importer)
  }

  /** Starts the tasks that are due, and returns the current problems. */
  tick(link: MirrorLink): MirrorProblem[] {
    const nowMs = this.#context.clock.monotonicMs()
    for (const task of this.#tasks) if (nowMs >= (task.dueMs ?? nowMs)) void this.#run(link, task)
    return [...this.#tasks.flatMap(({ problems }) => problems ?? []), ...this.mover.longWaits(link)]
  }

  /** Resolves with what blocks the move or the promotion. */
  async handle(link: MirrorLink, { action, partitions, subjects }: ImportRequest): Promise<MirrorProblem[]> {
    if (action === 'move' || action === 'force-move') {
      const [subject = ''] = subjects
      const reason = await this.mover.move(link, subject, action)
      return reason === null ? [] : [{ kind: 'group-waiting', subject, message: waitText(subject, reason) }]
    }
    const { image, coordinators } = this.#context
    const includes = (groupId: string): boolean =>
      partitions.includes(coordinators.groups.runtime.partitionOf(groupId)) && selectorOf(link).hasGroup(groupId)
    // A group that rejects its offsets is reported by the periodic import, and must not stall a failover.
    if (action === 'import-cut') return this.#importer.importCut(link, includes).then(() => [])
    const known = this.#importedGroups(link).filter(({ groupId }) => includes(groupId))
    const snapshot = await this.#importer.read(link, { includes, known, requiresAll: true, pendingIn: 'committed' })
    const names = new Set(subjects.map(topicId => image.topicById(topicId)?.name))
    const groups = snapshot.groups
      .map(group => ({ ...group, offsets: group.offsets.filter(({ topic }) => names.has(topic)) }))
      .filter(({ groupId, offsets }) => offsets.length > 0 && !hasMoved(image, link, groupId))
    const isDryRun = action === 'check'
    const problems = isDryRun ? [] : await this.#import(snapshot)
    // A setting that cannot be copied is reported, but blocks no promotion.
    const rejections = new Map(
      problems.filter(({ kind }) => kind === 'group-rejected').map(each => [each.subject, each])
    )
    return groups.flatMap(group => {
      const subject = group.groupId
      if (this.#runsHere(link, subject)) return this.#conflict(link, group)
      const reason = activityOf(group) ?? this.#importer.difference(snapshot, group, isDryRun)
      const kind = group.state === 'active' ? 'group-active' : 'group-behind'
      return reason === null ? [] : [rejections.get(subject) ?? { kind, subject, message: waitText(subject, reason) }]
    })
  }

  async #run(link: MirrorLink, task: Task): Promise<void> {
    const { clock, image } = this.#context
    const startedMs = clock.monotonicMs()
    task.dueMs = Number.POSITIVE_INFINITY
    try {
      task.problems = followsGroups(image, link) ? await task.run(link) : []
      task.failingSinceMs = undefined
    } catch (error) {
      task.failingSinceMs ??= startedMs
      if (clock.monotonicMs() - task.failingSinceMs >= REPORTED_FAILURE_MS) task.problems = [unknownGroups(error)]
    }
    task.dueMs = clock.monotonicMs() + task.intervalMs
  }

  async #followSource(link: MirrorLink): Promise<MirrorProblem[]> {
    if (link.isPaused || link.groups === '') return []
    await ensureCoordinators(this.#context)
    const snapshot = await this.#importer.read(link, { includes: id => this.#coordinates(link, id), known: [] })
    const problems = await this.#import(snapshot)
    this.#importer.prune(snapshot)
    await this.#updateMoves(snapshot)
    return [...problems, ...snapshot.groups.flatMap(group => this.#conflict(link, group))]
  }

  async #import(snapshot: Snapshot): Promise<MirrorProblem[]> {
    const { link } = snapshot
    const groups = snapshot.groups.filter(
      group => this.#readsMirror(link, group) && !this.#runsHere(link, group.groupId)
    )
    const settings = copyGroupSettings(
      this.#context,
      link,
      groups.map(({ groupId }) => groupId)
    )
    return (await Promise.all([settings, ...groups.map(group => this.#importer.import(snapshot, group))])).flat()
  }

  /** Completes the record of a move that was forced without the source, and forgets the moves of deleted groups. */
  async #updateMoves({ link, groups }: Snapshot): Promise<void> {
    const { image, clock, coordinators } = this.#context
    const sums = new Map(groups.map(group => [group.groupId, offsetSum(image, link.name, group)]))
    const changes = new Map<string, MovedGroup | null>()
    for (const [groupId, moved] of image.mirrors.movedGroups.get(link.name) ?? []) {
      const shard = coordinators.groups.runtime.shardOf(groupId)
      const sourceOffsetSum = sums.get(groupId)
      // With the group still at the source, a deletion here is an offset reset, which an import must not undo.
      // On a standby, it is how the operator returns the group to the primary.
      const isGone =
        shard !== null && shard.find(groupId) === undefined && (link.isStandby || sourceOffsetSum === undefined)
      if (isGone && clock.wallMs() - moved.movedMs >= UNUSED_MOVE_MS) changes.set(groupId, null)
      else if (moved.sourceOffsetSum === null && sourceOffsetSum !== undefined)
        changes.set(groupId, { ...moved, sourceOffsetSum })
    }
    if (changes.size > 0) await moveRecorder(this.#context, link)(changes)
  }

  /** Detects a group that runs in both clusters, and so processes records twice. */
  #conflict(link: MirrorLink, group: SourceGroup): MirrorProblem[] {
    const { groupId } = group
    if (!this.#readsMirror(link, group) || !this.#runsHere(link, groupId)) return []
    const { image } = this.#context
    const moved = image.mirrors.movedGroups.get(link.name)?.get(groupId)
    const isUnchanged =
      moved !== undefined && offsetSum(image, link.name, group) <= (moved.sourceOffsetSum ?? Number.POSITIVE_INFINITY)
    if (isUnchanged && group.state !== 'active') return []
    const message =
      `group ${groupId} is used in both clusters, and its offsets at the source are not imported. To keep the ` +
      `offsets of this cluster, stop its consumers at the source and run: streambus mirror move-group ${link.name} ${groupId}`
    return [{ kind: 'group-conflict', subject: groupId, message }]
  }

  #importedGroups(link: MirrorLink): GroupName[] {
    const { image, coordinators } = this.#context
    return [...coordinators.groups.runtime.shards()].flatMap(shard =>
      [...shard.groups()]
        .filter(
          ({ groupId }) =>
            !this.#runsHere(link, groupId) && topicsInUse(image, shard, groupId).some(topic => isImported(link, topic))
        )
        .map(({ groupId, type }) => ({ groupId, isShareGroup: type === 'share' }))
    )
  }

  #coordinates(link: MirrorLink, groupId: string): boolean {
    return this.#context.coordinators.groups.runtime.shardOf(groupId) !== null && selectorOf(link).hasGroup(groupId)
  }

  #readsMirror(link: MirrorLink, { offsets }: SourceGroup): boolean {
    return offsets.some(({ topic }) => isImported(link, this.#context.image.topicByName(topic)))
  }

  #runsHere(link: MirrorLink, groupId: string): boolean {
    const { image, coordinators } = this.#context
    const shard = coordinators.groups.runtime.shardOf(groupId)
    return hasMoved(image, link, groupId) || (shard !== null && isLocal(image, link, shard, groupId))
  }
}

export async function ensureCoordinators({ coordinators }: GroupsContext): Promise<void> {
  const { topic } = coordinators.groups
  const error = await topic.ensure()
  if (error !== 'NONE') throw new Error(`${topic.name} cannot be created in this cluster: ${error}`)
}

export function unknownGroups(error: unknown): MirrorProblem {
  return { kind: 'groups-unknown', subject: '', message: `group offsets cannot be imported: ${errorText(error)}` }
}
