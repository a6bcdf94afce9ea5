// Keeps the groups that this broker coordinates up to date with the source of one mirror.

import { pipelined } from '@streambus/client'
import { offsetFetchApi } from '@streambus/protocol'
import type { ImportRequest, MovedGroup } from '../../rpc/mirror/group-shapes.ts'
import type { MirrorLink } from '../../rpc/mirror/link-shapes.ts'
import type { MirrorProblem } from '../../rpc/mirror/status-shapes.ts'
import { type Blocker, blocker, command } from '../blockers.ts'
import type { MirrorContext } from '../context.ts'
import type { Copier } from '../copy/copier.ts'
import { repeating, type Task } from '../workers.ts'
import { denial, offsetOwnerBlocker, scheduleBlockers, unknownGroups } from './blockers.ts'
import { copyGroupSettings } from './group-settings.ts'
import { Importer, type Snapshot } from './importer.ts'
import { copiesQueues, isImported, moveOf, runsHere, topicsInUse } from './local-groups.ts'
import { Mover, moveRecorder, offsetSum, sourceState } from './mover.ts'
import { QueueImporter } from './queue-importer.ts'
import { followsGroups, selectorOf } from './selection.ts'
import type { SourceGroup } from './source-groups.ts'
import type { GroupName } from './source-members.ts'

const SOURCE_INTERVAL_MS = 5_000
/** The first version of OffsetFetch that takes several groups. */
const BATCHED_VERSION = 8
/** Below that version, each group needs its own request. This limits their average rate, over all brokers. */
const REQUESTS_PER_SECOND = 100
const CUT_INTERVAL_MS = 1_000
/** A move may be forgotten once it is this old, if this cluster does not have the group. */
const UNUSED_MOVE_MS = 120_000

export class GroupSync {
  readonly mover: Mover
  readonly queues: QueueImporter
  readonly #context: MirrorContext
  readonly #importer: Importer
  readonly #tasks: ReturnType<typeof repeating>
  #lastImport: { readonly link: MirrorLink; readonly nextMs: number; readonly problems: MirrorProblem[] } | null = null

  constructor(context: MirrorContext, copier: Pick<Copier, 'progress'>) {
    this.#context = context
    this.queues = new QueueImporter(context)
    this.#importer = new Importer(context, copier, this.queues)
    this.mover = new Mover(context, this.#importer)
    const task = (intervalMs: number, run: Task['run']): Task => ({
      intervalMs,
      run: async link => (followsGroups(context.image, link) ? run(link) : []),
      failure: error => [unknownGroups(error)]
    })
    // Separate tasks, so that an unreachable source does not delay the import of a cut.
    this.#tasks = repeating(context, [
      task(SOURCE_INTERVAL_MS, link => this.#followSource(link)),
      task(CUT_INTERVAL_MS, link => this.#importer.importCut(link, id => this.#coordinates(link, id)))
    ])
  }

  tick(link: MirrorLink): void {
    this.#tasks.tick(link)
  }

  problems(link: MirrorLink): MirrorProblem[] {
    return [...this.#tasks.problems(link), ...this.mover.longWaits(link), ...this.queues.problems()]
  }

  /** Resolves with what blocks the move or the promotion. */
  async handle(link: MirrorLink, { action, partitions, subjects }: ImportRequest): Promise<Blocker[]> {
    if (action === 'move' || action === 'force-move') {
      const problem = await this.mover.move(link, subjects[0] ?? '', action)
      return problem === null ? [] : [problem]
    }
    const { image, source, coordinators } = this.#context
    const includes = (groupId: string): boolean =>
      partitions.includes(coordinators.groups.runtime.partitionOf(groupId)) && selectorOf(link).hasGroup(groupId)
    // A group that rejects its offsets is reported by the periodic import, and must not stall a failover.
    if (action === 'import-cut') return this.#importer.importCut(link, includes).then(() => [])
    const known = this.#importedGroups(link, includes)
    const snapshot = await this.#importer.read(link, { includes, known, requiresAll: true, pendingIn: 'committed' })
    const names = new Set(subjects.flatMap(topicId => image.topicById(topicId)?.name ?? []))
    const groups = snapshot.groups.map(group => ({
      ...group,
      offsets: group.offsets.filter(({ topic }) => names.has(topic))
    }))
    const isDryRun = action === 'check'
    // A setting that cannot be copied is reported by the periodic import, and blocks no promotion.
    if (!isDryRun) await this.#copySettings(link, groups)
    const blockersOf = async (group: SourceGroup): Promise<Blocker | Blocker[]> => {
      const [offset] = this.#importer.followedOffsets(link, group)
      if (offset === undefined)
        return moveOf(image, link, group.groupId) === undefined ? this.#problemsOf(link, group) : []
      const problem = await this.#importer.importFinal(snapshot, group, isDryRun)
      return problem?.kind === 'group-active' ? offsetOwnerBlocker(link, group, offset.topic) : (problem ?? [])
    }
    const uncopiedNames = new Set([...names].filter(name => !copiesQueues(image.topicByName(name))))
    const scheduleBlockersOf = async (group: SourceGroup): Promise<Blocker[]> => [
      ...(await scheduleBlockers(source(link), link, group, uncopiedNames)),
      ...(group.isShareGroup ? await this.queues.promotionBlockers(link, group.groupId, [...names], isDryRun) : [])
    ]
    return (await Promise.all([pipelined(groups, blockersOf), pipelined(snapshot.groups, scheduleBlockersOf)])).flat(2)
  }

  async #followSource(link: MirrorLink): Promise<MirrorProblem[]> {
    if (link.isPaused || link.groups === '') return []
    const { clock } = this.#context
    if (this.#lastImport?.link === link && clock.monotonicMs() < this.#lastImport.nextMs)
      return this.#lastImport.problems
    await ensureCoordinators(this.#context)
    const includes = (groupId: string): boolean => this.#coordinates(link, groupId)
    const snapshot = await this.#importer.read(link, { includes, known: this.#importedGroups(link, includes) })
    const imports = snapshot.groups
      .filter(group => this.#readsMirror(link, group) && this.#importer.followedOffsets(link, group).length > 0)
      .map(group => this.#importer.import(snapshot, group))
    const failures = await Promise.all([this.#copySettings(link, snapshot.groups), ...imports])
    this.#importer.prune(snapshot)
    await this.#updateMoves(snapshot)
    const conflicts = snapshot.groups.flatMap(group => this.#problemsOf(link, group))
    const problems = [...failures.flat(), ...conflicts, ...(await this.#importer.warnings(snapshot))]
    this.#lastImport = { link, problems, nextMs: clock.monotonicMs() + (await this.#pauseAfter(snapshot)) }
    return problems
  }

  /**
   * How long the periodic import pauses, so that the source gets `REQUESTS_PER_SECOND` from all coordinators. A broker
   * with 10 of the 50 partitions of `__consumer_offsets` may send 20 a second, so after 500 groups it pauses for 25 s.
   */
  async #pauseAfter({ link, groups, shards }: Snapshot): Promise<number> {
    const { source, coordinators } = this.#context
    if (groups.length === 0 || ((await source(link).any()).versionOf(offsetFetchApi) ?? 0) >= BATCHED_VERSION) return 0
    const share = Math.max(shards.size, 1) / coordinators.groups.topic.partitionCount
    return (groups.length / share / REQUESTS_PER_SECOND) * 1000
  }

  #copySettings(link: MirrorLink, groups: readonly SourceGroup[]): Promise<MirrorProblem[]> {
    const groupIds = groups
      .filter(group => this.#readsMirror(link, group) && !this.#runsHere(link, group.groupId))
      .map(({ groupId }) => groupId)
    return copyGroupSettings(this.#context, link, groupIds)
  }

  /** Completes the record of a move that was forced without the source, and forgets the moves of deleted groups. */
  async #updateMoves({ link, groups }: Snapshot): Promise<void> {
    const { image, clock } = this.#context
    const groupsById = new Map(groups.map(group => [group.groupId, group]))
    const changes = new Map<string, MovedGroup>()
    const forgettable = new Map<string, MovedGroup>()
    const moves = new Map(image.mirrors.movedGroups.get(link.name))
    for (const [groupId, moved] of moves) {
      const group = groupsById.get(groupId)
      // Forgetting a move resumes the import. If the source still has a group that was deleted here, the import would
      // undo that offset reset. On a standby that is intended: the deletion returns the group to the primary.
      const mayForget = (link.isStandby || group === undefined) && clock.wallMs() - moved.movedMs >= UNUSED_MOVE_MS
      if (mayForget) forgettable.set(groupId, moved)
      if (moved.sourceOffsetSum === null && group !== undefined && group.state !== 'denied')
        changes.set(groupId, { ...moved, ...sourceState(image, link, groupId, group) })
    }
    if (changes.size > 0) await moveRecorder(this.#context, link)(changes, moves)
    await this.mover.forgetDeleted(link, forgettable)
  }

  /** Detects a group that the source denies, or that runs in both clusters and so processes records twice. */
  #problemsOf(link: MirrorLink, group: SourceGroup): Blocker[] {
    const { groupId } = group
    if (!this.#runsHere(link, groupId)) return group.state === 'denied' ? [denial(link, groupId)] : []
    if (!this.#readsMirror(link, group)) return []
    const { image } = this.#context
    const moved = moveOf(image, link, groupId)
    const isUnchanged =
      moved !== undefined &&
      offsetSum(image, link, group, moved.laterTopics) <= (moved.sourceOffsetSum ?? Number.POSITIVE_INFINITY)
    if (isUnchanged && group.state !== 'active') return []
    const cause = `group ${groupId} is used in both clusters, and its offsets at the source are not imported`
    const move = command('mirror move-group', link.name, groupId)
    const remedy = `to keep the offsets of this cluster, stop its consumers at the source and run ${move}`
    return [blocker('group-conflict', groupId, { cause, remedy })]
  }

  #importedGroups(link: MirrorLink, includes: (groupId: string) => boolean): GroupName[] {
    const { image, coordinators } = this.#context
    return [...coordinators.groups.runtime.shards()].flatMap(shard =>
      [...shard.groups()]
        .filter(({ groupId }) => includes(groupId) && !runsHere(image, link, shard, groupId))
        .filter(({ groupId }) => topicsInUse(image, shard, groupId).some(topic => isImported(link, topic)))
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
    return runsHere(image, link, coordinators.groups.runtime.shardOf(groupId), groupId)
  }
}

export async function ensureCoordinators({ coordinators }: MirrorContext): Promise<void> {
  const { topic } = coordinators.groups
  const error = await topic.ensure()
  if (error !== 'NONE') throw new Error(`${topic.name} cannot be created in this cluster: ${error}`)
}
