// Moves a group to this cluster, on its coordinator: imports its final offsets, and then records the move.
import { mark } from '@streambus/base'
import { waitAtMost } from '@streambus/base/scheduling'
import { apiError } from '../../controller/command-queue.ts'
import type { GroupUse } from '../../coordinator/group/group-gate.ts'
import { respond } from '../../coordinator/runtime/shard.ts'
import type { MetadataRecord } from '../../metadata/records.ts'
import { CoordinatorError } from '../../rpc/coordinator-error.ts'
import type { MovedGroup } from '../../rpc/mirror/group-shapes.ts'
import type { MirrorLink } from '../../rpc/mirror/link-shapes.ts'
import type { MirrorProblem } from '../../rpc/mirror/status-shapes.ts'
import { changeMetadata, topicsOf } from '../context.ts'
import { errorText } from '../link/finding.ts'
import { copyGroupSettings } from './group-settings.ts'
import type { GroupsContext, Importer } from './importer.ts'
import { hasMoved, isImported, isLocal, topicsInUse } from './local-groups.ts'
import { followsGroups, isAwaited } from './selection.ts'
import { offsetSum, type SourceGroup } from './source-groups.ts'

/** Shorter than the timeouts of an RPC and of a client's request. */
const SOURCE_TIMEOUT_MS = 3_000
/** How often the retries of a waiting group's consumers may cause a read of the source. */
const RECHECK_MS = 500
/** A wait is reported once it is this long, which exceeds the default session timeout of a crashed member. */
const LONG_WAIT_MS = 60_000
/** A wait has ended if no consumer has retried for this long. */
const ABANDONED_WAIT_MS = 15_000

interface Wait {
  readonly reason: string
  readonly sinceMs: number
  readonly checkedMs: number
}

/** Serves one mirror. */
export class Mover {
  readonly #context: GroupsContext
  readonly #importer: Importer
  readonly #attempts = new Map<string, Promise<unknown>>()
  readonly #waits = new Map<string, Wait>()

  constructor(context: GroupsContext, importer: Importer) {
    this.#context = context
    this.#importer = importer
  }

  /** See `GroupGate.admit`. */
  async admit(link: MirrorLink, use: GroupUse): Promise<void> {
    const { groupId } = use
    const { clock, log } = this.#context
    if (await this.#isExempt(link, use)) return
    const running = this.#attempts.get(groupId)
    if (running !== undefined) return running.then(() => this.admit(link, use))
    const wait = this.#waits.get(groupId)
    if (wait !== undefined && clock.monotonicMs() - wait.checkedMs < RECHECK_MS) throw waitError(groupId, wait.reason)
    const attempt = this.move(link, groupId, use.kind).finally(() => this.#attempts.delete(groupId))
    this.#attempts.set(groupId, attempt)
    const reason = await attempt
    if (reason === null) return void this.#waits.delete(groupId)
    mark('a consumer waits for its group to move')
    const checkedMs = clock.monotonicMs()
    this.#waits.set(groupId, { reason, checkedMs, sinceMs: wait?.sinceMs ?? checkedMs })
    const error = waitError(groupId, reason)
    if (wait === undefined)
      log.info(error.message, { event: 'mirror_group_waiting', mirror: link.name, group: groupId })
    throw error
  }

  /**
   * Resolves with the reason why the group cannot move yet, or with null. A `fetch` only imports the final offsets,
   * because monitoring tools send OffsetFetch too.
   */
  async move(
    link: MirrorLink,
    groupId: string,
    cause: GroupUse['kind'] | 'move' | 'force-move'
  ): Promise<string | null> {
    const { clock, log, image, coordinators } = this.#context
    const shard = coordinators.groups.runtime.shardOf(groupId)
    const isShareGroup = cause === 'share' || shard?.find(groupId)?.type === 'share'
    const record = moveRecorder(this.#context, link)
    const unknown = (text: string): FinalImport => ({ reason: `its offsets at the source are unknown: ${text}` })
    const importing = this.#importFinal(link, groupId, isShareGroup).catch((error: unknown) =>
      unknown(errorText(error))
    )
    const { reason, group } = (await waitAtMost(clock, SOURCE_TIMEOUT_MS, importing)) ?? unknown('the read timed out')
    if (cause === 'fetch' || (reason !== null && cause !== 'force-move')) return reason
    const sourceOffsetSum = group === undefined ? null : offsetSum(image, link.name, group)
    const error = await record(new Map([[groupId, { movedMs: clock.wallMs(), sourceOffsetSum }]]))
    if (error !== null) return error
    this.#waits.delete(groupId)
    const message = `group ${groupId} has moved to this cluster${reason === null ? '' : `, although ${reason}`}`
    log.info(message, { event: 'mirror_group_moved', mirror: link.name, group: groupId })
    return null
  }

  /** The groups whose consumers have waited long enough to need an operator. Forgets the waits that have ended. */
  longWaits(link: MirrorLink): MirrorProblem[] {
    const nowMs = this.#context.clock.monotonicMs()
    for (const [groupId, { checkedMs }] of this.#waits)
      if (nowMs - checkedMs > ABANDONED_WAIT_MS) this.#waits.delete(groupId)
    return [...this.#waits]
      .filter(([, wait]) => wait.checkedMs - wait.sinceMs >= LONG_WAIT_MS)
      .map(([groupId, { reason }]) => {
        const remedy = `To start its consumers anyway, run: streambus mirror move-group ${link.name} ${groupId} --force`
        return { kind: 'group-waiting', subject: groupId, message: `${waitText(groupId, reason)}. ${remedy}` }
      })
  }

  /** A group that uses no mirrored topic must not depend on the source. */
  async #isExempt(link: MirrorLink, { groupId, topics }: GroupUse): Promise<boolean> {
    const { image, coordinators } = this.#context
    const { runtime } = coordinators.groups
    const shard = runtime.shardOf(groupId) ?? (await runtime.execute(groupId, loaded => respond(loaded)))
    if (hasMoved(image, link, groupId) || isLocal(image, link, shard, groupId) || !followsGroups(image, link))
      return true
    const isMirrored = (name: string): boolean =>
      isImported(link, image.topicByName(name)) || isAwaited(image, link, name)
    const names = [...topics, ...topicsInUse(image, shard, groupId).map(({ name }) => name)]
    return topics.length > 0 && !names.some(isMirrored)
  }

  async #importFinal(link: MirrorLink, groupId: string, isShareGroup: boolean): Promise<FinalImport> {
    const { image, coordinators } = this.#context
    const snapshot = await this.#importer.read(link, {
      includes: id => id === groupId,
      known: [{ groupId, isShareGroup }],
      pendingIn: topicsOf(image, link.name)
    })
    const group = snapshot.groups[0] as SourceGroup
    const shard = coordinators.groups.runtime.shardOf(groupId)
    if (hasMoved(image, link, groupId) || (shard !== null && isLocal(image, link, shard, groupId)))
      return { group, reason: activityOf(group) }
    const [rejection] = await this.#importer.import(snapshot, group)
    const reason = activityOf(group) ?? rejection?.message ?? this.#importer.difference(snapshot, group)
    if (reason === null && group.state !== 'absent') await copyGroupSettings(this.#context, link, [groupId])
    return { group, reason }
  }
}

interface FinalImport {
  readonly reason: string | null
  readonly group?: SourceGroup
}

/** Why the group's offsets at the source can still change. */
export function activityOf({ state }: SourceGroup): string | null {
  if (state === 'active') return 'it has members at the source; stop them'
  return state === 'committing' ? 'an open transaction at the source has offsets for it' : null
}

/**
 * Returns a function that records groups as moved, or with null as not moved, and resolves with any error.
 * It fails if a group's coordinator has changed since this call, because the new one may have imported other offsets.
 */
export function moveRecorder(
  context: GroupsContext,
  link: MirrorLink
): (groups: ReadonlyMap<string, MovedGroup | null>) => Promise<string | null> {
  const { image, nodeId } = context
  const { runtime, topic } = context.coordinators.groups
  const epochs = (): number[] =>
    image
      .topicByName(topic.name)
      ?.partitions.map(({ leader, leaderEpoch }) => (leader === nodeId ? leaderEpoch : Number.NaN)) ?? []
  const before = epochs()
  return async groups => {
    const partitions = Array.from(groups.keys(), groupId => runtime.partitionOf(groupId))
    const { errorCode, errorMessage } = await changeMetadata(context, () => {
      const now = epochs()
      if (!image.mirrors.links.has(link.name) || partitions.some(index => now[index] !== before[index]))
        return apiError('NOT_COORDINATOR', 'its mirror or its coordinator in this cluster has changed')
      return Array.from(
        groups,
        ([groupId, group]): MetadataRecord => ({ type: 'mirror-group', link: link.name, groupId, group })
      )
    })
    return errorCode === 0 ? null : errorMessage
  }
}

export function waitText(groupId: string, reason: string): string {
  return `group ${groupId} cannot move to this cluster yet: ${reason}`
}

/** Every client retries this error. librdkafka retries no other coordinator error of OffsetFetch. */
function waitError(groupId: string, reason: string): CoordinatorError {
  return new CoordinatorError('COORDINATOR_LOAD_IN_PROGRESS', waitText(groupId, reason))
}
